#!/usr/bin/env bash
# Runs all searches, and compares their results with the table that ends README.md.
# With --write, it replaces the table.
set -euo pipefail
cd "$(dirname "$0")"

# One at a time, because a long search needs gigabytes of memory.
output=$(cargo test --locked --package core-tests --test exhaustive -- --include-ignored --nocapture --test-threads 1)
rows=$(grep -oE '\| `(quick|long|client)::.*' <<< "$output")
page=$(grep -vE '^\| `(quick|long|client)::' README.md && grep quick:: <<< "$rows" && grep long:: <<< "$rows" && grep client:: <<< "$rows")
if [ "${1-}" = --write ]; then
    echo "$page" > README.md
elif ! diff README.md - <<< "$page"; then
    echo "The searches pass, but the table is out of date. Regenerate it with: mles-sansio/tests/exhaustive/table.sh --write" >&2
    exit 1
fi
