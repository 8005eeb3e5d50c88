"""Publishes and consumes with pika while the leader is killed. No confirmed message may be lost.

Before that, reads a stream, consumes message groups, and returns messages that must wait for their retry across the kill.
"""
import os
import subprocess
import time

import pika
from pika.exceptions import AMQPError, UnroutableError

COUNT = 1_000
PORTS = [int(port) for port in os.environ["TEST_AMQP_PORTS"].split()]


def kill_leader():
    subprocess.run([os.path.join(os.path.dirname(__file__), "kill-leader")], check=True)


def in_any_connection(work):
    """Does the work, and again on another connection if this one is lost."""
    while True:
        try:
            nodes = [pika.ConnectionParameters("127.0.0.1", port) for port in PORTS]
            connection = pika.BlockingConnection(nodes)
            channel = connection.channel()
            work(channel)
            connection.close()
            return
        except UnroutableError:
            raise
        except AMQPError as lost:
            print(f"pika: connects again after {type(lost).__name__}")
            time.sleep(0.1)


published = 0
has_killed = False


def publish(channel):
    global published, has_killed
    channel.confirm_delivery()
    channel.queue_declare("with-pika", durable=True)
    while published < COUNT:
        if published == COUNT // 2 and not has_killed:
            has_killed = True
            kill_leader()
        channel.basic_publish("", "with-pika", str(published).encode(), mandatory=True)
        published += 1


received = set()


def consume(channel):
    channel.basic_qos(prefetch_count=100)
    for method, _, body in channel.consume("with-pika", inactivity_timeout=1):
        if method is None:
            break
        received.add(int(body))
        channel.basic_ack(method.delivery_tag)


def publish_to_nobody(channel):
    channel.confirm_delivery()
    try:
        channel.basic_publish("", "no-such-queue", b"", mandatory=True)
        raise AssertionError("a message without a queue did not come back")
    except UnroutableError:
        pass


def read_stream(channel):
    """pika rejects its buffered messages when it cancels. A named reader must get them at its next start."""
    stream, count = "with-pika-stream", 20
    channel.confirm_delivery()
    channel.queue_declare(stream, durable=True, arguments={"x-queue-type": "stream"})
    for number in range(count):
        channel.basic_publish("", stream, str(number).encode())
    channel.basic_qos(prefetch_count=count)

    def read(wanted):
        offsets = []

        def on_message(_, method, properties, body):
            offsets.append(properties.headers["x-stream-offset"])
            assert int(body) == offsets[-1], f"offset {offsets[-1]} has the message {body}"
            channel.basic_ack(method.delivery_tag)
            if len(offsets) == wanted:
                # pika has no public way to see its buffer. Each round trip lets it read from the socket.
                while len(channel._pending_events) < count - 1 - offsets[-1]:
                    channel.queue_declare(stream, passive=True)
                channel.stop_consuming()

        arguments = {"x-stream-offset": b"first", "x-stream-automatic-offset-tracking": True}
        channel.basic_consume(stream, on_message, consumer_tag="reader", arguments=arguments)
        channel.start_consuming()
        return offsets

    offsets = read(5) + read(7) + read(8)
    assert offsets == list(range(count)), f"the named reader got {offsets}"
    print(f"pika: a named reader got each of {count} messages once, in three subscriptions")


def consume_groups(channel):
    queue = "with-pika-groups"
    channel.confirm_delivery()
    channel.queue_declare(queue, durable=True, arguments={"x-max-per-group": 1})
    for body in ["a1", "a2", "b1", "b2"]:
        channel.basic_publish("", queue, body.encode(), pika.BasicProperties(headers={"x-group-id": body[0]}))
    deliveries = channel.consume(queue)

    def expect(wanted):
        method, _, body = next(deliveries)
        assert body.decode() == wanted, f"{body} came instead of {wanted}"
        return method.delivery_tag

    held = expect("a1")
    channel.basic_ack(expect("b1"))
    channel.basic_ack(expect("b2"))
    channel.basic_nack(held)
    channel.basic_ack(expect("a1"))
    channel.basic_ack(expect("a2"))
    print("pika: a held message blocked only its own group")


RETRY_SECONDS = 4
DELAYED = {"disabled": [], "all": ["reject", "nack"], "failed": ["reject"], "returned": ["nack"]}
returned_at = {}


def return_messages(channel):
    """Rejects one message and nacks another, for each type of delayed retry."""
    channel.confirm_delivery()
    for kind in DELAYED:
        queue = f"with-pika-retry-{kind}"
        retry = {"x-delayed-retry-type": kind, "x-delayed-retry-min": RETRY_SECONDS * 1000}
        channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", **retry})
        for body in [b"reject", b"nack"]:
            channel.basic_publish("", queue, body)
        first, second = (channel.basic_get(queue)[0].delivery_tag for _ in range(2))
        returned_at[kind] = time.monotonic()
        channel.basic_reject(first)
        channel.basic_nack(second)
        channel.queue_declare(queue, passive=True)


retried = set()


def receive_retries(channel):
    for kind, delayed in DELAYED.items():
        method, _, body = channel.basic_get(f"with-pika-retry-{kind}")
        if method is not None:
            waited = time.monotonic() - returned_at[kind]
            assert body.decode() not in delayed or waited >= RETRY_SECONDS, f"{kind}: {body} came after {waited} s"
            retried.add((kind, body))
            channel.basic_ack(method.delivery_tag)


with pika.BlockingConnection([pika.ConnectionParameters("127.0.0.1", port) for port in PORTS]) as first:
    read_stream(first.channel())
    consume_groups(first.channel())
    return_messages(first.channel())
in_any_connection(publish)
while len(retried) < 2 * len(DELAYED):
    assert time.monotonic() < max(returned_at.values()) + 60, f"only these retries came: {retried}"
    in_any_connection(receive_retries)
    time.sleep(0.1)
while len(received) < COUNT:
    in_any_connection(consume)
assert received == set(range(COUNT)), "other messages came than were published"
in_any_connection(publish_to_nobody)
print(f"pika: {COUNT} confirmed messages came")
