"""Answers each line of keys with a line of their values, which redis-py reads through its cache.

Arguments: "single" (database 1) or "cluster", and the port of a node.
"""
import sys

import redis
from redis.cache import CacheConfig

options = dict(host="127.0.0.1", port=int(sys.argv[2]), protocol=3, cache_config=CacheConfig())
client = redis.RedisCluster(**options) if sys.argv[1] == "cluster" else redis.Redis(db=1, **options)


def read(key):
    try:
        return client.get(key).decode()
    except redis.RedisError:
        return "error"


for line in sys.stdin:
    print(" ".join(map(read, line.split())), flush=True)
