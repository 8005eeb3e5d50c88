"""A light load from pika, which knows what was confirmed and what has arrived."""
import itertools
import threading
import time
import uuid

import pika

PAUSE_SECONDS = 0.02
MAX_GAP_SECONDS = 20


def connect(parameters):
    channel = pika.BlockingConnection(parameters).channel()
    channel.confirm_delivery()
    return channel


class Load:
    """Publishes to two queues. The messages of `worked` are consumed at once, and those of `kept` only by `check`."""

    def __init__(self, parameters):
        self.parameters = parameters
        self.confirmed, self.received, self.times = [], set(), []
        self.reconnects = 0
        self._bodies = (f"{prefix}-{number}".encode() for prefix in [uuid.uuid4()] for number in itertools.count())
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._repeat, args=[work], daemon=True) for work in [self._publish, self._work]]
        channel = connect(parameters)
        for queue in ["worked", "kept"]:
            channel.queue_declare(queue, durable=True)
        channel.connection.close()
        self.times.append(time.monotonic())
        for thread in self._threads:
            thread.start()

    def stop(self):
        """Ends the load after a few more confirms, which show that the cluster works."""
        enough, deadline = len(self.confirmed) + 50, time.monotonic() + MAX_GAP_SECONDS
        while len(self.confirmed) < enough:
            assert time.monotonic() < deadline, "the cluster confirms nothing"
            time.sleep(0.1)
        self._stop.set()
        for thread in self._threads:
            thread.join(60)

    def check(self, parameters=None):
        """Empties the queues, and requires that every confirmed message has arrived. Returns a summary."""
        channel = connect(parameters or self.parameters)
        deadline = time.monotonic() + 60
        while missing := set(self.confirmed) - self.received:
            assert time.monotonic() < deadline, f"LOST: {len(missing)} confirmed messages, such as {min(missing)}"
            for queue in ["worked", "kept"]:
                for method, _, body in channel.consume(queue, inactivity_timeout=0.5):
                    if method is None:
                        break
                    self._receive(channel, method, None, body)
                channel.cancel()
        channel.connection.close()
        gap = max(later - earlier for earlier, later in itertools.pairwise(self.times))
        assert gap < MAX_GAP_SECONDS, f"no confirm for {gap:.1f} s"
        return f"{len(self.confirmed)} confirmed, 0 lost, {self.reconnects} reconnects, longest pause {gap:.1f} s"

    def _repeat(self, work):
        while not self._stop.is_set():
            try:
                channel = connect(self.parameters)
                work(channel)
                channel.connection.close()
            except (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException, OSError):
                self.reconnects += 1
                time.sleep(0.2)

    def _publish(self, channel):
        for queue in itertools.cycle(["worked", "kept"]):
            if self._stop.wait(PAUSE_SECONDS):
                return
            body = next(self._bodies)
            channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
            self.confirmed.append(body)
            self.times.append(time.monotonic())

    def _work(self, channel):
        channel.basic_consume("worked", self._receive)
        while not self._stop.is_set():
            channel.connection.process_data_events(0.5)

    def _receive(self, channel, method, _, body):
        self.received.add(body)
        channel.basic_ack(method.delivery_tag)
