import json
import os
import subprocess
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest


class Broker:
    def __init__(self, amqp_url, test_url):
        self.amqp_url = amqp_url
        self.test_url = test_url

    def post(self, route):
        connection = HTTPConnection(urlsplit(self.test_url).netloc)
        connection.request("POST", route)
        response = connection.getresponse()
        body = json.load(response)
        connection.close()
        assert response.status == 200, body["detail"]
        return body


@pytest.fixture(scope="session")
def broker():
    if "RAFTMQ_TEST_URL" in os.environ:  # raftmq test --nodes 3 -- pytest
        yield Broker(os.environ["AMQP_URL"], os.environ["RAFTMQ_TEST_URL"])
        return
    # The end of this block closes the broker's standard input, which stops the broker.
    with subprocess.Popen(["raftmq", "test", "--nodes", "3"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        line = process.stdout.readline()
        assert line, "raftmq test has not started; the reason is on its standard error"
        addresses = json.loads(line)
        yield Broker(addresses["amqpUrl"], addresses["testUrl"])
