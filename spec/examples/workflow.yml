# Tests an implementation of Mles with the test kit (spec/kit.md). Copy this file to .github/workflows/.
name: mles

on: [push, pull_request]

permissions:
  contents: read

jobs:
  conformance:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      # Set this repository variable to the address of mles-VERSION-x86_64-conformance.tar.gz.
      KIT_URL: ${{ vars.MLES_KIT_URL }}
      # Your state machine, which reads and prints JSON lines.
      STATE_MACHINE: ./my-port
      # Your server, which listens with TLS on SERVER_PORT.
      SERVER: ./my-server --port 8077
      SERVER_PORT: 8077
    steps:
      - uses: actions/checkout@v5
      # Build your implementation here.
      - name: Run the test kit
        shell: bash
        run: |
          mkdir kit && curl -fsSL "$KIT_URL" | tar -xz -C kit --strip-components=1

          # Remove this line if you have no state machine. The simulator requires peering.
          kit/mles-simulator --seeds 0..200 --node "$STATE_MACHINE" --junit simulator.xml

          # Remove this line if you have no server.
          kit/mles-conformance "wss://localhost:$SERVER_PORT" --insecure --start "$SERVER" --goal interoperable --junit server.xml
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: mles-reports
          path: |
            simulator.xml
            server.xml
