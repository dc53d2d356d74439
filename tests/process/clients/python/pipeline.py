"""redis-py's default pipeline(), which is a MULTI, and its transaction(), which adds WATCH. Arguments: the nodes' ports."""

import sys
from concurrent.futures import ThreadPoolExecutor

import redis

for protocol in (2, 3):
    clients = [redis.Redis("127.0.0.1", int(port), protocol=protocol, decode_responses=True) for port in sys.argv[1:]]
    keys = [f"pipe{protocol}:{n}" for n in range(3000)]

    # Plain commands over many slots.
    pipe = clients[0].pipeline()
    for key in keys:
        pipe.set(key, key, ex=600).get(key)
    assert pipe.execute() == [reply for key in keys for reply in (True, key)]
    assert clients[1].mget(keys) == keys
    assert clients[2].pipeline().delete(*keys[1:]).exists(*keys).execute() == [2999, 1]

    def count_request(client):
        return client.pipeline().incr(f"rate{protocol}").expire(f"rate{protocol}", 600).execute()

    def add_one(pipe):
        balance = int(pipe.get(f"balance{protocol}") or 0)
        pipe.multi()
        pipe.set(f"balance{protocol}", balance + 1)

    # A rate limiter, and optimistic locking, through all nodes at once.
    with ThreadPoolExecutor(6) as pool:
        assert sorted(pool.map(count_request, clients * 20)) == [[n + 1, True] for n in range(60)]
        list(pool.map(lambda client: client.transaction(add_one, f"balance{protocol}"), clients * 20))
    assert clients[0].get(f"balance{protocol}") == "60"

print("done")
