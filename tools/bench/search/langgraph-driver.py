"""Times a LangGraph checkpointer from one client, and prints the times as JSON.

Usage: CHECKPOINTER_URL=... langgraph-driver.py THREADS STATE_BYTES SECONDS

Each thread runs a graph of one step, which saves three checkpoints. The last has STATE_BYTES of random text, so the
states that a resume can read are together THREADS * STATE_BYTES. The servers store more than that.
"""

import base64
import json
import os
import random
import sys
import time
from typing import TypedDict

from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph

URL = os.environ["CHECKPOINTER_URL"]
THREADS, STATE_BYTES, SECONDS = int(sys.argv[1]), int(sys.argv[2]), float(sys.argv[3])


class State(TypedDict):
    thread: int
    text: str
    steps: int


def text_of(thread):
    return base64.b64encode(random.Random(thread).randbytes(STATE_BYTES * 3 // 4)).decode()


def step(state):
    return {"text": text_of(state["thread"]), "steps": state.get("steps", 0) + 1}


def config_of(thread):
    return {"configurable": {"thread_id": f"thread-{thread}"}}


def run(thread):
    return graph.invoke({"thread": thread}, config_of(thread), durability="sync")


def read(thread):
    return graph.get_state(config_of(thread)).values


def time_old_threads(call, threads, expected_steps):
    """Times `call` for each thread until SECONDS have passed. No thread is used twice, which would cache it."""
    times_ms, end = [], time.perf_counter() + SECONDS
    for thread in threads:
        began = time.perf_counter()
        state = call(thread)
        times_ms.append(1000 * (time.perf_counter() - began))
        assert state == {"thread": thread, "text": text_of(thread), "steps": expected_steps}, f"thread {thread} differs"
        if len(times_ms) >= 10 and time.perf_counter() > end:
            break
    return times_ms


with (RedisSaver if URL.startswith("redis:") else PostgresSaver).from_conn_string(URL) as saver:
    saver.setup()
    graph = StateGraph(State).add_node(step).add_edge(START, "step").compile(checkpointer=saver)
    writing_began = time.perf_counter()
    for new_thread in range(THREADS):
        run(new_thread)
    writing_ms = 1000 * (time.perf_counter() - writing_began)
    shuffled = random.Random(0).sample(range(THREADS), THREADS)
    reads_ms = time_old_threads(read, shuffled[0::2], expected_steps=1)
    resumes_ms = time_old_threads(run, shuffled[1::2], expected_steps=2)
    json.dump({"writingMs": writing_ms, "readsMs": reads_ms, "resumesMs": resumes_ms}, sys.stdout)
