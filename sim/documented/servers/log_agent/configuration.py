"""The log agent's configuration: reads containers' log files as the engine writes them, and adds each line to Redis.

syslog-ng takes text between single quotes as it is. ``$NAME`` is its own macro, ``${NAME}`` in capitals a secret of the
stack.
"""

from __future__ import annotations

from typing import Final

from sim.documented.topology.plan.draft import PlanDraft
from sim.servers.protocols.log_protocol import LEVEL_PATTERNS, LEVELS, START_NOTICES, TRACE_PATTERNS
from sim.topology.model import Cache

STREAM: Final = "logs:"
"""Before the app's name, the key of its stream."""
LOGS: Final = "/run/logs"
"""A link to each container's log file, ``<app>~<server>.log``."""
STATE: Final = "/var/lib/syslog-ng"

_LONGEST_LINE_BYTES: Final = 16_384
_BUFFER_BYTES: Final = 64 * 2**20
"""What is kept on disk while Redis is down. After that the engine's own files wait, as long as they are not rotated."""
# How a line begins that belongs to the one before it, in a file where each line is JSON text.
_CONTINUATIONS: Final = (
    r" |\\[trn]",  # indented, or empty
    r"(?:[A-Za-z_]\w*\.)+[A-Z]\w*(?::|\\n)|\w+(?:Error|Exception|Interrupt|Exit)(?::|\\n)",  # a Python trace's end
    r"During handling of |The above exception |Caused by: |goroutine \d",
    r"Stack trace:|#\d+ |\[stacktrace\]|\[previous exception\]|\\\"\}",  # PHP, and Laravel's own form of it
)
_BETWEEN: Final = r'","stream":"[a-z]+","time":"[^"]+"\}\n\{"log":"'
"""Between two lines of one entry; without it they are one JSON text."""
# The log of an app that writes much or long lines must not take the shop's memory: its oldest entries are trimmed.
_ADD: Final = (
    "redis.call('XADD', KEYS[1], '*', unpack(ARGV, 2)) "
    "if redis.call('MEMORY', 'USAGE', KEYS[1]) > tonumber(ARGV[1]) then "
    "redis.call('XTRIM', KEYS[1], 'MAXLEN', '~', math.floor(redis.call('XLEN', KEYS[1]) * 0.9)) end"
)


def configuration(draft: PlanDraft, cache: Cache, password_secret: str, most_bytes: int) -> str:
    """``most_bytes`` is the size of one app's stream."""
    host = draft.names(cache.name, draft.environment.namespace)[-1]
    levels = "\n".join(f"  subst('^(?:{words})$', '{level}', value('level'));" for level, words in LEVELS.items())
    fields = (
        *("server", "${server}", "time", "${time}", "level", "${level}", "trace", "${trace}"),
        *("line", f"$(substr $MESSAGE 0 {_LONGEST_LINE_BYTES})"),
    )
    # syslog-ng holds back a line that arrives just as the one before it times out, until the next one comes.
    # Reading in its main thread makes that moment much shorter.
    return f"""\
@version: 4.8
options {{ threaded(no); stats(level(1)); use-dns(no); log-msg-size(262144); }};
source containers {{
  wildcard-file(
    base-dir('{LOGS}') filename-pattern('*.log') monitor-method(poll) follow-freq(0.2) flags(no-parse)
    max-files(1000) log-iw-size(100000)
    multi-line-mode(regexp) multi-line-timeout(0.5) multi-line-prefix('^\\{{"log":"(?!{"|".join(_CONTINUATIONS)})')
  );
}};
parser written {{ regexp-parser(patterns('","stream":"[a-z]+","time":"(?P<time>[^"]+)')); }};
rewrite joined {{ subst('{_BETWEEN}', '', value('MESSAGE') flags(global)); }};
parser unpacked {{ json-parser(prefix('engine.')); }};
rewrite text {{
  set('${{engine.log}}', value('MESSAGE'));
  subst('\\s+$', '', value('MESSAGE'));
}};
rewrite origin {{
  set('$(format-date --time-zone +00:00 "%Y-%m-%dT%H:%M:%SZ")', value('time') condition('${{time}}' eq ''));
  set('$FILE_NAME', value('server'));
  subst('^.*/|\\.log$', '', value('server') flags(global));
  set('${{server}}', value('app'));
  subst('~.*$', '', value('app'));
  subst('^.*~', '', value('server'));
}};
parser levels {{ regexp-parser(patterns({_quoted(LEVEL_PATTERNS)})); }};
rewrite severity {{
  set('$(lowercase ${{level}})', value('level'));
{levels}
  subst('^(?!(?:{"|".join(LEVELS)})$).*', '', value('level'));
  set('info', value('level') condition(message('{START_NOTICES}')));
}};
parser traces {{ regexp-parser(patterns({_quoted(TRACE_PATTERNS)})); }};
destination streams {{
  redis(
    host('{host}') port({cache.port}) auth('${{{password_secret}}}') time-reopen(1) retries(1000000000)
    command('EVAL', "{_ADD}", '1', '{STREAM}${{app}}', '{most_bytes}', {_quoted(fields)})
    disk-buffer(reliable(yes) capacity-bytes({_BUFFER_BYTES}) dir('{STATE}'))
  );
}};
log {{
  source(containers);
  if {{ parser(written); }};
  rewrite(joined);
  if {{ parser(unpacked); rewrite(text); }};
  rewrite(origin);
  if {{ parser(levels); rewrite(severity); }};
  if {{ parser(traces); }};
  destination(streams);
  flags(flow-control);
}};
"""


def _quoted(texts: tuple[str, ...]) -> str:
    return ", ".join(f"'{text}'" for text in texts)
