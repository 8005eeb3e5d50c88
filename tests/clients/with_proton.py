"""Sends and receives with Qpid Proton (AMQP 1.0) on a follower, and kills the leader while messages are unsettled.

No accepted message may be lost. The first port is that of the leader.
"""
import itertools
import os
import subprocess
import time

from proton import Message, symbol
from proton.handlers import MessagingHandler
from proton.reactor import Container, LinkOption

COUNT = 3_000
PORTS = os.environ["TEST_AMQP_PORTS"].split()
unaccepted = set(range(COUNT))
missing = set(range(COUNT))
has_killed = False


class Queue(LinkOption):
    def apply(self, link):
        (link.target if link.is_sender else link.source).capabilities.put_object(symbol("queue"))


class OneConnection(MessagingHandler):
    def __init__(self, port):
        super().__init__(prefetch=100)
        self.port = port
        self.unsent = sorted(unaccepted, reverse=True)

    def on_start(self, event):
        url = f"amqp://guest:guest@127.0.0.1:{self.port}"
        connection = event.container.connect(url, reconnect=False, allowed_mechs="PLAIN")
        event.container.create_sender(connection, "with-proton", name="sender", options=Queue())
        event.container.create_receiver(connection, "with-proton", name="receiver", options=Queue())

    def on_sendable(self, event):
        while event.sender.credit > 0 and self.unsent:
            number = self.unsent.pop()
            event.sender.send(Message(body=number, durable=True), tag=str(number))

    def on_accepted(self, event):
        global has_killed
        unaccepted.remove(int(event.delivery.tag))
        if not has_killed and len(unaccepted) < COUNT * 0.7:
            has_killed = True
            subprocess.run([os.path.join(os.path.dirname(__file__), "kill-leader")], check=True)
        self.close_if_done(event)

    def on_rejected(self, event):
        raise AssertionError(f"a message was rejected: {event.delivery.remote.condition}")

    def on_released(self, event):
        raise AssertionError("a message was released")

    def on_message(self, event):
        missing.discard(event.message.body)
        self.close_if_done(event)

    def on_disconnected(self, event):
        event.container.stop()

    def close_if_done(self, event):
        if not unaccepted and not missing:
            event.connection.close()


for port in itertools.cycle(PORTS[1:]):
    Container(OneConnection(port)).run()
    if not unaccepted and not missing:
        break
    print(f"proton: connects again, {len(unaccepted)} messages are not accepted")
    time.sleep(0.1)
print(f"proton: {COUNT} accepted messages came")
