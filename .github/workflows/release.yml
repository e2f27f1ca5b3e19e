# Publishes a release for each tag. docs/contributing.md says how to make one.
# packaging/test/workflow runs its commands, except for the last one, in a clean Debian 12.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  # One job for all architectures could exceed its time limit.
  build:
    strategy:
      matrix:
        arch: [amd64, arm64, armhf]
    env:
      RELEASE_ARCH: ${{ matrix.arch }}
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
      - run: packaging/release "$RELEASE_ARCH"
      - uses: actions/upload-artifact@v7
        with:
          name: release-${{ matrix.arch }}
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
          pattern: release-*
      - id: merge
        name: Merge the files of all architectures
        # Each part also contains the libraries and the notes.
        run: |
          mkdir release
          for part in release-*; do
            (cd "$part" && sha256sum --check --quiet SHA256SUMS)
            cp "$part"/* release
          done
          cd release
          rm SHA256SUMS
          sums=$(sha256sum -- *)
          echo "$sums" > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "Mles ${GITHUB_REF_NAME#v}" --notes-file README.md ./*
        working-directory: release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
