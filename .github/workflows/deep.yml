# Runs the slow checks once a week, and on request.
name: deep

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  deep:
    runs-on: ubuntu-latest
    container:
      image: rust:1.95-bookworm
      # Some tests create network namespaces, and something has to reap orphaned processes.
      options: --init --privileged
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run deep
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: |
            target/ci-logs/
            target/fuzz/findings/
