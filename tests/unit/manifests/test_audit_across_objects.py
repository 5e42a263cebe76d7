"""The audit's rules across objects, what it says of rules that it has not checked, and an API server's answers."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.audit import audit
from sim.documented.topology.budget_audit import budget_findings
from sim.manifests.audit.answers import AdmissionAnswer, Asked, ServerAnswers, causes
from sim.manifests.audit.audit import REFUSED, Audit, audit_set
from sim.manifests.read.paths import read_paths
from sim.policies.label_index import LabelIndex
from sim.policies.objects import LabelSelector, Operator, Requirement
from sim.support.object_id import ObjectId
from sim.topology.load import parse_topology, topology_text
from sim.verify.report.formats.audit import audit_text
from tests.unit.samples.audit_mistakes import CORRECT, MISTAKES, manifest, service, workload
from tests.unit.samples.auditing import audit_manifests

_WEB = ObjectId("shop", "Deployment", "web", "apps")


def _audit(folder: Path, text: str, answers: ServerAnswers | None = None) -> Audit:
    (folder / "app.yaml").write_text(text)
    return audit_set(read_paths([folder]), folder, answers)


@pytest.mark.parametrize(
    ("rule", "severity", "words", "text"), MISTAKES, ids=[f"{each[0]}: {each[2]}" for each in MISTAKES]
)
def test_each_rule_finds_its_mistake(tmp_path: Path, rule: str, severity: str, words: str, text: str) -> None:
    found = _audit(tmp_path, text)
    assert [each.severity for each in found.findings if each.rule.name == rule and words in each.message][:1] == [
        severity
    ]
    assert "sesame" not in audit_text(found, whole=True)


@pytest.mark.parametrize("name", CORRECT)
def test_correct_manifests_have_no_finding(tmp_path: Path, name: str) -> None:
    assert not _audit(tmp_path, CORRECT[name]).findings


def test_finding_is_located_in_the_object_of_its_own_namespace(tmp_path: Path) -> None:
    text = "".join(manifest("NetworkPolicy", "closed", "spec:\n  podSelector: {}", each) for each in ("north", "south"))
    found = [(each.subject, each.place.line) for each in _audit(tmp_path, text).findings]
    assert found == [("NetworkPolicy north/closed", 6), ("NetworkPolicy south/closed", 12)]


def test_values_of_the_wrong_type_break_no_rule(tmp_path: Path) -> None:
    def places(value: object) -> Iterator[tuple[dict | list, object]]:
        for key, inner in (
            value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
        ):
            yield value, key
            yield from places(inner)

    chance = random.Random(1)  # noqa: S311
    for *_, text in MISTAKES[3:]:
        objects = list(yaml.load_all(text, yaml.CSafeLoader))
        for _ in range(3):
            container, key = chance.choice([place for each in objects for place in places(each)])
            container[key] = chance.choice([None, -1, "x", True, [], [None], [[1]], {"name": {}}])
            assert _audit(tmp_path, "\n---\n".join(map(json.dumps, objects))).judged is not None


def test_label_index_selects_what_a_scan_selects() -> None:
    chance = random.Random(2)  # noqa: S311

    def some_labels() -> dict[str, str]:
        return {key: chance.choice("xy") for key in chance.sample("abc", chance.randrange(3))}

    items = [(chance.choice("mn"), some_labels(), number) for number in range(40)]
    index = LabelIndex(items)
    for _ in range(200):
        more = [Requirement(chance.choice("abc"), chance.choice(list(Operator)), tuple(chance.choices("xy", k=2)))]
        wanted = LabelSelector.of(some_labels(), *more[: chance.randrange(2)])
        assert index.select("m", wanted) == [
            item for space, labels, item in items if space == "m" and wanted.matches(labels)
        ]


def test_overlays_are_audited_one_by_one_beside_one_that_does_not_build(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, text in {
        "one": workload("web", "readinessProbe: {tcpSocket: {port: 8080}}") + service("web"),
        "two": service("web", "port: 81"),
        "broken": "",
    }.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "kustomization.yaml").write_text(f"resources: [{'app' if text else 'absent'}.yaml]\n")
        (tmp_path / name / "app.yaml").write_text(text)
    monkeypatch.chdir(tmp_path)
    done = CliRunner().invoke(audit, [".", "--no-server", "--sarif", "a.sarif"], standalone_mode=False)
    results = json.loads(Path("a.sarif").read_text())["runs"][0]["results"]
    found = [(each["ruleId"], each["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]) for each in results]
    assert (done.return_value, found) == (
        1,
        [("build-failed", "broken/kustomization.yaml"), ("service-without-pods", "two/app.yaml")],
    )


def test_rule_is_not_passed_without_evidence(tmp_path: Path) -> None:
    unasked = _audit(tmp_path, workload("web"))
    assert REFUSED not in unasked.judged
    assert "\n  manifest-refused, server-warning: no API server was asked" in audit_text(unasked)
    assert REFUSED in _audit(tmp_path, workload("web"), ServerAnswers("v1")).judged
    assert (
        "1 Deployment (why)"
        in _audit(tmp_path, workload("web"), ServerAnswers("v1", unchecked={_WEB: "why"})).not_checked[REFUSED]
    )
    (tmp_path / "app.yaml").write_text("apiVersion: v1\nkind: Service\nspec: [")
    assert audit_manifests(tmp_path, tmp_path).judged == [REFUSED]


def test_server_has_the_last_word_on_an_object_and_its_pods(tmp_path: Path) -> None:
    refusal = AdmissionAnswer(
        _WEB, 'pods "web-0" is forbidden: maximum cpu usage per Pod is 1, but limit is 2', Asked.POD
    )
    (finding,) = _audit(tmp_path, workload("web", spec="replicas: '2'"), ServerAnswers("v1", [refusal])).findings
    assert (finding.rule.name, finding.message) == ("pod-refused", "maximum cpu usage per Pod is 1, but limit is 2")


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (
            (
                'Job.batch "a" is invalid: [spec.list[1].name: Required value, '
                'spec.limits[a.b/c]: Invalid value: "x, y: z": no]'
            ),
            [
                ("spec.list[1].name: Required value", ("spec", "list", 1)),
                ('spec.limits[a.b/c]: Invalid value: "x, y: z": no', ("spec", "limits", "a.b/c")),
            ],
        ),
        (
            'Job.batch "a" is invalid: spec: Invalid value: {"env":"sesame"}: field is immutable',
            [("spec: Invalid value: field is immutable", ("spec",))],
        ),
        (
            'Job in version "v1" cannot be handled as a Job: quantities must match the regular expression',
            [("spec.limits.a.b/c: '1GB' is not a quantity such as 250m, 512Mi or 2G", ("spec", "limits", "a.b/c"))],
        ),
        (
            (
                'Job in version "v1" cannot be handled as a Job: json: '
                "cannot unmarshal number into Go struct field EnvVar.spec.list.value of type string"
            ),
            [("spec.list[1].value: expected string, found number", ("spec", "list", 1, "value"))],
        ),
    ],
)
def test_server_words_are_split_into_causes_with_their_fields(words: str, expected: list[tuple]) -> None:
    data = {"spec": {"list": [{"value": "a"}, {"value": 1}], "limits": {"a.b/c": "1GB"}}}
    assert [(message, path) for message, path, _ in causes(words, data)] == expected


@pytest.mark.parametrize(("needed", "severity"), [(2, "warning"), (9, "error")])
def test_budget_of_a_topology_that_allows_no_eviction_is_shown_at_its_line(needed: int, severity: str) -> None:
    text = topology_text().replace("minAvailable: 2", f"minAvailable: {needed}")
    topology = parse_topology(text, "own.yaml")
    (finding,) = budget_findings(topology, topology.environments["staging"], text, "own.yaml")
    assert (finding.rule.name, finding.severity) == ("drain-blocked", severity)
    assert f"minAvailable: {needed}" in text.splitlines()[finding.place.line - 1]


@pytest.mark.parametrize("beside", ["", workload("migrate", kind="Job", app="web")])
@pytest.mark.parametrize(
    ("rule", "replicas", "severity"),
    [
        ("maxUnavailable: 0", 1, "warning"),
        ("maxUnavailable: 0%", 3, "warning"),
        ("minAvailable: 100%", 3, "warning"),
        ("minAvailable: 1", 1, "error"),
        ("minAvailable: 3", 3, "error"),
        ("minAvailable: 90%", 3, "error"),
    ],
)
def test_pdb_is_an_error_only_if_it_blocks_by_accident(
    tmp_path: Path, rule: str, replicas: int, severity: str, beside: str
) -> None:
    pdb = manifest("PodDisruptionBudget", "web", f"spec: {{selector: {{matchLabels: {{app: web}}}}, {rule}}}")
    found = _audit(tmp_path, workload("web", spec=f"replicas: {replicas}") + pdb + beside)
    assert [each.severity for each in found.findings if each.rule.name == "drain-blocked"] == [severity]


_PING = "exec: {command: [sh, -c, 'rabbitmqctl -q ping']}"


@pytest.mark.parametrize(
    ("container", "pod", "warned"),
    [
        (f"startupProbe: {{{_PING}, initialDelaySeconds: 5}}", "", True),
        (f"livenessProbe: {{{_PING}}}, securityContext: {{runAsUser: 0}}", "securityContext: {runAsUser: 999}", True),
        (f"livenessProbe: {{{_PING}}}", "securityContext: {runAsUser: 999}", False),
        (f"livenessProbe: {{{_PING}, initialDelaySeconds: 20}}", "", False),
        (f"livenessProbe: {{{_PING}}}, startupProbe: {{tcpSocket: {{port: 5672}}}}", "", False),
        (f"livenessProbe: {{{_PING}}}, env: [{{name: RABBITMQ_ERLANG_COOKIE, value: a}}]", "", False),
        (f"livenessProbe: {{{_PING}}}", "initContainers: [{name: a, image: 'a:1', args: [/d/.erlang.cookie]}]", False),
        ("livenessProbe: {exec: {command: [gosu, rabbitmq, rabbitmqctl, ping]}}", "", False),
        (f"livenessProbe: {{{_PING}}}, image: 'bitnami/rabbitmq:3.12'", "", False),
    ],
)
def test_only_a_root_probe_that_can_come_before_the_cookie_is_warned_of(
    tmp_path: Path, container: str, pod: str, *, warned: bool
) -> None:
    image = "" if "image:" in container else "image: 'docker.io/library/rabbitmq:4', "
    found = _audit(tmp_path, workload("broker", image + container, pod))
    assert ("probe-creates-erlang-cookie" in {each.rule.name for each in found.findings}) is warned
