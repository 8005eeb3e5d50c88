"""A Mosquitto bridges into the cluster with each version of MQTT, in both directions. Its node, the leader, is killed.

No message with QoS 1 may be lost, none may return to its origin, and retained messages stay retained on the other side.
"""
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

import paho.mqtt.client as mqtt

PORTS = [int(port) for port in os.environ["TEST_MQTT_PORTS"].split()]
URLS = os.environ["RAFTMQ_URLS"].split()
VERSIONS = ["mqttv31", "mqttv311", "mqttv50"]
ROUNDS = 100

# With MQTT 5, the bridge of Mosquitto 2.0 asks for no session expiry. So no broker may keep messages while it reconnects.
WITHOUT_SESSION = "bridged/mqttv50/down"


def until(condition, what):
    deadline = time.monotonic() + 40
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.02)


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=2) as response:
            return json.load(response)
    except OSError:
        return {}


def is_open(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Watcher:
    """A client that records the messages of a filter as (topic, payload, retain flag)."""

    def __init__(self, port, topics):
        # Paho 2 wants to know which callbacks the program has.
        self.client = mqtt.Client(*([mqtt.CallbackAPIVersion.VERSION1] if hasattr(mqtt, "CallbackAPIVersion") else []))
        self.received, granted = [], []
        self.client.on_message = lambda _, __, got: self.received.append((got.topic, got.payload.decode(), bool(got.retain)))
        self.client.on_subscribe = lambda *_: granted.append(True)
        self.client.connect("127.0.0.1", port)
        self.client.subscribe(topics, 1)
        self.client.loop_start()
        until(lambda: granted, f"the subscription of {topics}")

    def numbers(self, topic):
        return [int(payload) for each, payload, _ in list(self.received) if each == topic]


def configuration(port, addresses):
    bridges = [
        f"connection {version}\naddresses {addresses}\nbridge_protocol_version {version}\n"
        f"topic bridged/{version}/# both 1\nrestart_timeout 1\n"
        for version in VERSIONS
    ]
    return f"listener {port} 127.0.0.1\nallow_anonymous true\n\n" + "\n".join(bridges)


def check(edge_port, follower_port):
    states = Watcher(follower_port, "$SYS/broker/connection/+/state")
    until(lambda: len({topic for topic, payload, _ in states.received if payload == "1"}) == 3, "all bridges are connected")
    edge, centre = Watcher(edge_port, "bridged/#"), Watcher(follower_port, "bridged/#")
    ways = [(f"bridged/{version}/{name}", origin, target)
            for version in VERSIONS for name, origin, target in [("up", edge, centre), ("down", centre, edge)]]

    # A bridge says that it is connected before it subscribes.
    for topic, origin, target in ways:
        until(lambda: origin.client.publish(f"{topic}/probe", "0") and target.numbers(f"{topic}/probe"), f"{topic} is open")

    for number in range(ROUNDS):
        if number == ROUNDS // 2:
            subprocess.run([pathlib.Path(__file__).with_name("kill-leader")], check=True)
        for topic, origin, _ in ways:
            origin.client.publish(topic, str(number), qos=1, retain=number == ROUNDS - 1)
        time.sleep(0.01)

    for topic, origin, target in ways:
        expected = {0, ROUNDS - 1} if topic == WITHOUT_SESSION else set(range(ROUNDS))
        until(lambda: set(target.numbers(topic)) >= expected, f"all messages of {topic} arrive")

    # An echo would come before the next message of the other side.
    for topic, origin, target in ways:
        target.client.publish(f"{topic}/end", "0", qos=1)
        until(lambda: origin.numbers(f"{topic}/end"), f"the end of {topic}")
        assert origin.numbers(topic) == list(range(ROUNDS)), f"{topic} has an echo: {origin.numbers(topic)}"

    for port in edge_port, follower_port:
        late = Watcher(port, "bridged/#")
        expected = sorted((topic, str(ROUNDS - 1), True) for topic, _, _ in ways)
        until(lambda: sorted(late.received) == expected, f"port {port} has the retained messages")


def main():
    until(lambda: all(map(is_open, PORTS)) and any(get(f"{url}/v1/node").get("role") == "leader" for url in URLS), "a leader")
    leader = next(node for node, url in enumerate(URLS) if get(f"{url}/v1/node").get("role") == "leader")
    ports = PORTS[leader:] + PORTS[:leader]
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        edge_port = free.getsockname()[1]

    with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
        file.write(configuration(edge_port, " ".join(f"127.0.0.1:{port}" for port in ports)))
        file.flush()
        with subprocess.Popen([sys.argv[1], "-c", file.name], stderr=subprocess.DEVNULL) as mosquitto:
            try:
                until(lambda: is_open(edge_port), "Mosquitto listens")
                check(edge_port, ports[-1])
            finally:
                mosquitto.terminate()
    print(f"mosquitto: 3 bridges have moved {ROUNDS} messages in each direction through a failover")


main()
