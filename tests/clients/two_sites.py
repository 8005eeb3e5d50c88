"""Follows docs/operations/disaster-recovery.md under load. scripts/two-sites runs it in new namespaces.

This process and the clients are in the first site, 10.0.0.x. The second site, 10.1.0.x, is another network namespace.
"""
import datetime
import fcntl
import glob
import itertools
import json
import os
import re
import shutil
import ssl
import statistics
import subprocess
import sys
import threading
import time
import urllib.request

import pika

CUT_SECONDS = int(sys.argv[1])
FIRST = ["10.0.0.11", "10.0.0.12", "10.0.0.13"]
SECOND = ["10.1.0.14", "10.1.0.15", "10.1.0.16"]
STANDBY = SECOND[0]
CA = "secrets/authority/ca.crt"

# The lag is measured once per tick, and a tick may be late.
LAG_PRECISION = 0.1

nodes = {}
second_site = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])


def require(condition, what):
    if not condition:
        print(f"FAILED: {what}")
        os._exit(1)


def until(condition, what, seconds=120):
    began = time.time()
    while not condition():
        require(time.time() - began < seconds, f"not within {seconds} s: {what}")
        time.sleep(0.1)
    return time.time() - began


def at(host, command):
    """The command line that runs a shell command in the site of a host."""
    enter = ["nsenter", f"--net=/proc/{second_site.pid}/ns/net"] if host in SECOND else []
    return [*enter, "sh", "-c", command]


