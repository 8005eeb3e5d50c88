#!/usr/bin/env python3
"""Usage: tests/formats/record.py PROGRAM

Records the data folder and the backups of a release in the folder of its version. PROGRAM is its raftmq.
It never replaces a file. It needs pika, Qpid Proton, faketime, and the ports 18080 to 18083 of the loopback interface.
"""
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
import zipfile
from pathlib import Path

import pika
import proton
import proton.utils

FILES = ["folder.zip", "plain.backup", "encrypted.backup", "client.json"]
CLIENT = "127.0.0.1:18080"
DAY_MS = 86_400_000


def send(request, body=None, headers=None):
    method, path = request.split()
    headers = {"Content-Type": "application/json", "Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", **(headers or {})}
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(f"http://{CLIENT}{path}", data, headers, method=method), timeout=60) as r:
        return json.loads(r.read() or "null")


def until(condition):
    for _ in range(600):
        try:
            if condition():
                return
        except OSError:
            pass  # The node is not ready yet.
        time.sleep(0.1)
    sys.exit("record.py: the node did not reach the expected state within a minute")


def add_user(host):
    """Returns a token of the user."""
    send(f"PUT /v1/users/{host}", {"password": "password of the fixture", "role": "monitor"})
    send(f"PUT /v1/users/{host}/permissions/{host}", {"configure": "^c", "write": "^w", "read": "^r"})
    send(f"PUT /api/topic-permissions/{host}/{host}", {"exchange": "events", "write": "^tw", "read": "^tr"})
    return send("POST /v1/tokens", {"user": host})["token"]


def add_queues(host):
    """Returns the receipt of the message that stays held."""
    def ask(request, body=None, headers=None):
        return send(f"{request}?vhost={host}", body, headers)

    def fill(queue, settings, *messages):
        ask(f"PUT /v1/queues/{queue}", settings)
        for message in messages:
            ask(f"POST /v1/queues/{queue}/messages", {"body": message} if isinstance(message, str) else message)

    def receive(queue):
        return ask(f"POST /v1/queues/{queue}/receive", {"visibilityTimeoutMs": DAY_MS})["messages"][0]["receipt"]

    def settle(queue, outcome):
        ask(f"POST /v1/queues/{queue}/settle", {"outcome": outcome, "receipts": [receive(queue)]})

    fill("orders", {"maxPriority": 5, "deduplicationWindowMs": DAY_MS},
         {"body": "äöü €", "contentType": "text/plain", "headers": {"n": 7}, "deduplicationId": "once"},
         {"bodyBase64": "AP8=", "timeToLiveMs": DAY_MS}, {"body": "urgent", "priority": 5})
    ask("POST /v1/queues/orders/messages", {"body": "keyed"}, {"Idempotency-Key": host})
    fill("jobs", {}, "accepted", "parked", "failed", {"body": "delayed", "delayMs": DAY_MS})
    settle("jobs", "accept")
    settle("jobs", "reject")
    ask("POST /v1/queues/jobs/settle", {"outcome": "fail", "delayMs": 0, "receipts": [receive("jobs")]})
    fill("dead", {})
    fill("source", {"deadLetterQueue": "dead"}, "rejected")
    settle("source", "reject")
    fill("audit", {"stream": True, "maxMessages": 3}, "s0", "s1", "s2", "s3")
    ask("PUT /v1/queues/audit/offsets/reader", {"offset": 2})
    fill("paused", {}, "waits")
    ask("POST /v1/queues/paused/pause")
    ask("PUT /v1/policies/short", {"pattern": "^click", "settings": {"maxMessages": 2, "overflow": "drop-oldest"}})
    fill("clicks", {}, "c1", "c2", "c3")
    fill("left", {})
    fill("right", {})
    ask("PUT /v1/exchanges/rest", {"type": "headers"})
    ask("PUT /v1/exchanges/events", {"type": "topic", "alternateExchange": "rest"})
    ask("POST /v1/exchanges/events/bindings", {"queue": "left", "routingKey": "order.#"})
    ask("POST /v1/exchanges/events/bindings", {"queue": "right", "routingKey": "*.new"})
    ask("POST /v1/exchanges/rest/bindings", {"queue": "right", "headers": {"n": 7}, "match": "all"})
    ask("POST /v1/exchanges/events/messages", {"body": "shared", "routingKey": "order.new"})
    ask("PUT /v1/exchanges/later", {"type": "consistent-hash", "delayed": True})
    ask("POST /v1/exchanges/later/bindings", {"queue": "left", "routingKey": "2"})
    ask("POST /v1/exchanges/later/bindings", {"queue": "right", "routingKey": "3"})
    ask("POST /v1/exchanges/later/messages", {"body": "tomorrow", "routingKey": "k", "delayMs": DAY_MS})
    fill("groups", {"maxPerGroup": 1}, *({"body": body, "group": body[0]} for body in ["a1", "a2", "b1"]))
    return receive("groups")


