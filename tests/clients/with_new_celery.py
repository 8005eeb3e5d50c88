"""Runs tasks with Celery 5.6 while the leader is killed. With quorum queues, Celery lets the broker delay the tasks."""
import os
import signal
import subprocess
import sys
import tempfile
import time

from celery import Celery

COUNT = 1000
DELAY_SECONDS = 3
HERE = os.path.dirname(os.path.abspath(__file__))
KIND = os.environ["QUEUE_TYPE"]
PORTS = os.environ["TEST_AMQP_PORTS"].split()

app = Celery("with_new_celery", broker=";".join(f"amqp://guest:guest@127.0.0.1:{port}//" for port in PORTS))
app.conf.update(
    task_default_queue=f"celery-{KIND}",
    task_default_queue_type=KIND,
    # Native delayed delivery does not work with a direct exchange.
    task_default_exchange_type="topic",
    task_acks_late=True,
    task_publish_retry_policy={"max_retries": 200, "interval_start": 0.1, "interval_step": 0, "interval_max": 0.1},
    broker_transport_options={"confirm_publish": True},
)


@app.task(bind=True, max_retries=2)
def work(self, number, due):
    """Of ten tasks, one always fails, and one fails once."""
    if number % 10 == 0 and self.request.retries == 2:
        outcome = "failed"
    elif number % 10 == 0 or number % 10 == 1 and self.request.retries == 0:
        raise self.retry(countdown=1)
    elif time.time() < due:
        outcome = "early"
    else:
        outcome = "done"
    open(os.path.join(os.environ["MARKS"], f"{number}-{outcome}"), "w").close()


def wait_until(condition, problem):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, problem()
        time.sleep(0.1)


def main(marks):
    wait_until(app.control.ping, lambda: "the worker does not reply")
    for number in range(COUNT):
        if number == COUNT // 2:
            subprocess.run([os.path.join(HERE, "kill-leader")], check=True)
        delay = DELAY_SECONDS if number % 10 == 2 else None
        # Native delayed delivery rounds down to whole seconds.
        work.apply_async((number, time.time() + delay - 1 if delay else 0), countdown=delay)
    expected = {f"{number}-{'done' if number % 10 else 'failed'}" for number in range(COUNT)}
    wait_until(lambda: set(os.listdir(marks)) == expected, lambda: f"missing or wrong: {expected ^ set(os.listdir(marks))}")
    wait_until(lambda: app.control.inspect().active_queues(), lambda: "the worker does not reply after the kill")
    if KIND == "quorum":
        with app.connection() as connection:
            connection.channel().queue_declare("celery_delayed_27", passive=True)
    print(f"new_celery: all {COUNT} tasks ran with {KIND} queues, and the worker replies to inspect")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as log:
        command = [sys.executable, "-m", "celery", "-A", "with_new_celery", "worker", "-c", "2", "-l", "WARNING"]
        worker = subprocess.Popen(
            command, cwd=HERE, env={**os.environ, "MARKS": folder}, stdout=log, stderr=log, start_new_session=True)
        try:
            main(folder)
        except BaseException:
            log.seek(0)
            print(log.read(), file=sys.stderr)
            raise
        finally:
            os.killpg(worker.pid, signal.SIGKILL)
