"""redis-py's lock() and django-redis, from two nodes. It talks to its test as node/limits-and-locks.mjs does."""

import itertools
import select
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis
from django.conf import settings
from django.core.cache import caches

ports = sys.argv[1:]
clients = [redis.Redis(host="127.0.0.1", port=int(port)) for port in ports]
backend = "django_redis.cache.RedisCache"
settings.configure(
    CACHES={str(n): {"BACKEND": backend, "LOCATION": f"redis://127.0.0.1:{port}/1"} for n, port in enumerate(ports)}
)
names = (f"user{n}" for n in itertools.count())
pool = ThreadPoolExecutor(4)


def hold(lock, holders):
    with lock:
        holders.append(lock)
        assert len(holders) == 1, "a lock was held twice"
        assert lock.extend(10) and lock.reacquire() and lock.owned()
        time.sleep(0.002)
        holders.remove(lock)


def contend(new_lock):
    holders = []
    list(pool.map(lambda n: hold(new_lock(n % len(ports)), holders), range(4)))


def one_round():
    name = next(names)
    options = {"timeout": 600, "sleep": 0.01, "blocking_timeout": 30}
    contend(lambda n: clients[n].lock(f"lock:{name}", **options))
    contend(lambda n: caches[str(n)].lock(f"lock:{name}", **options))
    caches["0"].set(name, 0, timeout=600)
    counts = pool.map(lambda n: caches[str(n % len(ports))].incr(name), range(8))
    assert sorted(counts) == list(range(1, 9)), "an increment was lost or repeated"
    assert 0 < caches["1"].ttl(name) <= 600


one_round()
print("running", flush=True)
while not select.select([sys.stdin], [], [], 0)[0]:
    try:
        one_round()
    except redis.RedisError as error:
        print(f"during the failover: {error!r}", file=sys.stderr)
for _ in range(10):
    one_round()
assert caches["0"].delete_pattern("user*") >= 11
print("done", flush=True)
