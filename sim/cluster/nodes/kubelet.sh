#!/bin/sh
# Comes before the real kubelet in a node's PATH. That one would soon delete the files of the containers that have
# ended with the node.
if [ -e /config/rescue ]; then
  bash /usr/local/lib/sim/node.sh rescue || exit 1
  rm /config/rescue
fi
exec /usr/local/bin/kubelet "$@"
