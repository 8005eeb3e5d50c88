name: Nightly

on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  script:
    name: ${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        script:
          - simulate fresh 30
          - long-tests
          - mutants --jobs 2
          - chaos --minutes 30 --report TestResults/chaos.json --log TestResults/chaos.log
          - coverage
          - audit
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          real-nodes: true
      - run: mkdir TestResults && as-root scripts/${{ matrix.script }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.script == 'coverage' && 'coverage' || format('results-{0}', strategy.job-index) }}
          path: |
            TestResults
            artifacts/coverage
            !artifacts/coverage/runs
          if-no-files-found: ignore
          retention-days: 14

  differential:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Install RabbitMQ
        run: >-
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/rabbitmq" --override-channels --channel conda-forge
          rabbitmq-server=4.2
      - run: scripts/conformance "$RUNNER_TEMP/rabbitmq" run --programs 5000
      - run: scripts/conformance --no-build "$RUNNER_TEMP/rabbitmq" run --streams
