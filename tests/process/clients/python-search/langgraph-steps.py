"""Answers `run` by running a LangGraph thread once more, and `list` with the runs that its history has."""

import operator
import sys
import time
from typing import Annotated, TypedDict

from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from redis import RedisError
from redisvl.exceptions import RedisSearchError


class State(TypedDict):
    runs: Annotated[list[int], operator.add]


builder = StateGraph(State).add_node("step", lambda _: {}).add_edge(START, "step")
thread = {"configurable": {"thread_id": "thread"}}

with RedisSaver.from_conn_string(f"redis://127.0.0.1:{sys.argv[1]}") as saver:
    saver.setup()
    graph = builder.compile(checkpointer=saver)
    for number, line in enumerate(sys.stdin):
        if line.strip() == "list":
            ends = [state.values["runs"][-1] for state in graph.get_state_history(thread) if state.next == ()]
            print(*reversed(ends), flush=True)
            continue
        try:
            graph.invoke({"runs": [number]}, thread)
            print(number, flush=True)
        except RedisError, RedisSearchError:
            time.sleep(0.1)
            print("failed", flush=True)
