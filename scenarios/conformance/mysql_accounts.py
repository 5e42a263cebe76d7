"""Section 5: the databases on each MySQL server, and the accounts that can open them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, ask, equals, every, exactly, refused
from sim.scenario import Evidence, ScenarioContext
from sim.servers.protocol import SqlServer
from sim.topology.plan.model import ServerSpec

from .mysql import LOGGED_IN, database_scenario, each_database, own_login

_SECTION = "5"

_SYSTEM_SCHEMAS = {"information_schema", "mysql", "performance_schema", "sys"}


# The exporter is documented (section 5). These privileges only allow it to read server status.
_EXPORTER = "exporter"


_EXPORTER_PRIVILEGES = "PROCESS, REPLICATION CLIENT"


def _schemas(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    ask(context, ops.SCHEMAS, spec.name, lambda: sorted(set(sql.schemas()) - _SYSTEM_SCHEMAS))


def _accounts(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    ask(context, ops.ACCOUNTS, spec.name, sql.accounts)


def _remote_accounts(observed: Any, documented: Any) -> str:
    remote = [f"{account['user']}@{account['host']}" for account in observed if account["host"] != "localhost"]
    return exactly("remote accounts")([account for account in remote if account != f"{_EXPORTER}@%"], documented)


def _anonymous_accounts(observed: Any, _documented: Any) -> str:
    anonymous = [f"''@{account['host']}" for account in observed if not account["user"]]
    return f"anonymous accounts {', '.join(anonymous)}, documented none" if anonymous else ""


def _root_accounts(observed: Any, _documented: Any) -> str:
    remote = [f"root@{a['host']}" for a in observed if a["user"] == "root" and a["host"] != "localhost"]
    return f"{', '.join(remote)} may log in over the network, documented local root only" if remote else ""


def _remote_root(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    password = context.servers.secret(spec.facts["root_password_secret"])
    ask(context, ops.LOGIN_ROOT, spec.name, lambda: sql.login("root", password))
    _accounts(context, spec, sql)


def _wrong_password(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    own_login(context, spec, sql)
    guess = f"wrong-{context.rng.getrandbits(64):016x}"
    ask(
        context, ops.LOGIN_WRONG_PASSWORD, spec.name, lambda: sql.login(spec.facts["user"], guess, spec.facts["schema"])
    )


def _own_grants(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    ask(context, ops.GRANTS, spec.name, lambda: sql.grants(spec.facts["user"]))


def _documented_grants(evidence: Evidence) -> Mapping[str, Any]:
    return {
        name: [f"USAGE ON *.* TO {d.user}@%", f"ALL PRIVILEGES ON {d.schema_name}.* TO {d.user}@%"]
        for name, d in tables.databases(evidence).items()
    }


def _bare(grant: str) -> str:
    """A line of ``SHOW GRANTS`` without quotes, which differ between releases."""
    return grant.removeprefix("GRANT ").translate(str.maketrans("", "", "`'\\"))


def _grants_problem(observed: Any, documented: Any) -> str:
    return exactly("grants")([_bare(grant) for grant in observed], documented)


def _remote_grants(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    """Record every account that can log in over the network, with its privileges."""

    def grants() -> dict[str, tuple[str, ...]]:
        remote = [account for account in sql.accounts() if account.host != "localhost"]
        return {f"{a.user}@{a.host}": sql.grants(a.user, a.host) for a in remote}

    ask(context, ops.REMOTE_GRANTS, spec.name, grants)


def _global_privileges(observed: Any, _documented: Any) -> str:
    allowed = {f"{_EXPORTER_PRIVILEGES} ON *.* TO {_EXPORTER}@%"}
    held = [_bare(grant) for grants in observed.values() for grant in grants]
    wide = [g for g in held if " ON *.* " in g and not g.startswith("USAGE ") and g not in allowed]
    passed_on = [g for g in held if "GRANT OPTION" in g and g not in wide]
    return f"privileges beyond one database: {'; '.join([*wide, *passed_on])}" if wide or passed_on else ""


def _plugin(observed: Any, documented: Any) -> str:
    user, plugin = documented
    found = [account["plugin"] for account in observed if account["user"] == user and account["host"] == "%"]
    return equals(f"the authentication plugin of {user}")(found, [plugin])


def _documented_plugin(evidence: Evidence) -> Mapping[str, Any]:
    flag = "--default-authentication-plugin="
    plugins = [a.removeprefix(flag) for a in evidence.topology.database_server.args if a.startswith(flag)]
    return {name: (d.user, plugins[0]) for name, d in tables.databases(evidence).items() if plugins}


def _plugin_gone(evidence: Evidence, _observed: Any, _documented: Any) -> str:
    image = evidence.images.get("mysql")
    if image is None or image.software != "mysql" or image.version_tuple < (8, 4):
        return ""
    return f"mysql {image.version} no longer supports the documented flag (C2)"


SCENARIOS = (
    database_scenario(
        "own-schema",
        "A database server holds its own service's database and no other (C1).",
        each_database(_schemas),
        Fact(
            ops.SCHEMAS,
            _SECTION,
            lambda e: {name: [d.schema_name] for name, d in tables.databases(e).items()},
            exactly("databases"),
            "one database each, the documented one",
        ),
    ),
    database_scenario(
        "own-user",
        "Only the service's own account and the exporter's can log in to a database server over the network.",
        each_database(_accounts),
        Fact(
            ops.ACCOUNTS,
            _SECTION,
            lambda e: {name: [f"{d.user}@%"] for name, d in tables.databases(e).items()},
            _remote_accounts,
            "the documented user and no other",
        ),
    ),
    database_scenario(
        "user-grants",
        "A service's user holds every privilege on its own database and none elsewhere.",
        each_database(_own_grants),
        Fact(ops.GRANTS, _SECTION, _documented_grants, _grants_problem, "exactly the documented grants"),
    ),
    database_scenario(
        "no-global-privileges",
        "No account that can log in over the network has global privileges or GRANT OPTION.",
        each_database(_remote_grants),
        Fact(
            ops.REMOTE_GRANTS,
            _SECTION,
            lambda e: tables.on_databases(e, None),
            _global_privileges,
            "no global privilege, no grant option",
        ),
    ),
    database_scenario(
        "no-remote-root",
        "Root cannot log in over the network, not even with its own password.",
        each_database(_remote_root),
        every(
            Fact(
                ops.LOGIN_ROOT, _SECTION, lambda e: tables.on_databases(e, ("1045", "1130")), refused, "root is refused"
            ),
            Fact(ops.ACCOUNTS, _SECTION, lambda e: tables.on_databases(e, None), _root_accounts, "root is local only"),
        ),
    ),
    database_scenario(
        "no-anonymous-accounts",
        "No database server has an anonymous account.",
        each_database(_accounts),
        Fact(
            ops.ACCOUNTS, _SECTION, lambda e: tables.on_databases(e, None), _anonymous_accounts, "no anonymous account"
        ),
    ),
    database_scenario(
        "wrong-password",
        "Every database server refuses a wrong password and accepts the right one.",
        each_database(_wrong_password),
        every(
            LOGGED_IN,
            Fact(
                ops.LOGIN_WRONG_PASSWORD,
                _SECTION,
                lambda e: tables.on_databases(e, ("1045",)),
                refused,
                "a wrong password is refused (1045)",
            ),
        ),
    ),
    database_scenario(
        "authentication-plugin",
        "Services' users authenticate with the plugin that the documented server flag names (C2).",
        each_database(_accounts),
        Fact(
            ops.ACCOUNTS,
            _SECTION,
            _documented_plugin,
            _plugin,
            "the documented authentication plugin",
            excused=_plugin_gone,
        ),
    ),
)
