"""Runs Debian's nine Nagios checks for RabbitMQ against every node, with the default name of the node."""
import base64
import os
import subprocess
import sys
from urllib.parse import urlsplit
from urllib.request import Request, urlopen

URLS = os.environ["RAFTMQ_URLS"].split()
OK, WARNING, CRITICAL = range(3)

# The check, its options, its exit code, and a part of its output.
CHECKS = [
    ("aliveness", [], OK, "vhost: /"),
    ("connections", [], OK, "connections_notrunning OK (0)"),
    ("objects", [], OK, "Gathered Object Counts"),
    ("overview", [], OK, "messages_ready OK"),
    ("partition", [], OK, "No Partitions"),
    ("queue", ["--queue", "nagios"], OK, "messages OK (2)"),
    ("queue", ["--queue", "nagios", "--warning", "1"], WARNING, "messages WARNING (2)"),
    ("server", [], OK, "Sockets OK"),
    ("watermark", [], OK, "mem_alarm"),
    # This check fails on any broker without a shovel.
    ("shovels", [], CRITICAL, "empty JSON"),
]


def send(method, path, body):
    login = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
    urlopen(Request(f"{URLS[0]}/api/{path}", body, login, method=method), timeout=30).close()


send("PUT", "queues/%2F/nagios", b'{"durable": true}')
for _ in range(2):
    send("POST", "exchanges/%2F/amq.default/publish", b'{"routing_key": "nagios", "payload": "1"}')

failures = 0
for url in map(urlsplit, URLS):
    for name, options, code, text in CHECKS:
        command = [f"check_rabbitmq_{name}", "--hostname", url.hostname, "--port", str(url.port), *options]
        result = subprocess.run(command, capture_output=True, text=True, timeout=30)
        if result.returncode != code or text not in result.stdout:
            print(f"nagios: {' '.join(command)}: {result.stdout}{result.stderr}", file=sys.stderr)
            failures += 1

send("DELETE", "queues/%2F/nagios", None)
print(f"nagios: {len(URLS) * len(CHECKS) - failures} results as expected, {failures} not")
sys.exit(failures > 0)
