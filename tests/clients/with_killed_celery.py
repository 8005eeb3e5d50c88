"""Kills a Celery worker twelve times while it holds a countdown task. Every task must still run."""
import os
import subprocess
import sys
import tempfile
import time

from celery import Celery
from celery.signals import task_received

KILLS = 12
PORT = os.environ["TEST_AMQP_PORTS"].split()[0]

# Celery's defaults: no confirms, a classic queue.
app = Celery("with_killed_celery", broker=f"amqp://guest:guest@127.0.0.1:{PORT}//")
app.conf.task_default_queue = "killed"


def mark(name):
    open(os.path.join(os.environ["MARKS"], name), "w").close()


@app.task(acks_late=True)
def run(name):
    mark(name)


@task_received.connect
def on_received(request, **_):
    mark(f"{request.args[0]}-received-by-{os.getpid()}")


def wait_for(name, seconds=60):
    end = time.monotonic() + seconds
    while not os.path.exists(os.path.join(os.environ["MARKS"], name)):
        assert time.monotonic() < end, f"{name} did not happen within {seconds} s"
        time.sleep(0.05)


def main(log):
    command = [sys.executable, "-m", "celery", "-A", "with_killed_celery", "worker", "-P", "threads", "-c", "2", "-l", "ERROR",
               "--without-mingle", "--without-gossip"]
    run.apply_async(("tomorrow",), countdown=86_400)
    for life in range(KILLS + 1):
        worker = subprocess.Popen(command, cwd=os.path.dirname(os.path.abspath(__file__)), stdout=log, stderr=log)
        try:
            # The next worker gets this task, too, if this one is killed first.
            run.apply_async((f"soon{life}",), countdown=3)
            run.delay(f"now{life}")
            wait_for(f"tomorrow-received-by-{worker.pid}")
            wait_for(f"now{life}")
            for earlier in range(KILLS + 1) if life == KILLS else []:
                wait_for(f"soon{earlier}")
        finally:
            worker.kill()
            worker.wait()
    print(f"killed_celery: all {2 * (KILLS + 1)} tasks ran, and each worker got the countdown task, after {KILLS} kills")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as marks, tempfile.TemporaryFile("w+") as output:
        os.environ["MARKS"] = marks
        try:
            main(output)
        except BaseException:
            output.seek(0)
            print(output.read(), file=sys.stderr)
            raise
