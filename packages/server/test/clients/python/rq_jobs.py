"""A producer for RQ."""
import os

from redis import Redis
from rq import Queue

import queue_jobs

queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
job, number = queue_jobs.produce(lambda number: queue.enqueue(queue_jobs.complete, number))
assert job.latest_result(timeout=240).return_value == number * 2
