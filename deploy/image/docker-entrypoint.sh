#!/bin/sh
# Runs a node as an unprivileged user, another command of raftmq, or any other program.
set -eu

case ${1:-rabbitmq-server} in
    rabbitmq-server | serve)
        [ $# -eq 0 ] || shift
        exec rabbitmq-server "$@"
        ;;
    # Our commands win over programs of the same name. A path, such as /usr/bin/tail, runs those.
    backup | bind | cancel | classroom | cluster | completion | connection | context | definitions | dev | drops | exchange) ;;
    help | inspect | install | message | migrate | peek | policy | publish | queue | read | receive | recover | restore) ;;
    secure | status | tail | test | token | top | trace | trash | unbind | user | version | vhost | -*) ;;
    *) if command -v "$1" >/dev/null || [ "${1#*/}" != "$1" ]; then exec "$@"; fi ;;
esac

exec raftmq "$@"
