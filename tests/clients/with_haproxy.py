"""Publishes through the HAProxy of docs/operations/behind-a-proxy.md while nodes fail. No confirmed message may be lost."""
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

import pika
from pika.exceptions import AMQPError

RAFTMQ = [os.path.abspath(sys.argv[1])]
COUNT = 300
NODES = [1, 2, 3]
DEADLINE = time.monotonic() + 100


def free_ports(count):
    probes = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [probe.getsockname()[1] for probe in probes]
    for probe in probes:
        probe.close()
    return iter(ports)


def retry(work):
    while True:
        try:
            return work()
        except (AMQPError, OSError):
            assert time.monotonic() < DEADLINE, "the cluster does not respond"
            time.sleep(0.1)


def get(node, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{HTTP[node]}{path}", timeout=5) as response:
        return json.load(response)


def start_node(node):
    members = [{"node": each, "client": f"127.0.0.1:{HTTP[each]}", "peer": f"127.0.0.1:{PEER[each]}"} for each in NODES]
    with open(f"{node}.json", "w") as file:
        json.dump({"nodeId": node, "dataFolder": f"data{node}", "members": members, "amqpListen": f"127.0.0.1:{AMQP[node]}"}, file)
    variables = {"RAFTMQ_PROXY_PROTOCOL_AMQP_FROM": "127.0.0.2", "RAFTMQ_SECURITY_ANONYMOUS": "true"}
    return subprocess.Popen([*RAFTMQ, "serve", "--config", f"{node}.json"], env=os.environ | variables, stderr=subprocess.DEVNULL)


def start_haproxy(guide):
    ports = {5672: FRONT} | {25670 + node: AMQP[node] for node in NODES} | {28080 + node: HTTP[node] for node in NODES}
    example = re.search(r"```haproxy\n(.*?)```", guide, re.DOTALL)[1]
    with open("haproxy.cfg", "w") as file:
        file.write(re.sub(r"\b\d{4,5}\b", lambda port: str(ports[int(port[0])]), example))
    return subprocess.Popen(["haproxy", "-q", "-f", "haproxy.cfg"])


def connect():
    """Returns a channel, and the node behind it."""
    connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", FRONT))
    channel = connection.channel()
    channel.confirm_delivery()
    channel.queue_declare("balanced", durable=True)
    own_port = connection._impl._transport._sock.getsockname()[1]
    node = int(re.search(r"\d+", connection._impl.server_properties["node"])[0])
    seen = [(each["peer_host"], each["peer_port"]) for each in get(node, "/api/connections")]
    assert ("127.0.0.1", own_port) in seen, f"the node does not see the address of the client, but {seen}"
    return channel, node


def publish(numbers, fault):
    """Publishes the numbers. Before the first one, the node behind the connection gets the signal `fault`."""
    channel, node = retry(connect)
    nodes[node].send_signal(fault)
    for number in numbers:
        while True:
            try:
                channel.basic_publish("", "balanced", str(number).encode(), mandatory=True)
                break
            except AMQPError:
                channel, _ = retry(connect)
    return node


def check():
    for node in NODES:
        retry(lambda: get(node, "/healthz/ready"))
    frozen = publish(range(COUNT // 2), signal.SIGSTOP)
    nodes[frozen].send_signal(signal.SIGCONT)
    retry(lambda: get(frozen, "/healthz/ready"))
    publish(range(COUNT // 2, COUNT), signal.SIGKILL)
    channel, _ = retry(connect)
    received = set()
    while (body := channel.basic_get("balanced", auto_ack=True)[2]) is not None:
        received.add(int(body))
    assert received == set(range(COUNT)), f"lost: {set(range(COUNT)) - received}"
    print(f"haproxy: {COUNT} confirmed messages came, with one node frozen and one killed")


PORTS = free_ports(10)
FRONT = next(PORTS)
HTTP, PEER, AMQP = ({node: next(PORTS) for node in NODES} for _ in range(3))
logins = urllib.request.HTTPPasswordMgrWithPriorAuth()
logins.add_password(None, [f"http://127.0.0.1:{port}" for port in HTTP.values()], "guest", "guest", is_authenticated=True)
urllib.request.install_opener(urllib.request.build_opener(urllib.request.HTTPBasicAuthHandler(logins)))
signal.signal(signal.SIGTERM, lambda *_: sys.exit("haproxy: the time is over"))
with open("docs/operations/behind-a-proxy.md") as page, tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    nodes = {node: start_node(node) for node in NODES}
    processes = list(nodes.values())
    try:
        processes.append(start_haproxy(page.read()))
        check()
    finally:
        for process in processes:
            process.kill()
            process.wait()
