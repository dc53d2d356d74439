"""The probe for redis-py. cluster-probe.ts describes the protocol."""
import sys

from redis.cluster import LoadBalancingStrategy, RedisCluster

opened = {}


def open_clients(name, port):
    options = {"host": "127.0.0.1", "port": int(port), "decode_responses": True, "socket_timeout": 20}
    replicas = LoadBalancingStrategy.ROUND_ROBIN
    opened[name] = (RedisCluster(**options), RedisCluster(**options, load_balancing_strategy=replicas))


def run_round(name, value, *keys):
    writer, reader = opened[name]
    for key in keys:
        writer.set(key, value)
        found = writer.get(key)
        assert found == value, f"{key} is {found}"
        reader.get(key)


def scan(name, *keys):
    missing = set(keys) - set(opened[name][0].scan_iter(count=100))
    assert not missing, f"{len(missing)} keys are missing"


def close(name):
    for client in opened.pop(name):
        client.close()


for line in sys.stdin:
    verb, *words = line.split()
    try:
        {"open": open_clients, "round": run_round, "scan": scan, "close": close}[verb](*words)
        print("ok", flush=True)
    except Exception as error:
        print(repr(error), flush=True)
