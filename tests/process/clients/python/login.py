"""redis-py as the user `app`. Arguments: "single" or "cluster", a URL, and for TLS the folder of the certificates."""

import sys

import redis

mode, url, *folder = sys.argv[1:]
files = {"ssl_ca_certs": "ca.crt", "ssl_certfile": "app.crt", "ssl_keyfile": "app.key"}
tls = {option: f"{folder[0]}/{name}" for option, name in files.items()} if folder else {}

for protocol in (2, 3):
    kind = redis.Redis if mode == "single" else redis.RedisCluster
    client = kind.from_url(url, protocol=protocol, decode_responses=True, **tls)
    for n in range(20):
        assert client.set(f"app:py{protocol}:{n}", n)
        assert client.get(f"app:py{protocol}:{n}") == str(n)
    try:
        client.get("other")
        raise AssertionError("another user's key was read")
    except redis.exceptions.NoPermissionError:
        pass

print("done")
