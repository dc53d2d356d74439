"""Runs Dramatiq messages with a delay, a retry and stored results."""
import sys

import dramatiq
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend

address = {"host": "127.0.0.1", "port": int(sys.argv[1])}
broker = RedisBroker(**address)
broker.add_middleware(Results(backend=RedisBackend(**address)))
# Maintenance normally runs with one command in a thousand.
broker.maintenance_chance = 1_000_000
dramatiq.set_broker(broker)
failures = [3]


@dramatiq.actor(store_results=True, min_backoff=10, max_backoff=100)
def double(number):
    if number in failures:
        failures.remove(number)
        raise ValueError("the first attempt fails")
    return number * 2


worker = dramatiq.Worker(broker, worker_timeout=100)
worker.start()
messages = [double.send(1), double.send_with_options(args=(2,), delay=200), double.send(3)]
# Each wait must be shorter than redis-py's socket timeout.
results = []
while len(results) < len(messages):
    try:
        results.append(messages[len(results)].get_result(block=True, timeout=1000))
    except dramatiq.results.ResultTimeout:
        pass
assert results == [2, 4, 6], results
broker.join(double.queue_name)
worker.stop()
broker.flush_all()
print("done")
