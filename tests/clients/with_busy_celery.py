"""Two Celery workers read four queues. A worker with a long task takes no other task, and countdown tasks block no worker."""
import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time
import uuid

from celery import Celery
from celery.signals import task_received, worker_ready
from kombu import Exchange, Queue

PORT = os.environ["TEST_AMQP_PORTS"].split()[0]
RUN = os.environ.setdefault("BUSY_RUN", uuid.uuid4().hex[:6])
QUEUES = [f"busy-{RUN}-{number}" for number in range(4)]

# The settings that Celery recommends for long tasks: a worker asks for one task at a time.
app = Celery("with_busy_celery", broker=f"amqp://guest:guest@127.0.0.1:{PORT}//")
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=1, broker_transport_options={"confirm_publish": True})

# If Celery 5.5 or later detects quorum queues, it does without a global prefetch, because RabbitMQ would refuse that.
TYPE = os.environ.get("QUEUE_TYPE", "classic")
app.conf.worker_detect_quorum_queues = False
app.conf.task_queues = [Queue(name, Exchange(name), name, queue_arguments={"x-queue-type": TYPE}) for name in QUEUES]


def mark(event):
    with open(os.environ["MARKS"], "a") as marks:
        print(event, os.environ.get("WORKER", "client"), file=marks)


def workers_of(event):
    with open(os.environ["MARKS"]) as marks:
        return [words[1] for words in map(str.split, marks) if len(words) == 2 and words[0] == event]


def wait_for(events, seconds=20):
    end = time.monotonic() + seconds
    while missing := [event for event in events if not workers_of(event)]:
        assert time.monotonic() < end, f"{len(missing)} of {len(events)} did not happen within {seconds} s: {missing}"
        time.sleep(0.05)


@app.task(name="short")
def short(name, due=0):
    mark(name if time.time() >= due else f"{name}-too-early")


@app.task(name="long")
def long(name):
    mark(f"{name}-begins")
    wait_for([f"{name}-may-end"], seconds=120)
    mark(name)


@task_received.connect
def on_received(request, **_):
    mark(f"{request.args[0]}-received")


@worker_ready.connect
def on_ready(**_):
    mark(f"{os.environ['WORKER']}-ready")


@contextlib.contextmanager
def worker(name, log):
    command = [sys.executable, "-m", "celery", "-A", "with_busy_celery", "worker", "-c", "1", "-Q", ",".join(QUEUES),
               "-n", f"{name}-{RUN}", "-l", "ERROR", "--without-mingle", "--without-gossip"]
    process = subprocess.Popen(command, cwd=os.path.dirname(os.path.abspath(__file__)), env={**os.environ, "WORKER": name},
                               stdout=log, stderr=log, start_new_session=True)
    try:
        wait_for([f"{name}-ready"], seconds=60)
        yield
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def send_short(kind, count, countdown=None):
    """Spreads the tasks over the queues, and returns their names."""
    names = [f"{kind}{number}" for number in range(count)]
    for number, name in enumerate(names):
        short.apply_async((name, time.time() + (countdown or 0)), queue=QUEUES[number % len(QUEUES)], countdown=countdown)
    return names


def expect_once(names, at):
    wait_for(names)
    assert all(workers_of(name) == [at] for name in names), {name: workers_of(name) for name in names}


def check_the_idle_worker_gets_all_tasks():
    expect_once(send_short("now", 8), at="idle")
    expect_once(send_short("soon", 8, countdown=1), at="idle")


def check_countdowns_block_no_worker():
    """A worker raises its prefetch for each countdown task that it holds. The busy worker has no room, so it gets none."""
    received = [f"{name}-received" for name in send_short("tomorrow", 12, countdown=86_400)]
    expect_once(received, at="idle")
    expect_once(send_short("behind", 8), at="idle")


def main(log):
    with worker("busy", log):
        long.apply_async(("long",), queue=QUEUES[0])
        wait_for(["long-begins"])
        with worker("idle", log):
            check_the_idle_worker_gets_all_tasks()
            check_countdowns_block_no_worker()

        # The busy worker inherits the countdown tasks of the killed worker, and must still have room for new tasks.
        last = send_short("last", 4)
        mark("long-may-end")
        expect_once(["long", *last], at="busy")
    print(f"busy_celery: the idle worker ran all tasks of four {TYPE} queues while the other was busy, also behind countdowns")


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile() as events, tempfile.TemporaryFile("w+") as output:
        os.environ["MARKS"] = events.name
        try:
            main(output)
        except BaseException:
            output.seek(0)
            print(output.read(), file=sys.stderr)
            raise
        finally:
            with app.connection() as connection:
                for queue in QUEUES:
                    connection.default_channel.queue_delete(queue)
