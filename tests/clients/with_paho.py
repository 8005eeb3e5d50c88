"""Paho publishes and receives with QoS 2 while each node is killed in turn. No message may be lost, doubled or reordered.

Each node also has a device with a will, which must arrive once. One pair of clients speaks MQTT 3.1.1, and one MQTT 5.
"""
import collections
import json
import os
import signal
import threading
import time
import urllib.request

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

PORTS = [int(port) for port in os.environ["TEST_MQTT_PORTS"].split()]
URLS = os.environ["RAFTMQ_URLS"].split()
WINDOW = 20
BETWEEN_KILLS = 300


def until(condition, what):
    deadline = time.monotonic() + 40
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.01)


def new_client(name, version, **options):
    # Paho 2 wants to know which callbacks the program has.
    first = [mqtt.CallbackAPIVersion.VERSION1] if hasattr(mqtt, "CallbackAPIVersion") else []
    return mqtt.Client(*first, client_id=name, protocol=version, **options)


class Device:
    """A client with a lasting session. It goes to the next node whenever its connection ends."""

    def __init__(self, name, version, node):
        self.client = new_client(name, version, **({} if version == mqtt.MQTTv5 else {"clean_session": False}))
        self.options, self.node, self.received, self.sessions = {}, node, [], []
        if version == mqtt.MQTTv5:
            lasting = Properties(PacketTypes.CONNECT)
            lasting.SessionExpiryInterval = 600
            self.options = {"clean_start": False, "properties": lasting}
        self.client.on_message = lambda client, data, message: self.received.append(message.payload.decode())
        self.client.on_connect = self.on_connect
        threading.Thread(target=self.run, daemon=True).start()
        until(lambda: self.sessions, f"{name} connects")

    def on_connect(self, client, data, flags, code, properties=None):
        if code == 0:
            self.sessions.append(flags["session present"])

    def run(self):
        while True:
            try:
                self.client.connect("127.0.0.1", PORTS[self.node], **self.options)
                while self.client.loop(0.01) == mqtt.MQTT_ERR_SUCCESS:
                    self.on_turn()
            except OSError:
                pass
            self.node = (self.node + 1) % len(PORTS)
            time.sleep(0.05)

    def on_turn(self):
        pass

    def subscribe(self, topic):
        granted = []
        self.client.on_subscribe = lambda *arguments: granted.append(True)
        self.client.subscribe(topic, qos=2)
        until(lambda: granted, f"the subscription to {topic}")


class Counter(Device):
    """Publishes 0, 1, 2 and so on. Paho resends what is not complete."""

    def __init__(self, name, version, node):
        self.name, self.sent, self.done, self.is_on = name, 0, 0, False
        super().__init__(name, version, node)
        self.client.on_publish = self.on_publish

    def on_publish(self, *arguments):
        self.done += 1

    def on_turn(self):
        while self.is_on and self.client.is_connected() and self.sent - self.done < WINDOW:
            self.client.publish(f"paho/{self.name}", str(self.sent), qos=2)
            self.sent += 1


def get(node, path):
    try:
        with urllib.request.urlopen(URLS[node] + path, timeout=2) as response:
            return response.read() or b"{}"
    except OSError:
        return None


def connect_doomed(node):
    """Returns a device that stays with one node. It has a clean session, and never connects again."""
    client = new_client(f"paho-doomed-{node}", mqtt.MQTTv311)
    client.will_set("paho/wills", str(node), qos=2)
    client.connect("127.0.0.1", PORTS[node])
    until(lambda: client.loop(0.01) == mqtt.MQTT_ERR_SUCCESS and client.is_connected(), "a device with a will connects")
    return client


def wait_for_progress():
    before = [len(reader.received) for reader, _ in pairs]
    until(lambda: all(len(reader.received) >= count + BETWEEN_KILLS for (reader, _), count in zip(pairs, before)), "progress")


until(lambda: all(get(node, "/healthz/ready") for node in range(len(PORTS))), "all nodes are ready")
watcher = Device("paho-watcher", mqtt.MQTTv311, 2)
watcher.subscribe("paho/wills")
pairs = []
for version in mqtt.MQTTv311, mqtt.MQTTv5:
    reader, counter = Device(f"paho-reader-{int(version)}", version, 0), Counter(f"counter-{int(version)}", version, len(pairs))
    reader.subscribe(f"paho/{counter.name}")
    counter.is_on = True
    pairs.append((reader, counter))

for node in range(len(PORTS)):
    doomed = connect_doomed(node)
    wait_for_progress()
    os.kill(json.loads(get(node, "/v1/node"))["pid"], signal.SIGKILL)
    until(lambda: str(node) in watcher.received, f"the will of the device at node {node + 1}")
    wait_for_progress()
    until(lambda: get(node, "/healthz/ready"), f"node {node + 1} is back")

for _, counter in pairs:
    counter.is_on = False
for reader, counter in pairs:
    until(lambda: counter.done >= counter.sent and len(reader.received) >= counter.sent, "the last messages")
    doubled = [number for number, count in collections.Counter(reader.received).items() if count > 1]
    assert reader.received == [str(number) for number in range(counter.sent)], f"{counter.name}: doubled {doubled}, or reordered"
    for device in reader, counter:
        assert len(device.sessions) > 1 and all(device.sessions[1:]), f"a session was not resumed: {device.sessions}"
assert watcher.received == ["0", "1", "2"], f"the wills were {watcher.received}"
sent = sum(counter.sent for _, counter in pairs)
print(f"paho: {sent} messages with QoS 2 and 3 wills arrived once and in order, through 3 kills")
