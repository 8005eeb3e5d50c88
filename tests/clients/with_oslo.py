"""Calls, casts and notifications of oslo.messaging while the leader is killed, with classic and with quorum queues."""
import os
import subprocess
import time
import traceback

import oslo_messaging
from oslo_config import cfg
from oslo_messaging._metrics.client import oslo_messaging_metrics

COUNT = 500
URL = "rabbit://" + ",".join(f"guest:guest@127.0.0.1:{port}" for port in os.environ["TEST_AMQP_PORTS"].split()) + "/"


class Endpoint:
    def __init__(self):
        self.casts, self.fanouts, self.notifications, self.requeued = set(), set(), set(), set()

    @oslo_messaging.expected_exceptions(ValueError)
    def double(self, _, number):
        if number % 10 == 0:
            raise ValueError(number)
        return 2 * number

    def work(self, _, number):
        self.casts.add(number)

    def refresh(self, _, number):
        self.fanouts.add(number)

    def info(self, _context, _publisher, _event, number, _metadata):
        if number % 10 == 1 and number not in self.requeued:
            self.requeued.add(number)
            return oslo_messaging.NotificationResult.REQUEUE
        self.notifications.add(number)
        return oslo_messaging.NotificationResult.HANDLED


class Service:
    """Two RPC servers, a listener for notifications, and their client."""

    def __init__(self, kind):
        conf = cfg.ConfigOpts()
        conf.register_opts(oslo_messaging_metrics, "oslo_messaging_metrics")
        conf([])
        rpc, events = oslo_messaging.get_rpc_transport(conf, URL), oslo_messaging.get_notification_transport(conf, URL)
        conf.set_override("rabbit_quorum_queue", kind == "quorum", "oslo_messaging_rabbit")
        conf.set_override("amqp_durable_queues", True, "oslo_messaging_rabbit")
        self.kind, self.endpoints = kind, [Endpoint(), Endpoint()]
        for name, endpoint in zip("ab", self.endpoints):
            target = oslo_messaging.Target(topic=kind, server=name)
            oslo_messaging.get_rpc_server(rpc, target, [endpoint], executor="threading").start()
        targets = [oslo_messaging.Target(topic=f"{kind}-events")]
        oslo_messaging.get_notification_listener(events, targets, self.endpoints[:1], "threading", allow_requeue=True).start()
        self.client = oslo_messaging.get_rpc_client(rpc, oslo_messaging.Target(topic=kind), timeout=30)
        self.notifier = oslo_messaging.Notifier(events, "test", driver="messagingv2", topics=[f"{kind}-events"])

    def send(self, number):
        self.client.cast({}, "work", number=number)
        self.client.prepare(fanout=True).cast({}, "refresh", number=number)
        self.notifier.info({}, "created", number)

    def call(self, number):
        try:
            assert self.client.call({}, "double", number=number) == 2 * number and number % 10 != 0
        except ValueError:
            assert number % 10 == 0

    def counts(self):
        first, second = self.endpoints
        return len(first.casts | second.casts), len(first.notifications), len(first.fanouts), len(second.fanouts)


def main():
    services = [Service("classic"), Service("quorum")]
    for number in range(COUNT):
        for service in services:
            service.send(number)
        if number == COUNT // 2:
            subprocess.run([os.path.join(os.path.dirname(__file__), "kill-leader")], check=True)
        for service in services:
            service.call(number)
    end = time.monotonic() + 30
    for service in services:
        while service.counts() != (COUNT,) * 4:
            assert time.monotonic() < end, f"{service.kind}: casts, notifications and fanouts are {service.counts()}"
            time.sleep(0.1)
    print(f"oslo: {COUNT} calls, casts, fanouts and notifications each came, with classic and with quorum queues", flush=True)


# The threads of the servers would keep the process alive.
try:
    main()
    os._exit(0)
except Exception:
    traceback.print_exc()
    os._exit(1)
