# Publishes a release for each tag. docs/contributing.md says how to make one.
# packaging/test/workflow runs the commands of the job "build" in a clean Debian 12.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    # Programs run on the system that they are built on, and on newer ones.
    container:
      image: rust:1.95-bookworm
      # For buildah.
      options: --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install the tools
        run: |
          # dpkg derives the dependencies of an ARM package from the installed libraries of that architecture.
          dpkg --add-architecture arm64
          dpkg --add-architecture armhf
          apt-get update
          apt-get install --yes --no-install-recommends build-essential ca-certificates flit git python3 \
            debhelper buildah crun netavark npm \
            gcc-aarch64-linux-gnu libc6-dev-arm64-cross libgcc-s1:arm64 \
            gcc-arm-linux-gnueabihf libc6-dev-armhf-cross libgcc-s1:armhf
          rustup target add aarch64-unknown-linux-gnu armv7-unknown-linux-gnueabihf
          git config --global --add safe.directory "$PWD"
      - run: packaging/release
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/packaging/${{ github.ref_name }}/
          if-no-files-found: error

  # The job that may write runs no code of the repository or its libraries.
  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "Mles ${GITHUB_REF_NAME#v}" --notes-file README.md ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
