"""A light load of messages that no consumer can receive: delayed, parked and retained ones, and those of a stream."""
import base64
import http.client
import itertools
import json
import socket
import struct
import threading
import time
import uuid

DELAY_MS = 3_600_000
PAUSE_SECONDS = 0.05
TOPICS = 10


class Cell:
    """One virtual host of a cell, over HTTPS and MQTT. The addresses are parameters of pika."""

    def __init__(self, https, mqtts):
        self._https, self._mqtts = https, mqtts

    def request(self, method, path, body=None):
        """Repeats the request with the same idempotency key until a node responds. Returns None for 404."""
        login = base64.b64encode(f"{self._https.credentials.username}:{self._https.credentials.password}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        headers |= {"Idempotency-Key": str(uuid.uuid4())} if path.endswith(("messages", "receive")) and body is not None else {}
        url = f"/v1/{path}{'&' if '?' in path else '?'}vhost={self._https.virtual_host}"

        def send(stream):
            connection = http.client.HTTPConnection(self._https.virtual_host)
            connection.sock = stream
            connection.request(method, url, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
            if response.status >= 500:
                raise OSError(text)
            assert response.status < 300 or response.status == 404, text
            return json.loads(text) if response.status < 300 else None

        return self._repeat(self._https, send)

    def retain(self, topic, payload):
        """Publishes with MQTT 3.1.1 and QoS 1, and waits for the PUBACK."""
        def text(value):
            return struct.pack(">H", len(value.encode())) + value.encode()

        def packet(kind, body):
            assert len(body) < 128
            return bytes([kind, len(body)]) + body

        def send(stream):
            user = text(f"{self._mqtts.virtual_host}:{self._mqtts.credentials.username}") + text(self._mqtts.credentials.password)
            connect = packet(0x10, text("MQTT") + b"\x04\xc2\x00\x00" + text("") + user)
            publish = packet(0x33, text(topic) + b"\x00\x01" + payload.encode())
            replies = stream.makefile("rb")
            for request, reply in [(connect, b"\x20\x02\x00\x00"), (publish, b"\x40\x02\x00\x01")]:
                stream.sendall(request)
                if replies.read(4) != reply:
                    raise OSError("the node has refused a packet")
            stream.sendall(packet(0xE0, b""))

        self._repeat(self._mqtts, send)

    def list(self, path):
        """All pages of a list of messages."""
        messages, after = [], ""
        while page := self.request("GET", f"{path}&limit=100{after}"):
            messages += page["messages"]
            if "next" not in page:
                break
            after = f"&after={page['next']}"
        return messages

    @staticmethod
    def _repeat(address, send):
        deadline = time.monotonic() + 60
        while True:
            try:
                with socket.create_connection((address.host, address.port), timeout=10) as plain:
                    tls = address.ssl_options
                    with tls.context.wrap_socket(plain, server_hostname=tls.server_hostname) as stream:
                        return send(stream)
            except (OSError, http.client.HTTPException):
                assert time.monotonic() < deadline, "the cell does not respond"
                time.sleep(0.2)


class StoredLoad:
    """In each round, the load stores the number of the round once in each place."""

    PLACES = {
        "delayed in a queue": "queues/reminders/messages?state=delayed",
        "delayed in an exchange": "exchanges/later/messages?maxBodyBytes=100",
        "parked": "queues/failed/messages?state=parked",
    }

    def __init__(self, cell):
        self._cell, self._stop, self._failure = cell, threading.Event(), None
        self._published_ms = []
        cell.request("PUT", "queues/reminders", {})
        cell.request("PUT", "queues/failed", {"maxParked": 100_000})
        cell.request("PUT", "queues/audit", {"stream": True})
        cell.request("PUT", "exchanges/later", {"type": "fanout", "delayed": True})
        cell.request("POST", "exchanges/later/bindings", {"queue": "reminders"})
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def stop(self):
        self._stop.set()
        self._thread.join(120)
        assert self._failure is None, self._failure

    def has_arrived_in(self, cell):
        return all(cell.list(path) for path in self.PLACES.values())

    def has_left(self, cell):
        return not any(cell.list(path) for path in self.PLACES.values())

    def check(self, cell, maybe_twice):
        """Requires that the other cell has every message in its place. Returns a summary."""
        rounds = len(self._published_ms)
        expected, twice, latest_ms = [str(number) for number in range(rounds)], 0, 0
        for place, path in self.PLACES.items():
            messages = cell.list(path)
            assert {each["body"] for each in messages} == set(expected), f"LOST: a message that was {place}"
            twice += len(messages) - rounds
            for each in messages if place != "parked" else []:
                late_ms = each["untilMs"] - self._published_ms[int(each["body"])] - DELAY_MS
                assert -1_000 < late_ms < 60_000, f"a message is due {late_ms} ms late"
                latest_ms = max(latest_ms, late_ms)
        assert twice <= maybe_twice, f"{twice} messages have arrived twice"

        stream = cell.request("POST", "queues/audit/read", {"maxMessages": 1_000})["messages"]
        assert [(each["offset"], each["body"]) for each in stream] == list(enumerate(expected)), "the stream differs"
        assert cell.request("GET", "queues/audit/offsets/billing")["offset"] == rounds - 1, "the reader has another position"
        retained = {each["topic"]: each["body"] for each in cell.list("retained?filter=%23")}
        assert retained == {f"state/{int(body) % TOPICS}": body for body in expected}, f"other retained messages: {retained}"
        return f"{rounds} messages in each of five places, 0 lost, {twice} twice, due at most {latest_ms / 1_000:.1f} s later"

    def _run(self):
        try:
            for number in itertools.takewhile(lambda _: not self._stop.wait(PAUSE_SECONDS), range(1_000)):
                self._store(number)
        except Exception as failure:
            self._failure = failure

    def _store(self, number):
        request, message = self._cell.request, {"body": str(number)}
        self._published_ms.append(time.time() * 1_000)
        request("POST", "queues/reminders/messages", message | {"delayMs": DELAY_MS})
        request("POST", "exchanges/later/messages", message | {"delayMs": DELAY_MS})
        request("POST", "queues/audit/messages", message)
        request("PUT", "queues/audit/offsets/billing", {"offset": number})
        self._cell.retain(f"state/{number % TOPICS}", message["body"])

        # The command takes ready messages, too. A message that it has taken first is published again.
        received = []
        while not received:
            request("POST", "queues/failed/messages", message)
            received = request("POST", "queues/failed/receive", {})["messages"]
        request("POST", "queues/failed/settle", {"outcome": "reject", "receipts": [received[0]["receipt"]]})
