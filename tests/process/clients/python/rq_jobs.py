"""A producer for RQ."""
import os

from redis import Redis
from rq import Queue

import queue_jobs

queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
job, number = queue_jobs.produce(lambda number: queue.enqueue(queue_jobs.complete, number))
# Each wait must be shorter than redis-py's socket timeout.
result = next(filter(None, (job.latest_result(timeout=1) for _ in range(240))))
assert result.return_value == number * 2