def run(command, host=FIRST[0], fails=False):
    """Runs a command of the guide as the administrator, and prints it with its output."""
    login = "[ ! -f secrets/admin.env ] || . secrets/admin.env; "
    done = subprocess.run(at(host, login + command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
    print(f"$ {command}\n{done.stdout}", end="")
    require((done.returncode != 0) == fails, f"exit code {done.returncode}")
    return done.stdout


def connect_sites():
    own = os.readlink("/proc/self/ns/net")
    until(lambda: os.readlink(f"/proc/{second_site.pid}/ns/net") != own, "the second namespace")
    for hosts in (FIRST, SECOND):
        addresses = "".join(f"ip address add {host}/8 dev wan; " for host in hosts)
        subprocess.run(at(hosts[0], f"set -e; ip link set lo up; ip tuntap add wan mode tap; {addresses}"
                                    "ip link set wan txqueuelen 10000 up"), check=True)
    subprocess.Popen(f"exec dpipe vde_plug tap://wan = wirefilter -d 50 = nsenter --net=/proc/{second_site.pid}/ns/net "
                     "vde_plug tap://wan", shell=True, stderr=subprocess.DEVNULL)

    # A burst can fill the pipes of both directions, and then the three programs wait for each other forever.
    time.sleep(3)
    wire = next(path for path in glob.glob("/proc/[0-9]*") if open(f"{path}/comm").read() == "wirefilter\n")
    for path in glob.glob(f"{wire}/fd/*"):
        if os.readlink(path).startswith("pipe"):
            pipe = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 1024 * 1024)
            os.close(pipe)


def cut_link():
    """Drops all packets at the entrance of each site, also those that are on their way."""
    rule = "nft 'table inet cut { chain entrance { type filter hook input priority 0; iif wan drop; }; }'"
    for host in (STANDBY, FIRST[0]):
        subprocess.run(at(host, rule), check=True)


def repair_link():
    for host in (STANDBY, FIRST[0]):
        subprocess.run(at(host, "nft delete table inet cut"), check=True)


def start(host, empty=False):
    if empty:
        shutil.rmtree(f"data/{host}", ignore_errors=True)
    variables = {"RAFTMQ_DATA_FOLDER": os.path.abspath(f"data/{host}"), "RAFTMQ_AMQP_LISTEN": f"{host}:5671"}

    # All nodes share one machine. With the default of 200 ms, a lack of processor time would cause elections.
    variables["RAFTMQ_TIMEOUTS_ELECTION_MS"] = "1000"
    serve = f"exec raftmq serve --config secrets/{host}/node.json --tls-folder secrets/{host} >>{host}.log 2>&1"
    nodes[host] = subprocess.Popen(at(host, serve), env=os.environ | variables)


def stop(host):
    node = nodes.pop(host)
    node.terminate()
    require(node.wait(30) == 0, f"{host} stops cleanly")


def get(host, path):
    trust = ssl.create_default_context(cafile=CA)
    trust.load_cert_chain("secrets/clients/admin/tls.crt", "secrets/clients/admin/tls.key")
    try:
        with urllib.request.urlopen(f"https://{host}:8080{path}", context=trust, timeout=30) as response:
            return json.load(response)
    except OSError:
        return None


def leader_report():
    reports = [get(host, "/v1/cluster") for host in FIRST]
    return next(report for report in reports if report and report["leader"] == report["node"])


def lag():
    """The lag that the leader reports, and the time before which every confirmed message must be on the standby."""
    asked = time.time()
    seconds = next(member["lagMs"] for member in leader_report()["members"] if member["standby"]) / 1000
    return seconds, asked - seconds - LAG_PRECISION


class Client:
    """What an application has seen: the time of each confirm, the deliveries, and the failed publishes."""

    def __init__(self, name, work):
        self.name, self.confirmed, self.received, self.lost, self.failures = name, {}, set(), set(), 0
        threading.Thread(target=work, args=[self], daemon=True).start()

    def until_progress(self):
        count = len(self.confirmed)
        until(lambda: len(self.confirmed) > count + 10, f"confirms for {self.name}")

    def missing(self, before):
        return {number: when for number, when in self.confirmed.copy().items()
                if when < before and number not in self.received and number not in self.lost}


def connect():
    trust = ssl.create_default_context(cafile=CA)
    login = pika.PlainCredentials("shop", password)
    return pika.BlockingConnection([
        pika.ConnectionParameters(host, 5671, credentials=login, ssl_options=pika.SSLOptions(trust, host), socket_timeout=2)
        for host in FIRST + SECOND])


def publish_with_pika(client):
    """Publishes up to 100 messages of 1 KB a second. Nobody consumes them until `drain`, so every loss shows."""
    numbers = itertools.count()
    while True:
        try:
            channel = connect().channel()
            channel.confirm_delivery()
            channel.queue_declare("orders", durable=True)
            for number in numbers:
                began = time.time()
                channel.basic_publish("", "orders", f"{number:<1000}", pika.BasicProperties(delivery_mode=2), mandatory=True)
                client.confirmed[number] = time.time()
                latencies.append(time.time() - began)
                time.sleep(max(0, began + 0.01 - time.time()))
        except (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException, OSError):
            client.failures += 1
            time.sleep(0.5)


def follow_masstransit(client):
    service = subprocess.Popen(["masstransit/two_sites", password, *FIRST, *SECOND], stdout=subprocess.PIPE, text=True,
                               env=os.environ | {"SSL_CERT_FILE": CA})
    for line in service.stdout:
        event, number = line.split()
        if event == "confirmed":
            client.confirmed[int(number)] = time.time()
        elif event == "received":
            client.received.add(int(number))
        else:
            client.failures += 1


def drain():
    """Receives all messages that were confirmed until now and still exist. Returns this time."""
    now = time.time()
    last = max(orders.confirmed.copy())
    with connect() as connection:
        channel = connection.channel()
        channel.basic_qos(prefetch_count=5000)
        for delivery, _, body in channel.consume("orders", inactivity_timeout=30):
            require(delivery is not None, "the queue delivers its newest message")
            orders.received.add(int(body))
            if delivery.delivery_tag % 500 == 0 or int(body) > last:
                channel.basic_ack(delivery.delivery_tag, multiple=True)
            if int(body) > last:
                break

    # MassTransit's consumer may reconnect long after its publisher. The deliveries of a lost node come again after ten seconds.
    newest = max(invoices.confirmed.copy())
    until(lambda: max(invoices.received.copy()) > newest, "MassTransit consumes")
    time.sleep(15)
    return now


def measure_confirms(title, seconds, each_half_second=lambda: None):
    latencies.clear()
    end = time.time() + seconds
    while time.time() < end:
        each_half_second()
        time.sleep(0.5)
    times = sorted(latencies)
    print(f"== {title}: {len(times)} confirms, median {statistics.median(times) * 1000:.1f} ms, "
          f"99th percentile {times[len(times) * 99 // 100] * 1000:.1f} ms, longest {times[-1] * 1000:.0f} ms")
    return statistics.median(times)


def add(host, role, site):
    """Adds a node with an empty folder. Returns its id."""
    advice = run(f"raftmq secure node {host} --role {role}")
    command, node = re.search(r"(raftmq cluster add (\d+) --client \S+ --peer \S+( --standby)?)", advice).group(1, 2)
    start(host, empty=True)
    run(command, site)
    return node


def recover(folder, target, options=""):
    """Returns the time of the last entry."""
    output = run(f"raftmq recover {folder} --data {target}{options} --confirm {cluster_id[:8]}", STANDBY)
    written = re.search(r"written at (.*) UTC", output).group(1)
    return datetime.datetime.fromisoformat(written + "+00:00").timestamp()


def add_standby():
    print("\n# Add a standby")
    measure_confirms("warming up", 15)
    before = measure_confirms("without a standby", 20)
    add(STANDBY, "standby", FIRST[0])
    lags = []
    after = measure_confirms("with a standby", 30, lambda: lags.append(lag()[0]))
    print(f"== lag: median {statistics.median(lags):.1f} s, highest {max(lags):.1f} s")
    require(after < before + 0.05, "confirms do not wait for the round trip")
    require(statistics.median(lags) > 0, "the link has a delay")
    run("raftmq cluster status")
    run(f"raftmq queue list --url https://{STANDBY}:8080", fails=True)
    require(get(STANDBY, "/healthz/standby") and not get(STANDBY, "/healthz/ready"), "the probes of a standby")


def drill():
    print("\n# A drill")
    _, safe = lag()
    stop(STANDBY)
    recover(f"data/{STANDBY}", "drill", " --client 127.0.0.1:9080 --peer 127.0.0.1:9001")
    start(STANDBY)
    with open("drill.json", "w") as file:
        json.dump({"nodeId": 4, "dataFolder": "drill",
                   "members": [{"node": 4, "client": "127.0.0.1:9080", "peer": "127.0.0.1:9001"}]}, file)
    with open("drill.log", "w") as log:
        serve = f"exec raftmq serve --config drill.json --tls-folder secrets/{STANDBY}"
        copy = subprocess.Popen(at(STANDBY, serve), stdout=log, stderr=log)
    until(lambda: "Server startup complete" in open("drill.log").read(), "the copy is ready")
    listed = run("raftmq queue list --url https://127.0.0.1:9080", STANDBY)
    count = int(re.search(r"^orders\D+([\d,]+)", listed, re.MULTILINE).group(1).replace(",", ""))
    require(count >= len(orders.missing(safe)), "the copy has all messages that are older than the lag")
    copy.terminate()
    copy.wait(30)
    until(lambda: lag()[0] < 1, "the standby catches up")


def cut_for_long():
    print(f"\n# The link is cut for {CUT_SECONDS} s")
    term, failures, overviews = leader_report()["term"], [client.failures for client in clients], []

    def read_overview():
        began = time.time()
        require(get(FIRST[0], "/v1/overview"), "the overview")
        overviews.append(time.time() - began)

    began = time.time()
    cut_link()
    measure_confirms("without the link", CUT_SECONDS, read_overview)
    print(f"== overview: median {statistics.median(overviews) * 1000:.0f} ms, longest {max(overviews) * 1000:.0f} ms")
    require(statistics.median(overviews) < 0.75, "the overview does not wait for the standby")
    require(CUT_SECONDS - 1 < lag()[0] < (time.time() - began) * 1.04 + 2, "the lag is the time without the link")
    run("raftmq cluster status")
    repair_link()
    print(f"== the standby has caught up after {until(lambda: lag()[0] < 1, 'the standby catches up', 300):.1f} s")
    require([client.failures for client in clients] == failures, "no publish fails")
    require(leader_report()["term"] == term, "there is no election")


def lose_first_site(seconds_without_link):
    print(f"\n# The first site is lost, {seconds_without_link} s after its link")
    if seconds_without_link:
        cut_link()
        time.sleep(seconds_without_link)
    reported, safe = lag()
    if not seconds_without_link:
        cut_link()
    for host in FIRST:
        nodes.pop(host).kill()
    lost_at = time.time()
    time.sleep(8)
    run(f"raftmq cluster status --url https://{STANDBY}:8080", STANDBY)

    began = time.time()
    stop(STANDBY)
    repair_link()
    shutil.rmtree("old", ignore_errors=True)
    os.rename(f"data/{STANDBY}", "old")
    last_entry = recover("old", f"data/{STANDBY}")
    for host in FIRST:
        run(f"raftmq secure remove {host}")
    start(STANDBY)
    until(lambda: get(STANDBY, "/healthz/ready"), "the recovered node is ready")
    print(f"== ready {time.time() - began:.1f} s after the stop of the standby")
    run("raftmq cluster status", STANDBY)
    for client in clients:
        client.until_progress()

    drained = drain()
    print(f"== reported lag {reported:.1f} s; the last entry was written {lost_at - last_entry:.2f} s before the loss")
    for client in clients:
        missing = client.missing(drained)
        oldest = min(missing.values(), default=lost_at)
        print(f"== {client.name}: {len(missing)} of {len(client.confirmed)} confirmed messages are missing, "
              f"the oldest confirmed {lost_at - oldest:.2f} s before the loss")
        require(max(missing.values(), default=0) < began, "nothing is missing that the new cluster has confirmed")
        require(oldest >= safe, "each missing message is within the reported lag")
        require(oldest >= last_entry - LAG_PRECISION, "each missing message is newer than the last entry")
        client.lost |= missing.keys()
    require(not seconds_without_link or len(orders.lost) > seconds_without_link, "the check notices lost messages")


def move_back():
    print("\n# Three voters in the second site")
    old = ["4", *[add(host, "voter", STANDBY) for host in SECOND[1:]]]
    print("\n# The way back, which is a planned move")
    new = [add(host, "standby", STANDBY) for host in FIRST]
    run("raftmq cluster status", STANDBY)
    began = time.time()
    for standby, voter in zip(new, old):
        run(f"raftmq cluster promote {standby} --replaces {voter}", STANDBY)
    print(f"== the move took {time.time() - began:.1f} s")
    for host in FIRST:
        run(f"raftmq secure node {host} --role voter")
    for host in SECOND:
        run(f"raftmq secure remove {host}")
        stop(host)
    for client in clients:
        client.until_progress()

    drained = drain()
    for client in clients:
        times = sorted(when for when in client.confirmed.copy().values() if when > began - 1)
        pause = max(later - earlier for earlier, later in zip(times, times[1:]))
        print(f"== {client.name}: {len(client.missing(drained))} messages are missing; "
              f"longest time without a confirm {pause:.1f} s")
        require(not client.missing(drained), "a planned move loses nothing")
    add(STANDBY, "standby", FIRST[0])


connect_sites()
run(f"raftmq secure init {' '.join(FIRST)} --password-file admin.password >/dev/null")
for first in FIRST:
    start(first)
until(lambda: all(get(host, "/healthz/ready") for host in FIRST), "the cluster forms")
run("raftmq user add shop --configure '.*' --write '.*' --read '.*' >shop.password")
password = open("shop.password").read().strip()
latencies = []
orders = Client("pika", publish_with_pika)
invoices = Client("MassTransit", follow_masstransit)
clients = [orders, invoices]
for each in clients:
    each.until_progress()

cluster_id = leader_report()["cluster"]
add_standby()
drill()
cut_for_long()
lose_first_site(seconds_without_link=0)
move_back()
cluster_id = leader_report()["cluster"]
lose_first_site(seconds_without_link=5)
print("\nThe trial has passed.")
os._exit(0)
