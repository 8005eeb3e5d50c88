name: Pull request

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        stage: [quick, core, cluster, clients]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          real-nodes: true
      # Naming the shell turns on pipefail.
      - shell: bash
        run: RAFTMQ_CHROMIUM=$(command -v google-chrome) as-root .ci/run ${{ matrix.stage }} | tee "$RUNNER_TEMP/gate.log"
      - name: No test was skipped
        run: tail -n 1 "$RUNNER_TEMP/gate.log" | grep ' 0 skipped$'

  browser:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: dotnet publish -c Release -o "$RUNNER_TEMP/raftmq" src/RaftMQ.Cli
      - run: RAFTMQ_CHROMIUM=$(command -v google-chrome) PUBLISHED_RAFTMQ="$RUNNER_TEMP/raftmq" scripts/browser-tests

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-15]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: dotnet test
