name: Pull request

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      full:
        description: Run all cases, not only the sample of the gate
        type: boolean

permissions:
  contents: read

concurrency:
  group: gate-${{ github.workflow }}-${{ github.ref }}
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
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          real-nodes: true
      # Naming the shell turns on pipefail.
      - shell: bash
        run: >-
          RAFTMQ_CHROMIUM=$(command -v google-chrome) as-root .ci/run ${{ inputs.full && '--full' || '' }} ${{ matrix.stage }}
          | tee "$RUNNER_TEMP/gate.log"
      - name: No test was skipped
        run: tail -n 1 "$RUNNER_TEMP/gate.log" | grep ' 0 skipped$'

  browser:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: dotnet publish -c Release -o "$RUNNER_TEMP/raftmq" src/RaftMQ.Cli
      - run: RAFTMQ_CHROMIUM=$(command -v google-chrome) PUBLISHED_RAFTMQ="$RUNNER_TEMP/raftmq" scripts/browser-tests

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        # An advisory job blocks no release. When the tests have passed once on a system, set its value to false.
        include:
          - system: windows-2025
            advisory: true
          - system: macos-15
            advisory: true
    name: dotnet test on ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    continue-on-error: ${{ matrix.advisory }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      # The step has the shorter limit. A job that reaches its own limit is cancelled, and that would block a release.
      # With the tier of the gate, random tests try more cases. Slow tests run only on Linux.
      - run: dotnet test --solution .ci/all.slnx
        env:
          TEST_TIER: gate
        timeout-minutes: 30
