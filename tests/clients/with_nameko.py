"""A service of Nameko gets 50 calls at once, and calls another service for each.

Nameko reads the requests and the replies on one channel, each with a prefetch of 10. The replies must pass the requests.
"""
import eventlet

eventlet.monkey_patch()

import os
import uuid

from nameko.rpc import RpcProxy, rpc
from nameko.runners import ServiceRunner
from nameko.standalone.rpc import ClusterRpcProxy

CONFIG = {"AMQP_URI": f"pyamqp://guest:guest@127.0.0.1:{os.environ['TEST_AMQP_PORTS'].split()[0]}//"}
RUN = uuid.uuid4().hex[:6]
CALLS = 50


class Prices:
    name = f"prices_{RUN}"

    @rpc
    def of(self, item):
        eventlet.sleep(0.3)
        return 2 * item


class Shop:
    name = f"shop_{RUN}"
    prices = RpcProxy(Prices.name)

    @rpc
    def total(self, item):
        return self.prices.of(item) + 1


runner = ServiceRunner(CONFIG)
for service in Prices, Shop:
    runner.add_service(service)
runner.start()
with ClusterRpcProxy(CONFIG, timeout=30) as cluster:
    calls = [cluster[Shop.name].total.call_async(item) for item in range(CALLS)]
    assert [call.result() for call in calls] == [2 * item + 1 for item in range(CALLS)]
runner.stop()
print(f"nameko: {CALLS} concurrent nested calls have completed")
