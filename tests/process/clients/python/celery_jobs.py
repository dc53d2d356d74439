"""A Celery application with Torc as its broker and result backend. As a program, it is the producer."""
import os

from celery import Celery

import queue_jobs

app = Celery("celery_jobs", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])


@app.task(name="complete")
def complete(number):
    return queue_jobs.complete(number)


if __name__ == "__main__":
    result, number = queue_jobs.produce(complete.delay)
    assert result.get(timeout=240) == number * 2
