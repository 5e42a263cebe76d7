"""The Secrets from which an operator takes a server's accounts, where their values come from outside."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.audit.absent import AbsentObject
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.operated import operator_of
from sim.manifests.read.encrypted import generated_password
from sim.support.object_id import ObjectId
from sim.verify.supplied.drafts import Drafts


def absent_accounts(inventory: Inventory) -> Iterator[AbsentObject]:
    """Not one whose name is close to that of a Secret in the manifests."""
    for secret in _users_by_secret(inventory):
        beside = (other for other, _ in inventory.of("Secret", "ExternalSecret"))
        names = [other.name for other in beside if other.created_in == secret.namespace]
        if secret.name not in names and not misspelling_of(secret.name, names):
            yield AbsentObject(secret, (), None)


def settle_accounts(inventory: Inventory, drafts: Drafts) -> None:
    """An operator rejects a Secret with another user than its resource names."""
    users = _users_by_secret(inventory)
    for draft in drafts:
        if user := users.get(ObjectId(draft.id.created_in, draft.id.kind, draft.id.name)):
            if draft.is_absent:
                draft.make_up("username", user)
                draft.make_up("password", generated_password())
            if "username" in draft.made_up:
                draft.settle("username", user)


def _users_by_secret(inventory: Inventory) -> dict[ObjectId, str]:
    return {
        ObjectId(resource.created_in, "Secret", account.secret): account.user
        for resource, body in inventory.objects.items()
        if (operator := operator_of(resource))
        for account in operator.accounts(resource.name, body.get("spec"))
        if not account.is_generated
    }
