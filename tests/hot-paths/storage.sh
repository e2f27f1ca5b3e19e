#!/bin/bash
# Counts the instructions that builds of the server need to store messages, and for a client's catch-up.
#
#     tests/hot-paths/storage.sh OLD NEW
#
# Each build is its own client. The counts include all threads of the server, but not its start and stop.
set -euo pipefail
messages=200000
port=${PORT:-21190}
folder=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$folder"' EXIT
export HOME=$folder XDG_DATA_HOME=$folder

# Runs a command beside a server, and stores the server's instructions in `counted`.
count() {
    valgrind --tool=cachegrind --cache-sim=no --fair-sched=yes --cachegrind-out-file="$folder/counts" \
        "$mles" --listen 127.0.0.1 --port "$port" --keep 1y --history-file "$folder/history.db" >"$folder/log" 2>&1 &
    curl -ksf --retry 60 --retry-delay 1 --retry-connrefused -o /dev/null "https://localhost:$port/healthz"
    "$@"
    kill $!
    wait $!
    counted=$(awk '/^summary:/ { print $2 }' "$folder/counts")
}

store() {
    seq -f '%0100g' $messages | "$mles" pub "wss://localhost:$port" --channel orders --lines
    # A page waits for the archive, even in a build whose client does not.
    for _ in $(seq 10); do curl -ksf -o /dev/null "https://localhost:$port/mles/orders/messages?before=now&last=1"; done
}

catch_up() {
    [ "$("$mles" sub "wss://localhost:$port" --channel orders --since 1d --count $messages | wc -l)" = $messages ]
}

for mles in "$@"; do
    for job in store catch_up; do
        count true
        idle=$counted
        count $job
        echo "$mles: $job: $(((counted - idle) / messages)) instructions for each message"
    done
    rm -r "$folder"/history.db*
done
