"""Starts MySQL from the documented manifest: with the shared init script (C1), and without a binary log (C6)."""

from __future__ import annotations

import re
import secrets
from collections.abc import Sequence

from sim.documented.checks.corrections import affected_environments
from sim.documented.servers.mysql.plan import arguments_in
from sim.errors import RigError
from sim.scenario import Capability, ScenarioContext
from sim.servers.mysql.startup import documented_flags
from sim.stacks.control import ContainerManifest, StockServer
from sim.topology.model import Database
from sim.topology.plan.model import FileSpec, ServerSpec

from .checks.damage import DocumentForm, Symptom
from .trials import demonstration, record_trial

# Over TCP: the server that runs the init scripts listens on its socket only.
PING = ("mysqladmin", "ping", "--host=127.0.0.1")
_ROWS = 20
_ERROR = re.compile(r"^(ERROR \d+) .*", re.MULTILINE)
_NO_BINARY_LOG = "ERROR 1381"
_FAILED_START = Symptom("failed_starts", "first starts failed", healthy="ready", damaged="ERROR 1410")
_NOT_LOGGED = Symptom("unrecoverable", "committed rows could not be replayed", healthy="logged", damaged="missing")


def documented_manifest(server: ServerSpec, args: Sequence[str], script_for: Database) -> ContainerManifest:
    """Builds the container of section 5. Its init script names the database and the user of ``script_for``."""
    schema = script_for.schema_name
    script = (
        f"CREATE DATABASE IF NOT EXISTS `{schema}`;\n"
        f"GRANT ALL PRIVILEGES ON `{schema}`.* TO '{script_for.user}'@'%';\n"
        "FLUSH PRIVILEGES;\n"
    )
    supported_args, _ = documented_flags(server.image, tuple(args))
    return ContainerManifest(
        args=("mysqld", *supported_args),
        environment={
            "MYSQL_ROOT_PASSWORD": secrets.token_hex(16),
            "MYSQL_DATABASE": server.facts["schema"],
            "MYSQL_USER": server.facts["user"],
            "MYSQL_PASSWORD": secrets.token_hex(16),
        },
        files=(FileSpec("/docker-entrypoint-initdb.d/01-init.sql", script),),
    )


def _start_with_init_script(context: ScenarioContext) -> None:
    """Starts one server. The others differ from it only in the names of their database and user."""
    databases = context.topology.databases
    server = context.plan.of_kind("mysql")[-1]
    own = databases[server.facts["service"]]
    shared = next(database for database in databases.values() if database is not own)
    affected = sum(database.user != shared.user for database in databases.values())
    for form, script_for in ((DocumentForm.AS_WRITTEN, shared), (DocumentForm.CORRECTED, own)):
        manifest = documented_manifest(server, context.topology.database_server.args, script_for)
        with context.control.stock_server(server.name, manifest) as stock:
            start = stock.wait_until_ready(PING)
            log = stock.logs()
        exited = f"exited with code {start.state.exit_code}"
        if start.ready_s is not None:
            record_trial(context, _FAILED_START, form, {server.name: "ready"})
        elif error := _ERROR.search(log):
            others = f"{affected} of {len(databases)} servers lack {shared.user}"
            said = f'{others}, and {server.name} {exited} after "{error[0]}"'
            record_trial(context, _FAILED_START, form, {server.name: error[1]}, said)
        else:
            record_trial(context, _FAILED_START, form, {server.name: exited}, log[-300:])


def _commit_and_read_log(context: ScenarioContext) -> None:
    topology = context.topology
    server = context.plan.of_kind("mysql")[-1]
    corrected = arguments_in(topology, affected_environments("C6", topology)[0])
    rows = [f"row-{number:02}" for number in range(_ROWS)]
    for form, args in ((DocumentForm.AS_WRITTEN, topology.database_server.args), (DocumentForm.CORRECTED, corrected)):
        manifest = documented_manifest(server, args, topology.databases[server.facts["service"]])
        with context.control.stock_server(server.name, manifest) as stock:
            if stock.wait_until_ready(PING).ready_s is None:
                raise RigError(f"A stock copy of {server.name} did not start.", evidence=stock.logs()[-300:])
            events, refusal = _log_of_inserts(stock, rows)
        record_trial(
            context, _NOT_LOGGED, form, {row: "logged" if row in events else "missing" for row in rows}, refusal
        )


def _log_of_inserts(stock: StockServer, rows: Sequence[str]) -> tuple[str, str]:
    """Commits the rows. Returns the events of the newest binary log, or else the server's word that it has none."""
    inserts = "".join(f"INSERT INTO ledger VALUES ('{row}');" for row in rows)  # noqa: S608 - constants
    # The variable adds each statement's text to the log, by which its row is found there.
    _query(stock, f"CREATE TABLE ledger (id CHAR(8) PRIMARY KEY); SET binlog_rows_query_log_events = ON; {inserts}")
    logs = _query(stock, "SHOW BINARY LOGS")
    if logs.startswith(_NO_BINARY_LOG):
        return "", logs
    newest = logs.splitlines()[-1].split()[0]
    return _query(stock, f"SHOW BINLOG EVENTS IN '{newest}'"), ""


def _query(stock: StockServer, statements: str) -> str:
    client = 'MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql --user=root --skip-column-names --execute="$SQL" "$MYSQL_DATABASE"'
    exit_code, output = stock.execute(("sh", "-c", client), {"SQL": statements})
    if exit_code and not output.startswith(_NO_BINARY_LOG):
        raise RigError("A stock MySQL rejected a statement.", evidence=output[-300:])
    return output.strip()


SCENARIOS = (
    demonstration(
        "init-script",
        "C1",
        _FAILED_START,
        claim="Every database completes its first start with the one shared init script.",
        section="5",
        needs=("mysql",),
        run=_start_with_init_script,
        product_claim=True,
        capabilities=(Capability.STOCK_SERVERS,),
    ),
    demonstration(
        "point-in-time-recovery",
        "C6",
        _NOT_LOGGED,
        claim="With the documented arguments, rows committed since the last backup are in a binary log to replay.",
        section="5",
        needs=("mysql",),
        run=_commit_and_read_log,
        product_claim=True,
        capabilities=(Capability.STOCK_SERVERS,),
    ),
)
