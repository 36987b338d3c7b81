#!/bin/sh
# What the unit or container of a model server runs. As often as /tmp/crashes-PORT says, the engine
# is killed some seconds after it can serve; /tmp/crashed then has a line for it: the times before
# and after, in milliseconds. Until its last start such an engine has another name in its answers.
# Usage: engine.sh PORT COMMAND…
set -e
port=$1
file=/tmp/crashes-$port
shift
left=$(cat "$file" 2>/dev/null || echo 0)
[ "$left" -gt 0 ] || exec "$@" --name "$port"

echo $((left - 1)) >"$file"
"$@" --name "$port, which will crash" &
until curl -sf -o /dev/null "http://127.0.0.1:$port/health"; do
  kill -0 $!
  sleep 0.1
done
sleep 6
before=$(date +%s%3N)
kill -KILL $!
wait $! || echo "$before $(date +%s%3N)" >>/tmp/crashed
exit 0 # as vLLM does when its engine has died
