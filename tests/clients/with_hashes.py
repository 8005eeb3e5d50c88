"""Hash exchanges keep each key in one queue, and give each queue its share of the keys.

The same program runs on RabbitMQ: TEST_AMQP_PORTS=5672 python3 with_hashes.py
RabbitMQ needs the plugins rabbitmq_consistent_hash_exchange and rabbitmq_sharding.
"""
import os
import time

import pika

KEYS = 60_000
REPEATED = 3_000
PORTS = [int(port) for port in os.environ["TEST_AMQP_PORTS"].split()]


def spread(channel, kind, expected):
    exchange = f"with-{kind}"
    queues = [f"{exchange}-{weight}" for weight in (1, 2, 3)]
    channel.exchange_declare(exchange, kind, auto_delete=True)
    for weight, queue in enumerate(queues, 1):
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, exchange, str(weight))

    def publish(keys):
        for key in range(keys):
            channel.basic_publish(exchange, f"key-{key}", b"")

    def counts(total):
        for _ in range(600):
            found = [channel.queue_declare(queue, passive=True).method.message_count for queue in queues]
            if sum(found) >= total:
                break
            time.sleep(0.05)
        assert sum(found) == total, f"{total} messages were published, and the queues have {found}"
        return found

    publish(REPEATED)
    publish(REPEATED)
    owners = {}
    for queue, count in zip(queues, counts(2 * REPEATED)):
        deliveries = channel.consume(queue, auto_ack=True)
        for _ in range(count):
            key = next(deliveries)[0].routing_key
            assert owners.setdefault(key, queue) == queue, f"{key} is in two queues"
        channel.cancel()

    publish(KEYS)
    shares = counts(KEYS)
    assert all(abs(share / wanted - 1) <= 0.05 for share, wanted in zip(shares, expected)), f"{shares} instead of {expected}"
    for queue in queues:
        channel.queue_delete(queue)
    print(f"hashes: {kind} kept equal keys together, and spread {KEYS} keys as {shares}")


with pika.BlockingConnection([pika.ConnectionParameters("127.0.0.1", port) for port in PORTS]) as connection:
    spread(connection.channel(), "x-consistent-hash", [10_000, 20_000, 30_000])
    spread(connection.channel(), "x-modulus-hash", [20_000, 20_000, 20_000])
