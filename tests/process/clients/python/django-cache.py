"""Every call of Django's cache. Given several servers, Django writes to the first and reads from the others."""

import os
import sys

from django.conf import settings
from django.core.cache import cache

servers = [f"redis://127.0.0.1:{port}/1" for port in sys.argv[1:]]
settings.configure(CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": servers}})

cache.set("page", {"title": "Torc"})
assert cache.get("page") == {"title": "Torc"}
assert cache.add("lock", "mine") and not cache.add("lock", "yours")
assert cache.get_or_set("lock", "theirs") == "mine"
assert cache.get_or_set("hits", 1) == 1
assert (cache.incr("hits", 10), cache.decr("hits")) == (11, 10)
assert cache.touch("page", 600) and cache.touch("page", None) and not cache.touch("absent")
assert cache.delete("lock") and not cache.has_key("lock")

# One MULTI with an MSET, and an EXPIRE for each key.
rows = {f"row:{n}": [n] for n in range(3000)}
assert cache.set_many(rows) == []
assert cache.get_many(rows) == rows
# PERSIST succeeds only on a key that has an expiry.
assert all(cache.touch(key, None) for key in list(rows)[::30])
cache.delete_many(list(rows)[1:])
assert cache.get_many(rows) == {"row:0": [0]}

for size in (2_000_000, 10_000_000):
    large = os.urandom(size)
    cache.set("large", large)
    assert cache.get("large") == large

assert cache.clear()
assert cache.get_many(["page", "hits", "row:0"]) == {}
print("done")
