# shellcheck shell=bash disable=SC2034
# start_rabbit FOLDER: starts the RabbitMQ of this installation on free ports of loopback, sets $rabbit to
# HOST:AMQP_PORT:MANAGEMENT_PORT, and stops it when the script ends. The script that sources this file defines `fail`.
start_rabbit() {
    local folder amqp management distribution mapper
    folder=$(cd "$1" && pwd)
    PATH="$folder/bin:$folder/sbin:$PATH"
    command -v rabbitmq-server >/dev/null || fail "$1 has no rabbitmq-server in bin or sbin; see scripts/conformance --help"
    read -r amqp management distribution mapper < <(perl -MIO::Socket::INET -le \
        'print join " ", map { $_->sockport } map { IO::Socket::INET->new(Listen => 1, LocalAddr => "127.0.0.1") } 1 .. 4')
    data=$(mktemp -d)
    servers=()
    trap '{ kill -KILL -- "${servers[@]}"; wait; } 2>/dev/null || true; rm -rf "$data"' EXIT
    printf '%s\n' "listeners.tcp.1 = 127.0.0.1:$amqp" "management.tcp.ip = 127.0.0.1" "management.tcp.port = $management" \
        "collect_statistics_interval = 1000" "log.file.level = critical" >"$data/rabbitmq.conf"

    # The sharding plugin has the exchange type x-modulus-hash. The plugin for delayed messages is no part of RabbitMQ's packages.
    local plugins=rabbitmq_management,rabbitmq_consistent_hash_exchange,rabbitmq_sharding
    if [ -n "$(find "$folder" -maxdepth 4 -path '*/plugins/rabbitmq_delayed_message_exchange-*' -print -quit)" ]; then
        plugins+=,rabbitmq_delayed_message_exchange
    fi

    echo "[$plugins]." >"$data/plugins"
    : >"$data/output"

    # Erlang's port mapper would otherwise stay as a daemon. Without busy waiting, Erlang leaves the processor to RaftMQ.
    export ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$mapper
    epmd &
    servers+=("$!")
    local erlang="+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}"
    HOME=$data RABBITMQ_NODENAME=conformance@localhost RABBITMQ_DIST_PORT=$distribution \
        RABBITMQ_CONFIG_FILE=$data/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=$data/plugins \
        RABBITMQ_MNESIA_BASE=$data/data RABBITMQ_LOG_BASE=$data/log \
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="$erlang -rabbit stream_tick_interval 1000 quorum_tick_interval 1000" \
        setsid rabbitmq-server >"$data/output" 2>&1 </dev/null &
    servers+=("-$!")
    disown
    until grep -q 'Starting broker.*completed' "$data/output"; do
        kill -0 $! 2>/dev/null && [ $SECONDS -lt 600 ] || fail "RabbitMQ did not start: $(tail -n 20 "$data/output")"
        sleep 0.5
    done

    grep -m 1 -o 'RabbitMQ [0-9.]*' "$data/output"
    rabbit=127.0.0.1:$amqp:$management
}
