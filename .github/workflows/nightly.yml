name: Nightly

on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/pull-request.yml
    with:
      full: true

  script:
    name: ${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.script == 'simulate t1' && 350 || 180 }}
    strategy:
      fail-fast: false
      matrix:
        script:
          - simulate t1
          - simulate fresh 30
          - long-tests
          - mutants --jobs 2
          - chaos --minutes 30 --report TestResults/chaos.json --log TestResults/chaos.log
          - upgrade-test
          - coverage
          - audit
    steps:
      - uses: actions/checkout@v7
        with:
          # upgrade-test builds an earlier commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          real-nodes: true
      - run: mkdir TestResults && as-root scripts/${{ matrix.script }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.script == 'coverage' && 'coverage' || format('results-{0}', strategy.job-index) }}
          path: |
            TestResults
            artifacts/coverage
            !artifacts/coverage/runs
          if-no-files-found: ignore
          retention-days: 14

  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The runner has Docker, kind, kubectl and Helm. The trial starts its own Prometheus.
      - run: >-
          sudo apt-get update && sudo apt-get install -y --no-install-recommends python3-pika prometheus
          && sudo systemctl stop prometheus
      - run: scripts/kubernetes kind
      - if: ${{ failure() }}
        uses: actions/upload-artifact@v7
        with:
          name: kind-logs
          path: artifacts/kubernetes/kind-logs
          retention-days: 14

  differential:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Install RabbitMQ
        run: >-
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/rabbitmq" --override-channels --channel conda-forge
          rabbitmq-server=4.2
      - run: scripts/conformance "$RUNNER_TEMP/rabbitmq" run --programs 5000
      - run: scripts/conformance --no-build "$RUNNER_TEMP/rabbitmq" run --streams
      - run: scripts/conformance --no-build "$RUNNER_TEMP/rabbitmq" run --concurrent --programs 1000
      - run: scripts/conformance --no-build "$RUNNER_TEMP/rabbitmq" run --amqp10
      - run: scripts/compare-patterns "$RUNNER_TEMP/rabbitmq"
      - uses: actions/checkout@v7
        with:
          repository: rabbitmq/rabbitmq-delayed-message-exchange
          ref: v4.2.0
          path: delay-plugin
          persist-credentials: false
      - run: scripts/build-delay-plugin "$RUNNER_TEMP/rabbitmq" delay-plugin
      - run: scripts/conformance --no-build "$RUNNER_TEMP/rabbitmq" run --delays

  differential-4-3:
    name: differential, quorum queues of RabbitMQ 4.3
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    services:
      rabbitmq:
        image: rabbitmq:4.3-management
        env:
          RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: -rabbit collect_statistics_interval 1000 quorum_tick_interval 1000
        ports:
          - 127.0.0.1:5672:5672
          - 127.0.0.1:15672:15672
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Wait for RabbitMQ
        run: >-
          curl --silent --show-error --fail --retry 60 --retry-delay 2 --retry-all-errors --user guest:guest
          http://127.0.0.1:15672/api/health/checks/port-listener/5672
      - run: scripts/conformance 127.0.0.1:5672:15672 run --retries
