#!/bin/sh
# Runs a node as an unprivileged user, another command of raftmq, or any other program.
set -eu

case ${1:-rabbitmq-server} in
    rabbitmq-server | serve)
        [ $# -eq 0 ] || shift
        exec rabbitmq-server "$@"
        ;;
    # The base image has another program with the name top.
    top | -*) ;;
    *) if command -v "$1" >/dev/null || [ "${1#*/}" != "$1" ]; then exec "$@"; fi ;;
esac

exec raftmq "$@"
