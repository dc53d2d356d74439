"""A redis-py client for `clients.nightly.test.ts`. Arguments: the ports of the Sentinels."""
import sys

from redis import RedisError, Sentinel

sentinel = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]], min_other_sentinels=2)
master, replica = sentinel.master_for("mymaster"), sentinel.slave_for("mymaster")
for line in sys.stdin:
    try:
        master.incr(line.strip())
        print(int(replica.get(line.strip())), flush=True)
    except RedisError as error:
        print(f"failed: {error!r}", flush=True)