def add_consumer(host):
    """Returns a connection whose consumer holds a message."""
    send(f"PUT /api/policies/{host}/limit", {"pattern": "^quo", "definition": {"delivery-limit": 4}})
    send(f"PUT /api/operator-policies/{host}/cap", {"pattern": "^quo", "definition": {"max-length-bytes": 999}})
    connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", 18082, host, heartbeat=0))
    channel = connection.channel()
    channel.queue_declare("quorum", durable=True, arguments={"x-queue-type": "quorum", "x-max-length": 9})
    channel.confirm_delivery()
    channel.basic_publish("", "quorum", "unacknowledged", pika.BasicProperties(correlation_id="c-1"))
    assert next(channel.consume("quorum", inactivity_timeout=60))[2]
    return connection


def add_device(host):
    """Returns the socket of an MQTT client with a will. Its session has a subscription, a message and an open packet id."""
    def text(value):
        return bytes([0, len(value)]) + value.encode()

    def ask(kind, body, reply_bytes):
        device.sendall(bytes([kind, len(body)]) + body)
        assert len(replies.read(reply_bytes)) == reply_bytes

    send(f"PUT /v1/vhosts/{host}")
    send(f"PUT /v1/queues/reminders?vhost={host}", {})
    send(f"POST /v1/queues/reminders/messages?vhost={host}", {"body": "keyed", "delayMs": DAY_MS, "replaceKey": "k"})
    device = socket.create_connection(("127.0.0.1", 18083), timeout=60)
    replies = device.makefile("rb")
    will, login = text("state") + text("offline"), text(f"{host}:guest") + text("guest")
    ask(0x10, text("MQTT") + b"\x04\xec\x00\x00" + text("lamp") + will + login, 4)
    ask(0x82, b"\x00\x01" + text("commands/#") + b"\x01", 5)
    ask(0x35, text("config") + b"\x00\x07" + b"bright", 4)
    send(f"POST /v1/exchanges/amq.topic/messages?vhost={host}", {"body": "on", "routingKey": "commands.1", "deliveryMode": 2})
    return device


def add_trash_and_link(host):
    """Returns a connection of AMQP 1.0 whose link has credit, and holds a message with an annotation and a note."""
    def ask(request, body=None):
        return send(f"{request}?vhost={host}", body)

    send(f"PUT /v1/vhosts/{host}")
    for queue in ["purged", "deleted"]:
        ask(f"PUT /v1/queues/{queue}", {"maxMessages": 7})
        ask("POST /v1/exchanges/amq.direct/bindings", {"queue": queue, "routingKey": "k"})
    ask("POST /v1/exchanges/amq.direct/messages", {"body": "by mistake", "routingKey": "k"})
    ask("POST /v1/queues/purged/purge")
    ask("DELETE /v1/queues/deleted")

    ask("PUT /v1/queues/values", {})
    connection = proton.utils.BlockingConnection(
        "amqp://guest:guest@127.0.0.1:18082", allowed_mechs="PLAIN", virtual_host=f"vhost:{host}")
    connection.create_sender("/queues/values").send(
        proton.Message(body=proton.int32(42), durable=True, subject="answer", annotations={proton.symbol("x-color"): "red"}))
    receipt = ask("POST /v1/queues/values/receive", {})["messages"][0]["receipt"]
    ask("POST /v1/queues/values/settle", {"outcome": "release", "receipts": [receipt], "notes": {"x-why": "busy"}})
    connection.create_receiver("/queues/values", credit=5).receive(timeout=60)
    return connection


