"""Evaluates an Erlang expression on a RabbitMQ node."""

from __future__ import annotations

from sim.errors import Unreachable
from sim.servers.endpoint import Exec

# As ``rabbitmqctl eval``, which needs more than a second of CPU time; ``erl_call`` comes with Erlang and needs
# milliseconds. It reads the cookie from a file in its home, which the process list does not show. Erlang's installation
# links only ``erl`` into the PATH, as in the official image, and leaves ``erl_call`` beside the link's target.
_EVALUATE = r"""
erl=$(command -v erl) && erl=$(readlink -f "$erl") && PATH=$PATH:${erl%/*}
cookie=${RABBITMQ_ERLANG_COOKIE:-$(cat "$HOME/.erlang.cookie" 2> /dev/null)}
if [ -z "$cookie" ] || ! command -v erl_call > /dev/null; then exec rabbitmqctl eval "$1"; fi
node=${RABBITMQ_NODENAME:-rabbit}
case $node in *@*.*) names=-name ;; *) names=-sname ;; esac
umask 077 && HOME=$(mktemp -d) && export HOME && trap 'rm -r "$HOME"' EXIT
printf %s "$cookie" > "$HOME/.erlang.cookie"
printf 'io:format("~p~n", [begin %s end]).\n' "${1%.}" |
  erl_call $names "$node" -fetch_stdout -no_result_term -e
"""


def evaluate(execute: Exec, node: str, expression: str, *, secret: bool = False) -> str:
    """The value as Erlang prints it. Raises Unreachable when the node does not answer or the expression fails.

    A ``secret`` expression goes through the environment, because arguments show in the process list.
    """
    if secret:
        code, said = execute(node, ("sh", "-c", f'set -- "$SIM_ERLANG"{_EVALUATE}'), {"SIM_ERLANG": expression})
    else:
        code, said = execute(node, ("sh", "-c", _EVALUATE, "sh", expression), {})
    if code != 0 or not said.strip():  # erl_call prints nothing for an expression that fails, with exit code 0
        raise Unreachable(f"{node} evaluated nothing (exit code {code}).", evidence=said[-300:])
    return said.strip()
