# shellcheck shell=bash
# The tiers that run for every commit.

# It shares target/debug with the tests, so build scripts and macros are compiled once.
rust_lints() {
    cargo clippy --version || rustup component add clippy rustfmt
    cargo fmt --all --check
    local workspace
    for workspace in fuzz examples/{async-std-host,tokio-server} packaging/cargo; do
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
    $venv/bin/mypy --strict tests/released/api tests/released/libraries
    $venv/bin/mypy --strict spec/examples/first.py spec/vectors/folding.py
    $venv/bin/mypy --strict tests/manual
    $venv/bin/mypy --strict tests/memory
    $venv/bin/mypy --strict tests/bench/backup.py
    $venv/bin/mypy --strict mles-sansio/doc/clauses.py
    $venv/bin/mypy --strict --follow-imports=silent spec/examples/{interoperable,peering}.py spec/vectors/models/entries.py
    $venv/bin/mypy --strict spec/examples/{first_client,client,client_entries,siphash,test_client}.py
    (cd spec/vectors && ../../$venv/bin/mypy --strict --follow-imports=silent -m models.access -m models.private -m models.gcm -m models.chat_links -m models.snapshots -m models.feeds -m models.receipts -m models.alerts -m port)
    $venv/bin/mypy --strict --follow-imports=silent spec/examples/private.py spec/examples/test_private.py
    $venv/bin/mypy --strict tests/browsers/driver.py tests/bench/plain_http.py tests/bench/archive.py tests/bench/who.py tests/bench/feeds.py
    $venv/bin/mypy --strict tests/bench/{outage,replica,sensors}.py tests/bench/page.py tests/bench/files.py tests/bench/chromium.py tests/simulator/tests/*.py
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

# Tests that need more than Rust: Python, a certificate authority, a database.
tests_with_tools() {
    tests --test servers -- --ignored --skip shared_std:: --skip browser:: \
        python:: fail2ban:: examples:: http:: private:: hosting:: backbone:: backbone_history:: a_page_of_60_files
    tests --lib --test acme --test d3a7d78 -- --ignored --skip a_user_who_takes_no_events
    tests --test ports --test node -- --ignored
}

page_in_chromium() {
    tests --test servers -- --ignored --test-threads 3 browser::smol::
}

simulator_page() {
    CHROMIUM=chromium-headless-shell PYTHONPATH=tests/bench python3 -m unittest discover tests/simulator/tests
}

documentation() {
    RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --locked
    # The internal libraries are documented only on request.
    RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --locked --lib
}

# Programs written for a released commit must still compile.
rust_api() {
    python3 -m unittest discover tests/released/api
    tests/released/api/check.py
}

library_apis() {
    tests/released/libraries/check
}

# The library, and the modules of the chat page.
javascript_package() {
    node --test page/*.test.js page/model/*.test.js javascript/*.test.js
    .ci/javascript-package
}

# The Python package, and the recipes for sensors.
python_package() {
    .ci/python unit conformance recipes installed
}

ntfy_clients() {
    .ci/ntfy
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
    # It also sees to it that tokio, which the ACME library has, comes without its runtime.
    "$deny/bin/cargo-deny" --locked check bans licenses sources
    if cargo tree --locked --package runtime-smol --package runtime-std --edges normal --format '{f}' | grep -w echo; then
        echo "a program is the echo server of the tests"
        return 1
    fi
}

# What people build, with the oldest Rust that its Cargo.toml promises, or else that of the workspace.
oldest_rust() {
    local package version rust run
    for package in runtime-smol crates/client; do
        version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' "$package/Cargo.toml" Cargo.toml | head -n 1)
        rust=$PWD/target/rust-$version
        if [[ $(rustc --version) = "rustc $version."* ]]; then
            echo "$package: the other tiers use Rust $version"
            continue
        elif command -v micromamba > /dev/null; then
            [ -x "$rust/bin/cargo" ] || micromamba create -y -q -p "$rust" -c conda-forge "rust=$version" > /dev/null
            run=(env "PATH=$rust/bin:$PATH")
        elif command -v rustup > /dev/null; then
            rustup toolchain install --profile minimal "$version"
            run=(rustup run "$version")
        else
            echo "skipped: $package with Rust $version, for this machine has neither micromamba nor rustup"
            continue
        fi
        "${run[@]}" cargo check --locked --target-dir target/oldest-rust --manifest-path "$package/Cargo.toml"
    done
}
