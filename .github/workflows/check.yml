# Runs the lints and the tests for each pull request.
name: check

on:
  pull_request:

permissions:
  contents: read

# A new commit cancels the run for the previous one.
concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: true

jobs:
  quick:
    runs-on: ubuntu-latest
    # .ci/run installs Debian packages as root.
    container:
      image: rust:1.95-bookworm
      # The tests start many processes, and something has to reap the orphans.
      options: --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run quick
