# shellcheck shell=bash
# The tools of .ci/run, and their versions.

deny_version=0.19.0
deny=$PWD/target/cargo-deny-$deny_version
actionlint=$PWD/target/actionlint
microcontroller_rust=1.95
ruff_version=0.17.7
mypy_version=2.4.1
websockets_version=15.0.1
cryptography_version=50.0.2
requests_version=2.32.5
venv=target/ci-venv
# The public Mles server, which `deep` tries bridges with; its program has the same name as ours.
public_version=2.9.4
public=${CARGO_HOME:-$HOME/.cargo}/mles-public
# The same for Mles v1, which `deep` tries the gateway with.
v1_version=1.1.6
v1=${CARGO_HOME:-$HOME/.cargo}/mles-v1-programs

apt() { # COMMAND PACKAGE [COMMAND PACKAGE]...: installs each PACKAGE whose COMMAND is missing
    local missing=()
    while [ $# -gt 0 ]; do
        command -v "$1" > /dev/null || missing+=("$2")
        shift 2
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    [ -n "${apt_updated:-}" ] || apt-get update -qq
    apt_updated=1
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${missing[@]}" > /dev/null
}

openssl_headers() {
    apt pkg-config pkg-config
    pkg-config openssl || { apt-get update -qq && apt-get install -y -qq libssl-dev > /dev/null; }
}

# How fast the programs of others run matters less than how fast they are built.
build() { # PACKAGE VERSION [OPTION...]
    CARGO_PROFILE_RELEASE_OPT_LEVEL=1 CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16 \
        cargo install --locked --quiet "$1" --version "$2" "${@:3}"
}

install_cargo_deny() {
    if [ ! -x "$deny/bin/cargo-deny" ]; then
        micromamba create -y -q -p "$deny" -c conda-forge "cargo-deny=$deny_version" ||
            build cargo-deny $deny_version --root "$deny"
    fi
}

# What the ordinary tiers need. The other tiers install their own tools.
tools() {
    apt python3 python3 \
        node nodejs \
        npm npm \
        chromedriver chromium-driver \
        chromium-headless-shell chromium-headless-shell \
        pebble pebble \
        redis-server redis-server \
        fail2ban-regex fail2ban \
        valgrind valgrind \
        curl curl \
        faketime faketime \
        jq jq \
        openssl openssl
    [ -x $venv/bin/python ] || python3 -m venv $venv 2> /dev/null || {
        apt-get install -y -qq python3-venv > /dev/null
        python3 -m venv $venv
    }
    $venv/bin/pip install --quiet "websockets==$websockets_version" "requests==$requests_version" "ruff==$ruff_version" "mypy==$mypy_version" \
        "cryptography==$cryptography_version"
    .ci/javascript --install
}

# Where rustup has no standard library for ARM, the packages are built with Debian's Rust.
release_tools() {
    apt dh debhelper
    apt buildah buildah
    apt mmdebstrap mmdebstrap
    apt systemd-nspawn systemd-container
    apt yq yq
    apt ip iproute2
    [ -x "$actionlint/bin/actionlint" ] || micromamba create -y -q -p "$actionlint" -c conda-forge actionlint shellcheck
    [ "${RELEASE_ARCH-}" != amd64 ] || return 0
    apt aarch64-linux-gnu-gcc gcc-aarch64-linux-gnu
    apt arm-linux-gnueabihf-gcc gcc-arm-linux-gnueabihf
    apt qemu-aarch64-static qemu-user-static
    # A Debian package needs the libraries of its architecture.
    dpkg --add-architecture arm64
    dpkg --add-architecture armhf
    apt-get update -qq
    apt-get install -y -qq libc6-dev-{arm64,armhf}-cross libgcc-s1:{arm64,armhf} > /dev/null
    { packaging/build --arch arm64 --check static && packaging/build --arch armhf --check static; } ||
        apt-get install -y -qq --no-install-recommends rustc-web libstd-rust-web-dev:{arm64,armhf} > /dev/null
    # A machine that has not started systemd has not registered the emulators.
    [ -e /proc/sys/fs/binfmt_misc/status ] || mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
    /usr/lib/systemd/systemd-binfmt /usr/lib/binfmt.d/qemu-{aarch64,arm}.conf
}
