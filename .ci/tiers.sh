# shellcheck shell=bash
# The tiers that run for every commit.

# It shares target/debug with the tests, so build scripts and macros are compiled once.
rust_lints() {
    cargo clippy --version || rustup component add clippy rustfmt
    cargo fmt --all --check
    local workspace
    for workspace in fuzz examples/{adapters,tokio-server} packaging/cargo; do
        cargo fmt --manifest-path $workspace/Cargo.toml --check
    done
    cargo clippy --workspace --all-targets --locked -- -D warnings
    # Nothing is linked, so libFuzzer need not be compiled.
    export CUSTOM_LIBFUZZER_PATH=$PWD/target/libunused.a
    for workspace in tests/no-std examples/tokio-server fuzz; do
        cargo clippy --manifest-path $workspace/Cargo.toml --target-dir target --locked -- -D warnings
    done
}

python_lints() {
    $venv/bin/ruff format --check --quiet .
    $venv/bin/ruff check --quiet .
    $venv/bin/mypy --strict tests/faults.py packaging/cargo/lock.py packaging/licences.py
    $venv/bin/mypy --strict spec/examples/first.py spec/vectors/folding.py
    $venv/bin/mypy --strict tests/manual tests/conformance/repeat.py
    $venv/bin/mypy --strict tests/memory
    $venv/bin/mypy --strict tests/bench/{backup,growth,worst_cases}.py
    $venv/bin/mypy --strict mles-sansio/doc/clauses.py
    $venv/bin/mypy --strict --follow-imports=silent spec/examples/{interoperable,peering}.py spec/vectors/models/entries.py
    $venv/bin/mypy --strict spec/examples/{first_client,client,client_entries,siphash,test_client}.py
    (cd spec/vectors && ../../$venv/bin/mypy --strict --follow-imports=silent -m models.access -m models.private -m models.gcm -m models.chat_links -m models.snapshots -m models.feeds -m models.receipts -m models.alerts -m port)
    $venv/bin/mypy --strict --follow-imports=silent spec/examples/private.py spec/examples/test_private.py
    $venv/bin/mypy --strict tests/browsers/driver.py tests/bench/plain_http.py tests/bench/archive.py tests/bench/who.py tests/bench/feeds.py tests/bench/synced.py
    $venv/bin/mypy --strict tests/bench/{outage,replica,sensors}.py tests/bench/page.py tests/bench/files.py tests/bench/chromium.py tests/simulator/tests/*.py
    MYPYPATH=python/src $venv/bin/mypy --strict tests/bench/libraries.py tests/bench/clients/client.py
    .ci/python lints
}

javascript_lints() {
    .ci/javascript
}

# Always of the whole workspace, so that everything has the same features and is compiled once.
tests() {
    PYTHON=$PWD/$venv/bin/python MLES_PUBLIC=$public/bin/mles cargo test --workspace --locked --no-fail-fast "$@"
}

build_tests() {
    tests --no-run
    cargo build --workspace --examples --bins --locked
}

# The test command of the README, as it stands there.
readme_tests() {
    local command
    command=$(grep -m 1 -oE '^cargo test --workspace.*$' README.md)
    echo "$command"
    bash -c "$command"
}

# The README's command runs only a sample of the seeds of these tests.
further_seeds() {
    TEST_PART=1/1 tests --test seeds --test scenes --test servers -- the_first_seeds_pass seeds_with_rare_interleavings \
        a_recording_names_every_frame shared_smol::every_reader_has_the_latest_version
    TEST_PART=2/95 tests --test core -- large_networks_become_stable
}

# Tests that need more than Rust: Python, a certificate authority, a database, root.
tests_with_tools() {
    tests --test servers -- --ignored --skip shared_std:: --skip browser:: \
        python:: fail2ban:: examples:: http:: private:: hosting:: backbone:: backbone_history:: a_page_of_60_files as_root:: \
        the_printed_commands_work_on_another_machine a_long_wait_ends_only_dead_connections
    # With --lib, Cargo would compile the unit tests of the core again.
    tests --exclude mles-sansio --lib --test acme --test stored -- --ignored --skip a_user_who_takes_no_events \
        --skip an_open_alert_is_resolved
    tests --test ports --test node -- --ignored
}

# The main tasks of the chat page, and what its releases have stored. `page_in_chromium` tests the whole page.
page_basics() {
    local names=(two_pages_talk an_invited_friend one_person_on_three_devices a_photo an_author_deletes notifications
        formatting_stays_text a_new_private_channel scrolling_through_the_archive a_server_that_is_killed
        the_page_opens_without_the_server two_keys_of_66c5ef0b_are_followed what_an_earlier_page_has_stored
        what_the_page_of_{69dd6eaa,66c5ef0b,19bd7851}_has_stored)
    local selection=(--ignored --exact "${names[@]/#/browser::smol::}")
    local listed
    listed=$(tests --test servers -- --list "${selection[@]}")
    if [ "$(grep -c ': test$' <<< "$listed")" != ${#names[@]} ]; then
        echo "error: page_basics names a test that does not exist: correct its list in .ci/tiers.sh"
        return 1
    fi
    tests --test servers -- --test-threads 3 "${selection[@]}"
}

# The conformance tester against a server on `mles-endpoint`.
smol_adapter() {
    .ci/adapters smol
}

simulator_page() {
    CHROMIUM=chromium-headless-shell PYTHONPATH=tests/bench python3 -m unittest discover tests/simulator/tests
}

# The library, what its releases have stored, and the modules of the chat page.
javascript_package() {
    node --test page/*.test.js page/*/*.test.js javascript/*.test.js tests/stored/libraries/*/*.test.mjs
    .ci/javascript-package
}

