"""A worker that ships orders. It tries a failed order again after ten minutes, and connects again after a fail-over."""
import logging
import threading

import pika

RETRY_DELAY_MS = 600_000
RECONNECT_PAUSE_SECONDS = 0.1


class Worker(threading.Thread):
    def __init__(self, amqp_url, ship):
        super().__init__(daemon=True)
        self.started = threading.Event()
        self._amqp_url = amqp_url
        self._ship = ship
        self._stopping = threading.Event()

    def run(self):
        while not self._stopping.is_set():
            try:
                with pika.BlockingConnection(pika.URLParameters(self._amqp_url)) as connection:
                    self._consume(connection)
            except pika.exceptions.AMQPConnectionError as error:
                logging.warning("no connection to the broker: %r", error)
                self._stopping.wait(RECONNECT_PAUSE_SECONDS)

    def stop(self):
        self._stopping.set()
        self.join()

    def _consume(self, connection):
        channel = connection.channel()
        # A rejected order waits in orders.retry until its time to live ends. Then it returns to orders.
        channel.queue_declare("orders", durable=True, arguments=dead_letters_to("orders.retry"))
        retry = {**dead_letters_to("orders"), "x-message-ttl": RETRY_DELAY_MS}
        channel.queue_declare("orders.retry", durable=True, arguments=retry)
        channel.basic_consume("orders", self._handle)
        self.started.set()
        while not self._stopping.is_set():
            connection.process_data_events(time_limit=0.1)

    def _handle(self, channel, delivery, _properties, body):
        try:
            self._ship(body.decode())
        except Exception as error:
            logging.warning("an order has failed: %r", error)
            channel.basic_reject(delivery.delivery_tag, requeue=False)
        else:
            channel.basic_ack(delivery.delivery_tag)


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
