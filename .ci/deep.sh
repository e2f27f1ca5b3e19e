# shellcheck shell=bash
# The tiers of `.ci/run deep` and `.ci/run release`.

# The server's code again, with other features or another lock file.
other_lints() {
    cargo clippy --package runtime-smol --package runtime-std --features echo --locked -- -D warnings
    cargo clippy --package runtime-smol --package runtime-std --locked -- -D warnings -C debug-assertions=off
    cargo check --package runtime-smol --no-default-features --locked
    cargo clippy --package mles-client --all-targets --locked -- -D warnings
    local workspace
    for workspace in examples/adapters packaging/cargo; do
        cargo clippy --manifest-path $workspace/Cargo.toml --target-dir target --all-targets --all-features --locked -- -D warnings
    done
    # Nothing is linked, so libFuzzer need not be compiled.
    CUSTOM_LIBFUZZER_PATH=$PWD/target/libunused.a cargo clippy --manifest-path fuzz/Cargo.toml --target-dir target \
        --lib --bins --test corpus --all-features --locked -- -D warnings
}

documentation() {
    RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --locked
    # The internal libraries are documented only on request.
    RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --locked --lib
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

# Dependencies that are vulnerable, unmaintained or yanked. The result can change without a commit.
advisories() {
    install_cargo_deny
    if ! timeout 300 "$deny/bin/cargo-deny" fetch db; then
        echo "skipped: security advisories, because this machine cannot fetch the RustSec database"
        return
    fi
    "$deny/bin/cargo-deny" --locked check --disable-fetch advisories
}

# All cases of the core's property tests, and all mutants of the conformance tester.
property_tests() {
    TEST_PART=${TEST_PART:-1/1} tests --test core --test judge
}

# Every state of small networks, and the table of their bounds.
exhaustive_searches() {
    mles-sansio/tests/exhaustive/table.sh
}

# Seeds that no earlier run has used. A failure prints the command that repeats it.
simulator() {
    local first=$(($(date +%s) * 1000))
    cargo run --profile simulator --locked --package mles-simulator -- --seeds "$first..$((first + 10000))"
    cargo run --profile simulator --locked --package mles-simulator -- --seeds 0..1000 --node 'python3 spec/vectors/port.py'
    target/simulator/mles-simulator --seeds 0..200 --node 'cd spec/vectors && python3 ../../tests/simulator/tests/free_port.py'
    # The oracle lets our own core take the drills.
    cargo build --profile simulator --locked --package mles-oracle
    cargo run --profile simulator --locked --package mles-simulator -- --seeds 0..200 --node target/simulator/mles-oracle
}

# Bugs that are put into the core and into storage have to be noticed.
faults() {
    python3 tests/faults.py --part "${TEST_PART:-1/1}"
}

# The code that both servers share, in mles-std.
second_server() {
    tests --test servers -- --ignored shared_std::
    tests --test servers -- --ignored --test-threads 3 browser::mles_std::
}

# Every ignored test that has no tier of its own.
slow_tests() {
    apt strace strace
    apt haproxy haproxy
    apt faketime faketime
    TEST_PART=${TEST_PART:-1/1} tests -- --ignored --skip shared_std:: --skip browser:: --skip soak:: \
        --skip public_server:: --skip v1_programs:: --skip random_kills --skip long:: \
        --skip client::cut_and_crash --skip client::kill_and_crash
}

# The whole conformance tester, three times against one server: plainly, through a slow proxy, and on busy cores.
repeated_verdicts() {
    tests/conformance/repeat.py
    tests --test judge -- --ignored delays_near_the_bounds_pass
}

# The conformance tester, which `build_tests` has built, against the example server.
tokio_server() {
    .ci/tokio-server
}

# Instructions and allocations of the hot paths have a budget.
hot_paths() {
    cargo run --profile dist --locked --package hot-paths
}

# The manual's recipes for operators, with the real proxies and Alertmanager. In namespaces, so it needs root.
recipes() {
    apt ip iproute2
    local program
    for program in sudo nginx caddy haproxy prometheus-alertmanager; do apt $program $program; done
    $venv/bin/python -B tests/recipes/packaged/run.py
}

# The recipes for sensors, with MicroPython and Mosquitto, and the guide's bot with the installed Python package.
python_recipes() {
    .ci/python recipes installed
}

# Unmodified ntfy clients use both servers.
ntfy_clients() {
    .ci/ntfy
}

# The same requests go to ntfy's server and to ours. Alertmanager and Apprise send each of their formats.
ntfy_comparison() {
    apt prometheus-alertmanager prometheus-alertmanager
    .ci/ntfy --compare
}

page_in_chromium() {
    tests --test servers -- --ignored --test-threads 3 browser::smol::
}

page_in_firefox() {
    in_browser firefox firefox-esr firefox-esr
}

page_in_webkit() {
    echo "skipped: the page behind a proxy's login, because WebKit's WebSockets fail there (docs/hosting.md)"
    in_browser webkit WebKitWebDriver webkit2gtk-driver --skip behind_a_proxy_login
}

in_browser() { # BROWSER COMMAND PACKAGE [TEST_OPTION...]
    if ! { apt "$2" "$3" && apt Xvfb xvfb; }; then
        echo "skipped: the page in $1, for the package sources of this machine do not have $3 or xvfb"
        return
    fi
    MLES_BROWSER=$1 tests --test servers -- --ignored --test-threads 3 browser::smol:: "${@:4}"
}

# The README's tests have an I/O thread for each core; here are one, and more than there are cores.
numbers_of_threads() {
    local threads
    for threads in 1 3; do
        BLACK_BOX_THREADS=$threads tests --test servers -- smol:: once::
    done
}

# Targets without atomic compare-and-swap. Their standard libraries are compiled from the source.
microcontrollers() {
    local rust=$PWD/target/rust-src-$microcontroller_rust target
    if ! command -v micromamba > /dev/null; then
        echo "skipped: the core for microcontrollers, for this machine has no micromamba"
        return
    fi
    [ -x "$rust/bin/cargo" ] ||
        micromamba create -y -q -p "$rust" -c conda-forge {rust,rust-src}=$microcontroller_rust > /dev/null
    for target in thumbv6m-none-eabi riscv32imc-unknown-none-elf; do
        PATH=$rust/bin:$PATH RUSTC_BOOTSTRAP=1 cargo build -Z build-std=core,alloc --target $target \
            --config profile.dev.package.mles-sansio.opt-level=0 \
            --manifest-path tests/no-std/Cargo.toml --target-dir target/microcontrollers --locked
    done
}

fuzz_corpus() {
    cargo test --manifest-path fuzz/Cargo.toml --target-dir target --all-features --locked
}

# Searches for new inputs, guided by coverage.
fuzz() {
    apt g++ g++
    fuzz/run
}

# The servers on `mles-endpoint` that `smol_adapter` leaves out, and the route in axum.
other_adapters() {
    .ci/adapters tokio async-std axum users
}

embedding() {
    .ci/embedding
}

# The WebSocket layer, by what others expect of one. For a moment, echo servers take the place of the programs.
autobahn() {
    $venv/bin/pip install --quiet --requirement tests/autobahn/requirements.txt
    $venv/bin/python tests/autobahn/run.py
}

soak() {
    apt faketime faketime
    tests --test servers -- --ignored soak::
}

# With the profile of the packages, because the code of a debug build takes much of a small limit.
memory_limit() {
    cargo build --profile dist --locked --package runtime-smol
    $venv/bin/python -B tests/memory/run.py target/dist/mles
}

# It counts the messages that come twice, and so those that a killed server had not passed on: more on a busy machine.
failover() {
    apt haproxy haproxy
    tests --test failover -- --ignored --test-threads 1
}

public_server() {
    openssl_headers
    [ "$(cat "$public/version" 2> /dev/null)" = $public_version ] || {
        build mles $public_version --force --root "$public"
        echo $public_version > "$public/version"
    }
    tests --test servers -- --ignored public_server::
}

# In network namespaces, so it needs root.
v1_programs() {
    apt ip iproute2
    openssl_headers
    [ "$(cat "$v1/version" 2> /dev/null)" = $v1_version ] || {
        # As in a release build, without the checks of unsafe code, which can abort the old server.
        local unchecked=(--debug --config profile.dev.debug-assertions=false --force --root "$v1")
        build mles $v1_version "${unchecked[@]}"
        # Its lock file has an openssl-sys that does not build with OpenSSL 3.
        cargo install --quiet mles-client --version $v1_version "${unchecked[@]}"
        echo $v1_version > "$v1/version"
    }
    MLES_V1_PROGRAMS=$v1/bin tests --test servers -- --ignored v1_programs::
}

# What people install: a trial release of this commit, built by the steps of the release workflow.
packages() {
    release_tools
    PATH=$actionlint/bin:$PATH actionlint
    packaging/test/workflow
}

# Needs root, and systems to boot, which it downloads.
installations() {
    compgen -G 'target/workflow/packaging/v*/SHA256SUMS' > /dev/null || packages
    packaging/test/release target/workflow/packaging/v*
}

# The packaged program under the emulator. Left out: tests with load, those of the gateway, which is built for this machine,
# that of the version, which names the commit of the trial release, a download that must end within the few
# seconds of a shutdown, for which a busy emulator is too slow, and the restart with a missing program, because the
# emulator does not tell a process why its child could not start.
server_on_arm() {
    [ "${RELEASE_ARCH:-arm64}" = arm64 ] || { echo "skipped: the server on arm64, because of RELEASE_ARCH"; return; }
    compgen -G 'target/workflow/packaging/v*/SHA256SUMS' > /dev/null || packages
    mkdir -p target/arm64
    tar -C target/arm64 --strip-components=1 -xzf target/workflow/packaging/v*/mles-*-aarch64-linux.tar.gz
    BLACK_BOX_MLES=$PWD/target/arm64/bin/mles \
        tests --test servers -- --test-threads 4 smol:: --skip load:: --skip v1:: --skip help_and_version \
        --skip a_download_at_the_shutdown --skip a_failed_check_changes_nothing
}