python_package() {
    .ci/python unit conformance
}

manual() {
    .ci/manual
}

specification() {
    tests/clauses.sh
    mles-sansio/doc/clauses.py --check
    # Fails if a mutant no longer matches the code.
    python3 tests/faults.py --list > /dev/null
    python3 spec/vectors/derive.py --check
    python3 spec/vectors/run.py
    python3 -m unittest discover spec/vectors
    # The same over the lines of JSON by which any program can be held against the vectors.
    python3 spec/vectors/run.py -- python3 spec/vectors/run.py --answer
    $venv/bin/python -m unittest discover spec/examples
}

# What is shipped, and what it is made of.
shipped() {
    packaging/cargo/lock.py --check
    cargo build --config profile.dev.package.mles-sansio.opt-level=0 \
        --manifest-path tests/no-std/Cargo.toml --target-dir target/no-std --locked
    echo "the core links without std"
    local package crate
    for package in runtime-smol runtime-std; do
        for crate in async-std aws-lc-sys aws-lc-rs openssl-sys; do
            if cargo tree --locked --package $package --edges normal,build --prefix none | grep "^$crate "; then
                echo "$crate is in the tree of what is shipped:"
                cargo tree --locked --package $package --edges normal,build --invert "$crate"
                return 1
            fi
        done
    done
    echo "no async-std, aws-lc or openssl in the tree of what is shipped"
    # The example that has it is a workspace of its own, which cargo-deny does not see.
    local lock
    for lock in Cargo.lock fuzz/Cargo.lock tests/no-std/Cargo.lock; do
        if grep -q '^name = "async-std"' "$lock"; then
            echo "async-std is in $lock"
            return 1
        fi
    done
    install_cargo_deny
    "$deny/bin/cargo-deny" --locked check bans licenses sources
    if cargo tree --locked --package runtime-smol --package runtime-std --edges normal --format '{f}' | grep -w echo; then
        echo "a program is the echo server of the tests"
        return 1
    fi
    if cargo tree --locked --package runtime-smol --package runtime-std --edges normal --prefix none --format '{p} {f}' |
        grep '^tokio .*\brt\b'; then
        echo "a program contains the executor of tokio"
        return 1
    fi
    if cargo tree --locked --package mles-endpoint --edges normal --prefix none | grep -E '^(mles-page|rusqlite) '; then
        echo "mles-endpoint builds the chat page or SQLite"
        return 1
    fi
}
