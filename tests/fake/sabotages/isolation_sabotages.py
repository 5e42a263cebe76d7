"""For each data isolation scenario, sabotages that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping

from tests.fake.drill_rehearsal import Sabotage
from tests.memory.platform import FakePlatform
from tests.memory.servers.mysql.fake import FakeAccount
from tests.memory.servers.rabbitmq.fake.queues import FakeUser

_AUTH, _ORDERS = "auth-service-mysql", "orders-service-mysql"
_NATIVE = "mysql_native_password"
_ALL = (".*", ".*", ".*")


def _grant_privileges(account: str, privileges: str, on: str) -> Sabotage:
    return lambda p: p.databases[_AUTH].accounts[account, "%"].grants.append((privileges, on))


def _add_account(user: str, host: str = "%") -> Sabotage:
    return lambda p: p.databases[_AUTH].accounts.update({(user, host): FakeAccount("x", _NATIVE)})


def _allow_remote_root(platform: FakePlatform) -> None:
    secret = platform.plan.server(_AUTH).facts["root_password_secret"]
    platform.databases[_AUTH].accounts["root", "%"] = FakeAccount(platform.secrets[secret], _NATIVE)


def _allow_root_without_password(platform: FakePlatform) -> None:
    platform.databases[_AUTH].accounts["root", "%"] = FakeAccount("", _NATIVE)


def _set_permissions(user: str, *patterns: str, vhost: str = "") -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        broker = platform.broker
        configure, write, read = patterns
        broker.permissions.setdefault(vhost or broker.vhost, {})[user] = (configure, write, read)

    return sabotage


def _enable_guest(platform: FakePlatform) -> None:
    platform.broker.users["guest"] = FakeUser("guest", ("administrator",))
    platform.broker.permissions[platform.broker.vhost]["guest"] = _ALL
    for node in platform.broker.nodes.values():
        node.settings["loopback_users.guest"] = "false"


def _open_default_vhost(platform: FakePlatform) -> None:
    platform.broker.vhosts["/"] = "classic"
    platform.broker.permissions["/"] = {"orders-service": _ALL}


def _set_tags(user: str, *tags: str) -> Sabotage:
    return lambda p: setattr(p.broker.users[user], "tags", tags)


def _allow_anonymous(name: str, *actions: str) -> Sabotage:
    return lambda p: p.objects["minio"].buckets[name].anonymous.update(actions)


def _grant_bucket_access(bucket: str, user: str, *actions: str) -> Sabotage:
    return lambda p: p.objects["minio"].buckets[bucket].granted.update({user: set(actions)})


def _skip_signature_checks(platform: FakePlatform) -> None:
    platform.objects["minio"].check_signatures = False


def _add_acl_rules(user: str, *rules: str) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        users = platform.caches["redis"].users
        users[user] = users[user].after(rules)

    return sabotage


def _accept_any_password(platform: FakePlatform) -> None:
    platform.caches["redis"].any_password = True


def _inject_bugs(**values: object) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        for name, value in values.items():
            setattr(platform.shop.switches, name, value)

    return sabotage


SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "isolation/databases": (_grant_privileges("auth_user", "ALL PRIVILEGES", "*.*"),),
    "isolation/mysql-root": (_allow_remote_root, _allow_root_without_password),
    "isolation/mysql-accounts": (_add_account("stranger"), _add_account("", "localhost"), _add_account("root", "10.%")),
    "isolation/mysql-grants": (
        _grant_privileges("auth_user", "SELECT", "orders_db.*"),
        _grant_privileges("exporter", "SELECT", "*.*"),
        _grant_privileges("auth_user", "GRANT OPTION", "auth_db.*"),
        lambda p: p.databases[_AUTH].accounts["auth_user", "%"].grants.clear(),
    ),
    "isolation/mysql-statements": (
        _grant_privileges("auth_user", "FILE", "*.*"),
        _grant_privileges("auth_user", "GRANT OPTION", "auth_db.*"),
        _grant_privileges("exporter", "SELECT", "auth_db.*"),
        _grant_privileges("exporter", "SUPER", "*.*"),
        _grant_privileges("auth_user", "SELECT", "mysql.*"),
    ),
    "isolation/mysql-foreign-schemas": (
        _grant_privileges("exporter", "SELECT", "*.*"),
        _grant_privileges("auth_user", "SHOW DATABASES", "*.*"),
    ),
    "isolation/broker-guest": (_enable_guest,),
    "isolation/broker-vhosts": (_open_default_vhost,),
    "isolation/broker-resources": (
        _set_permissions("orders-service", "^$", ".*", r"^(orders\-service|orders\-service\.events)$"),
        _set_permissions("orders-service", "^$", r"^(amq\.default|ecommerce\.direct)$", "products"),
        _set_permissions("questions-service", "service", "^$", "^$"),
        _set_permissions("api-gateway", "^$", "^$", "^$"),
    ),
    "isolation/broker-stray-queues": (
        _set_permissions("contacts-service", ".*", "^$", "^$"),
        _set_permissions("contacts-service", "^$", "^$", ".*"),
    ),
    "isolation/broker-users": (
        lambda p: p.broker.users.update({"guest": FakeUser("guest", ("administrator",))}),
        _set_tags("orders-service", "administrator"),
        _set_permissions("orders-service", "^$", ".*", "^$"),
        _open_default_vhost,
    ),
    "isolation/broker-management": (_set_tags("orders-service", "monitoring"),),
    "isolation/buckets-anonymous": (
        _allow_anonymous("sav", "s3:GetObject"),
        _allow_anonymous("products", "s3:PutObject"),
        _allow_anonymous("products", "s3:ListBucket"),
        _allow_anonymous("newsletters", "s3:GetBucketPolicy"),
        lambda p: p.objects["minio"].buckets["products"].anonymous.clear(),
    ),
    "isolation/buckets-keys": (
        _grant_bucket_access("sav", "products-service", "s3:GetObject"),
        _grant_bucket_access("products", "sav-service", "s3:PutBucketPolicy"),
    ),
    "isolation/buckets-policies": (
        _allow_anonymous("sav", "s3:GetObject"),
        _allow_anonymous("products", "s3:DeleteObject"),
        _grant_bucket_access("newsletters", "sav-service", "s3:GetObject"),
    ),
    "isolation/buckets-urls": (
        _skip_signature_checks,
        _grant_bucket_access("newsletters", "sav-service", "s3:PutObject"),
    ),
    "isolation/cache-strangers": (_accept_any_password, _add_acl_rules("orders-service", "nopass")),
    "isolation/cache-keys": (_add_acl_rules("orders-service", "~*"), _add_acl_rules("auth-service", "~sim-probe:*")),
    "isolation/cache-commands": (
        _add_acl_rules("orders-service", "+flushall"),
        _add_acl_rules("auth-service", "+config"),
        _add_acl_rules("baskets-service", "+@all"),
    ),
    "isolation/cache-commands-without-keys": (
        _add_acl_rules("orders-service", "+scan"),
        _add_acl_rules("auth-service", "+client"),
        _add_acl_rules("products-service", "-ping"),
    ),
    "isolation/cache-users": (
        _add_acl_rules("orders-service", "~products-service:*"),
        _add_acl_rules("orders-service", "nopass"),
        _add_acl_rules("orders-service", "+keys"),
        _add_acl_rules("orders-service", "off"),
    ),
    "isolation/tokens-strangers": (_inject_bugs(no_authentication=True),),
    "isolation/tokens-forged": (_inject_bugs(accepts_invalid_tokens=True),),
    "isolation/tokens-roles": (_inject_bugs(no_authorisation=True),),
    "isolation/routes-internal": (_inject_bugs(publishes_internal=True),),
    "isolation/customers": (_inject_bugs(exposes_others_orders=True), _inject_bugs(wrong_status={"sav.show": 200})),
}
