"""Runs tasks with Celery while the leader is killed: retries, a later start, a chord, and groups."""
import json
import os
import subprocess
import sys
import tempfile
import threading
import time

from celery import Celery, chord

PORTS = os.environ["TEST_AMQP_PORTS"].split()

app = Celery(
    "with_celery",
    broker=";".join(f"amqp://guest:guest@127.0.0.1:{port}//" for port in PORTS),
    backend=os.environ["REDIS_URL"],
)
app.conf.update(
    task_acks_late=True,
    task_publish_retry_policy={"max_retries": 50, "interval_start": 0.1, "interval_step": 0, "interval_max": 0.1},
    broker_transport_options={"confirm_publish": True},
    broker_connection_max_retries=None,
)


@app.task
def double(number):
    return 2 * number


@app.task
def total(numbers):
    return sum(numbers)


@app.task(bind=True, max_retries=5)
def succeeds_later(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.2)
    return self.request.retries


handled = []
odd_group_is_done = threading.Event()


@app.task
def handle(number):
    """Task 0 is slow: it ends only after the whole other group."""
    assert number > 0 or odd_group_is_done.wait(20)
    handled.append(number)
    if number == 7:
        odd_group_is_done.set()
    return handled.index(number)


def check_groups():
    url = os.environ["RAFTMQ_URLS"].split()[0] + "/v1/policies/ordered"
    policy = '{"pattern": "^celery$", "settings": {"maxPerGroup": 1}}'
    # The previous client may have just killed this node.
    retries = ["--retry", "20", "--retry-delay", "1", "--retry-all-errors"]
    subprocess.run(["curl", "--silent", "--fail", *retries, "-X", "PUT", "--json", policy, url], check=True, capture_output=True)
    tasks = [handle.apply_async((number,), headers={"x-group-id": f"customer-{number % 2}"}) for number in range(8)]
    places = [task.get(timeout=40) for task in tasks]
    assert places == [4, 0, 5, 1, 6, 2, 7, 3], places


def check_countdowns_above_the_prefetch():
    """The worker has a prefetch of 16, and raises it for each countdown task that it holds."""
    for number in range(40):
        double.apply_async((number,), countdown=3600, ignore_result=True)
    assert double.delay(21).get(timeout=20) == 42


def check_no_warning():
    """The worker sends events that nobody reads, and late replies to its control commands. That must not look like a loss."""
    urls = [url + "/v1/overview" for url in os.environ["RAFTMQ_URLS"].split()]
    replies = (subprocess.run(["curl", "--silent", "--fail", url], capture_output=True) for url in urls)
    overview = json.loads(next(reply.stdout for reply in replies if reply.returncode == 0))
    warnings = [problem["text"] for problem in overview["problems"] if "celery" in problem["text"]]
    assert not warnings, warnings


def main():
    check_groups()
    before = [double.delay(number) for number in range(50)]
    subprocess.run([os.path.join(os.path.dirname(os.path.abspath(__file__)), "kill-leader")], check=True)
    after = [double.delay(number) for number in range(50)]
    assert [task.get(timeout=40) for task in before + after] == [2 * number for number in range(50)] * 2

    assert succeeds_later.delay().get(timeout=20) == 2
    begun = time.monotonic()
    assert double.apply_async((21,), countdown=1).get(timeout=20) == 42
    assert time.monotonic() - begun >= 1, "the task began too early"
    assert chord(double.s(number) for number in range(10))(total.s()).get(timeout=20) == 90
    check_countdowns_above_the_prefetch()
    check_no_warning()
    print("celery: all tasks are done")


if __name__ == "__main__":
    folder = os.path.dirname(os.path.abspath(__file__))
    command = [sys.executable, "-m", "celery", "-A", "with_celery", "worker", "-P", "threads", "-c", "4", "-E", "-l", "ERROR"]
    log = tempfile.TemporaryFile("w+")
    worker = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)
    try:
        main()
    except BaseException:
        log.seek(0)
        print(log.read(), file=sys.stderr)
        raise
    finally:
        worker.terminate()
        try:
            worker.wait(timeout=5)
        except subprocess.TimeoutExpired:
            worker.kill()
