"""A Secret that a CSI volume would have synced is supplied like any absent one."""

from __future__ import annotations

import pytest

from tests.unit.samples.verifications.verify_live_sample import deployment, made
from tests.unit.verify.supplied.samples import object_of, reading, supplied, variables_of

_SYNCED = {"secretName": "app", "type": "Opaque", "data": [{"objectName": "a", "key": "API_KEY"}, {"key": "SALT"}]}
_CLASS = made("SecretProviderClass", "vault", "secrets-store.csi.x-k8s.io/v1", spec={"secretObjects": [_SYNCED]})


def _web(provider="vault", **container):
    csi = {"driver": "secrets-store.csi.k8s.io", "volumeAttributes": {"secretProviderClass": provider}}
    return deployment("web", pod={"volumes": [{"name": "keys", "csi": csi}]}, **container)


def test_it_gets_the_values_of_the_settings(tmp_path):
    settings = 'supply.values.app = {API_KEY = "given-for-tests"}'
    supplies = supplied(tmp_path, _CLASS, _web(env=reading(KEY="app/API_KEY")), settings=settings)
    assert variables_of(supplies) == {"KEY": "given-for-tests"}
    assert not supplies.unused


def test_one_that_is_taken_whole_has_the_keys_of_its_class(tmp_path):
    supplies = supplied(tmp_path, _CLASS, _web(envFrom=[{"secretRef": {"name": "app"}}]))
    assert set(object_of(supplies, "Secret", "app")["stringData"]) == {"API_KEY", "SALT"}


@pytest.mark.parametrize(
    ("provider", "others"), [("another", []), ("vault", [made("Secret", "app", stringData={"API_KEY": "written"})])]
)
def test_none_is_supplied_that_nothing_would_sync_or_that_is_written(tmp_path, provider, others):
    assert not supplied(tmp_path, _CLASS, _web(provider, env=reading(KEY="app/API_KEY")), *others).rows
