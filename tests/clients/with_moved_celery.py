"""Moves a Celery application under load by the guide, and kills `raftmq migrate` once. scripts/celery-migration runs it."""
import collections
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

from celery import Celery

BACKLOG = 6_000
MAX_TASKS = 30_000


def application(broker):
    created = Celery("with_moved_celery", broker=broker)
    created.conf.broker_transport_options = {"confirm_publish": True}
    return created


app = application(os.environ.get("BROKER"))


@app.task(name="run")
def run(number):
    with open(os.environ["RUNS"], "a") as runs:
        runs.write(f"{number} {os.environ['SIDE']}\n")


class Publisher(threading.Thread):
    """Sends up to 50 tasks a second. Every tenth has a countdown."""

    def __init__(self, broker):
        super().__init__(daemon=True)
        self.app, self.sent, self.ends = application(broker), 0, False

    def send(self):
        self.app.send_task("run", (self.sent,), countdown=20 if self.sent % 10 == 0 else None)
        self.sent += 1

    def run(self):
        while not self.ends and self.sent < MAX_TASKS:
            self.send()
            time.sleep(0.02)


def request(method, url):
    headers = {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"}
    try:
        with urllib.request.urlopen(urllib.request.Request(url, None, headers, method=method), timeout=10) as response:
            return response.read().decode() or "done"
    except OSError:
        return ""


def wait_until(what, condition, seconds=180):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"{what} did not happen within {seconds} s"
        time.sleep(0.02)


def runs():
    with open(os.environ["RUNS"]) as lines:
        return [line.split() for line in lines if line.endswith("\n")]


def move(program, guide, rabbit, vhost, start):
    host, amqp, management = rabbit.split(":")
    port = random.randrange(22_000, 22_900)
    with open(guide) as text:
        dev, dry_run, follow = list(dict.fromkeys(re.findall(r"^(?:\$ )?raftmq (.*)$", text.read(), re.MULTILINE)))[:3]

    def command(line, more):
        """A command of the guide, with the ports of this run."""
        print(f"$ raftmq {line}", flush=True)
        line = line.replace("16672", str(port + 40)).replace("6672", str(port + 20)).replace("127.0.0.1:5672", f"{host}:{amqp}")
        line += f" --mqtt-port {port + 60} --web-mqtt-port {port + 80}" if line.startswith("dev") else ""
        return start([program, *line.split(), *more], **({"stdout": subprocess.DEVNULL} if line.startswith("dev") else {}))

    def worker(broker, side):
        return start([sys.executable, "-m", "celery", "-q", "-A", "with_moved_celery", "worker",
                      "-c", "2", "-l", "ERROR", "-n", side],
                     env={**os.environ, "BROKER": broker, "SIDE": side, "C_FORCE_ROOT": "1", "PYTHONWARNINGS": "ignore"})

    def moved():
        queue = request("GET", f"http://127.0.0.1:{port}/v1/queues/celery?vhost={vhost}")
        return int(re.search(r'"published":(\d+)', queue)[1]) if queue else 0

    old, new = f"amqp://guest:guest@{host}:{amqp}/{vhost}", f"amqp://guest:guest@127.0.0.1:{port + 20}/{vhost}"
    ports = ["--from", f"http://{host}:{management}", "--to", f"http://127.0.0.1:{port + 40}"]
    ports += [] if vhost == "/" else ["--vhost", vhost]
    old_worker, publisher = worker(old, "old"), Publisher(old)
    publisher.start()
    wait_until("a task at RabbitMQ", runs)

    command(dev, ["--port", str(port), "--data", os.path.join(os.path.dirname(os.environ["RUNS"]), "data")])
    wait_until("the start of RaftMQ", lambda: request("GET", f"http://127.0.0.1:{port}/healthz/ready"))
    assert command(dry_run, ports).wait(120) in (0, 9), "the dry run has failed"

    # The worker pauses while a backlog builds up, so that the kill meets messages on their way.
    old_worker.send_signal(signal.SIGSTOP)
    burst = application(old)
    for number in range(BACKLOG):
        burst.send_task("run", (f"backlog{number}",))
    old_worker.send_signal(signal.SIGCONT)
    migrate = command(follow, ports)
    wait_until("the move of 300 tasks", lambda: moved() >= 300)
    migrate.kill()
    migrate.wait()
    print(f"killed migrate after {moved()} messages", flush=True)
    migrate = command(follow, ports)

    worker(new, "new")
    wait_until("a task at RaftMQ", lambda: any(side == "new" for _, side in runs()))
    old_worker.terminate()
    old_worker.wait(120)
    time.sleep(5)
    publisher.app = application(new)
    time.sleep(10)
    migrate.send_signal(signal.SIGINT)
    assert migrate.wait(120) == 0, "messages are left at RabbitMQ"

    publisher.ends = True
    assert publisher.is_alive(), "the publisher has failed"
    publisher.join()
    wanted = {str(number) for number in range(publisher.sent)} | {f"backlog{number}" for number in range(BACKLOG)}
    wait_until("the run of every task", lambda: time.sleep(1) or wanted <= {number for number, _ in runs()})
    sides = collections.Counter(side for _, side in runs())
    print(f"celery-migration: all {len(wanted)} tasks ran, {(publisher.sent + 9) // 10} of them with a countdown: "
          f"{sides['old']} runs at RabbitMQ, {sides['new']} at RaftMQ, {len(runs()) - len(wanted)} twice")


def main(program, guide, rabbit, vhost):
    processes = []

    def start(arguments, **options):
        processes.append(subprocess.Popen(arguments, cwd=os.path.dirname(os.path.abspath(__file__)), **options))
        return processes[-1]

    host, _, management = rabbit.split(":")
    own_host = f"http://{host}:{management}/api/vhosts/{vhost}"
    assert vhost == "/" or request("PUT", own_host), "guest cannot create a virtual host"
    with tempfile.TemporaryDirectory() as folder:
        os.environ["RUNS"] = os.path.join(folder, "runs")
        open(os.environ["RUNS"], "w").close()
        try:
            move(program, guide, rabbit, vhost, start)
        finally:
            for process in reversed(processes):
                process.send_signal(signal.SIGCONT)
                process.terminate()
                try:
                    process.wait(30)
                except subprocess.TimeoutExpired:
                    process.kill()
            if vhost != "/":
                request("DELETE", own_host)


if __name__ == "__main__":
    main(*sys.argv[1:])
