"""The job, and the loop of a producer, for the Celery and RQ programs of `job-queues.ts`."""
import os
import sys


def complete(number):
    with open(os.environ["COMPLETED_FILE"], "a") as file:
        file.write(f"{number}\n")
    return number * 2


def produce(enqueue):
    """Adds a job for each line of the input, and returns the last job that was acknowledged, with its number."""
    last = None
    for line in sys.stdin:
        try:
            last = enqueue(int(line)), int(line)
            print("acknowledged", flush=True)
        except Exception as error:
            print(f"failed: {error!r}", flush=True)
    return last