def add_blocks_and_definitions(host: str) -> None:
    """Fills a queue until its ready and parked messages are packed, and lets the trash take definitions and a dead letter."""
    def ask(request: str, body: object = None) -> object:
        return send(f"{request}?vhost={host}", body)

    def reject(queue: str, count: int) -> None:
        messages = ask(f"POST /v1/queues/{queue}/receive", {"maxMessages": count})["messages"]
        ask(f"POST /v1/queues/{queue}/settle", {"outcome": "reject", "receipts": [each["receipt"] for each in messages]})

    send(f"PUT /v1/vhosts/{host}?protected=true")
    ask("PUT /v1/queues/long", {})
    send(f"PUT /api/queues/{host}/long", {"durable": True, "arguments": {"x-retry-delay": 7}})
    ask("POST /v1/exchanges/amq.topic/bindings", {"queue": "long", "routingKey": "#"})
    for first in range(0, 5000, 100):
        messages = [{"body": f"{n}", "routingKey": f"key.{n % 3}"} for n in range(first, first + 100)]
        ask("POST /v1/exchanges/amq.topic/messages", {"messages": messages})
    for _ in range(25):
        reject("long", 100)

    send(f"PUT /api/queues/{host}/source", {"durable": True, "arguments": {"x-dead-letter-exchange": "amq.direct"}})
    ask("POST /v1/queues/source/messages", {"body": "without a route"})
    reject("source", 1)
    ask("PUT /v1/exchanges/deleted", {"type": "fanout"})
    ask("POST /v1/exchanges/deleted/bindings", {"queue": "source"})
    ask("DELETE /v1/exchanges/deleted")

    send(f"PUT /v1/vhosts/{host}-deleted")
    send(f"PUT /v1/queues/inside?vhost={host}-deleted", {})
    send(f"POST /v1/queues/inside/messages?vhost={host}-deleted", {"body": "in a deleted virtual host"})
    send(f"DELETE /v1/vhosts/{host}-deleted")


def compact(data):
    """Fills the first segment, so that the node replaces it with a snapshot and a file of bodies."""
    send("PUT /v1/queues/filler", {})
    for _ in range(24):
        send("POST /v1/queues/filler/messages", {"body": "x" * 900_000})
        send("POST /v1/queues/filler/purge?permanent=true")
    until(lambda: any(data.glob("*.bodies")) and not (data / "0000000001.wal").exists())


def future_clock():
    """Log time never goes back. So nothing in a recording from the future expires before the tests read it."""
    library = subprocess.check_output(["faketime", "-m", "now", "printenv", "LD_PRELOAD"], text=True).strip()
    return {**os.environ, "LD_PRELOAD": library, "FAKETIME": "@2090-01-01 00:00:00",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}


def record(program, work):
    data = work / "data"
    (work / "node.json").write_text(json.dumps({
        "nodeId": 1, "dataFolder": str(data), "amqpListen": "127.0.0.1:18082", "mqttListen": "127.0.0.1:18083",
        "wal": {"snapshotAfterBytes": 1 << 20},
        "members": [{"node": 1, "client": CLIENT, "peer": "127.0.0.1:18081"}]}))
    node = subprocess.Popen([program, "serve", "--config", work / "node.json"], env=future_clock())
    try:
        until(lambda: send("GET /v1/queues"))
        client, connections = {}, []
        for host in ["snapshot", "tail"]:
            send(f"PUT /v1/vhosts/{host}")
            send(f"PATCH /v1/vhosts/{host}/limits", {"maxQueues": 50})
            client[host] = {"token": add_user(host), "receipt": add_queues(host)}
            connections += [add_consumer(host), add_device(f"{host}-mqtt"), add_trash_and_link(f"{host}-trash")]
            add_blocks_and_definitions(f"{host}-blocks")
            if host == "snapshot":
                compact(data)
        (work / "client.json").write_text(json.dumps(client, indent=2) + "\n")
        # The folder is copied first, because a backup writes a snapshot. The idle node leaves the folder as a crash would.
        shutil.copytree(data, work / "copy", ignore=shutil.ignore_patterns("*.spare", "*.tmp", "lock"))
        backup = [program, "backup", "--url", f"http://{CLIENT}"]
        subprocess.run([*backup, work / "plain.backup"], check=True)
        subprocess.run([*backup, "--encrypt", work / "encrypted.backup"], check=True,
                       env={**os.environ, "RAFTMQ_PASSPHRASE": "passphrase of the fixture"})
    finally:
        node.kill()
        node.wait()
    with zipfile.ZipFile(work / "folder.zip", "x", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for file in sorted((work / "copy").rglob("*")):
            archive.write(file, file.relative_to(work / "copy"))


def main(program):
    target = Path(__file__).parent / subprocess.check_output([program, "--version"], text=True).split()[1]
    if any((target / name).exists() for name in FILES):
        sys.exit(f"record.py: {target} is already recorded and never changes; use the program of a new version")
    with tempfile.TemporaryDirectory() as work:
        record(program, Path(work))
        target.mkdir(exist_ok=True)
        for name in FILES:
            shutil.copyfile(Path(work) / name, target / name)


if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
    sys.exit(__doc__)
main(sys.argv[1])
