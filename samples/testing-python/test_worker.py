import pika
import pytest

from worker import Worker


class FakeCarrier:
    def __init__(self):
        self.is_open = False
        self.attempts = 0
        self.shipped = []

    def ship(self, order):
        self.attempts += 1
        if not self.is_open:
            raise RuntimeError("the carrier is closed")
        self.shipped.append(order)


@pytest.fixture
def carrier(broker):
    """Gives each test an empty broker, and a worker with a closed carrier."""
    broker.post("/reset")
    carrier = FakeCarrier()
    worker = Worker(broker.amqp_url, carrier.ship)
    worker.start()
    assert worker.started.wait(timeout=30)
    yield carrier
    worker.stop()


def publish(broker, order):
    with pika.BlockingConnection(pika.URLParameters(broker.amqp_url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_publish("", "orders", order, pika.BasicProperties(delivery_mode=2))


def test_a_failed_order_is_tried_again_after_ten_minutes(broker, carrier):
    publish(broker, "order 1")
    broker.post("/advance?seconds=540")
    assert carrier.attempts == 1

    carrier.is_open = True
    broker.post("/advance?seconds=60")
    assert carrier.shipped == ["order 1"]


def test_a_retry_survives_the_loss_of_the_leader(broker, carrier):
    publish(broker, "order 1")
    broker.post("/idle")
    carrier.is_open = True

    broker.post("/nodes/leader/kill")
    broker.post("/advance?seconds=600")
    assert carrier.shipped == ["order 1"]
