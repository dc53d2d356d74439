"""redis-py's pubsub(): results announced as Celery does, expired keys, and shard channels. Arguments: the nodes' ports."""

import sys

import redis


def next_message(get):
    while True:
        message = get(timeout=1)
        if message is not None and message["type"].endswith("message"):
            return message["channel"], message["data"]


ports = [int(port) for port in sys.argv[1:]]
for protocol in (2, 3):
    options = {"protocol": protocol, "decode_responses": True, "health_check_interval": 0.01}
    reader, worker, other = [redis.Redis("127.0.0.1", port, **options) for port in ports]

    # A subscriber that hears of a result must find it stored, through any node.
    with reader.pubsub() as subscriber:
        subscriber.psubscribe("task:*")
        assert subscriber.get_message(timeout=30)["type"] == "psubscribe"
        for n in range(50):
            key = f"task:{protocol}:{n}"
            assert worker.pipeline().setex(key, 600, "result").publish(key, "result").execute()[0]
            assert next_message(subscriber.get_message) == (key, "result")
            assert other.get(key) == "result"

    with reader.pubsub() as subscriber:
        worker.config_set("notify-keyspace-events", "Ex")
        subscriber.subscribe("__keyevent@0__:expired")
        assert subscriber.get_message(timeout=30)["type"] == "subscribe"
        keys = {f"brief:{protocol}:{n}" for n in range(20)}
        for key in keys:
            other.set(key, 1, px=10)
        while keys:
            keys.discard(next_message(subscriber.get_message)[1])
        worker.config_set("notify-keyspace-events", "")

    cluster = redis.RedisCluster("127.0.0.1", ports[0], protocol=protocol, decode_responses=True)
    with cluster.pubsub() as subscriber:
        subscriber.ssubscribe("orders")
        assert subscriber.get_sharded_message(timeout=30)["type"] == "ssubscribe"
        assert cluster.spublish("orders", "new") == 1
        assert next_message(subscriber.get_sharded_message) == ("orders", "new")

print("done")
