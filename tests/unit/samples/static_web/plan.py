"""Plans a static web server, as an example of a new server kind."""

from __future__ import annotations

from sim.documented.topology.plan.draft import PlanDraft, pod_name
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import own_labels

KIND = "static-web"


def plan_static_web(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    documented = draft.topology.servers.get(KIND)
    if documented is None:
        return ()
    name, namespace = documented.name, draft.environment.namespace
    requests, limits = draft.limits(documented.resources)
    server = ServerSpec(
        name=name,
        kind=KIND,
        namespace=namespace,
        app=name,
        hostname=pod_name(name),
        address=draft.next_address(),
        aliases=draft.names(name, namespace),
        image=draft.images[KIND],
        command=(),
        environment={},
        files=(FileSpec("/usr/share/nginx/html/index.html", "<h1>Shop</h1>"),),
        ports=(PortSpec("http", documented.port),),
        requests=requests,
        limits=limits,
        section=documented.section,
        labels=own_labels(name, KIND),
    )
    return (server,)


PLANNERS = {KIND: plan_static_web}
