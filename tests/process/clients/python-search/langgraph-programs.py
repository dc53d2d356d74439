"""LangGraph's checkpointer and store. The second node must see what was written through the first."""

import operator
import sys
from typing import Annotated, TypedDict

from langchain_core.embeddings import DeterministicFakeEmbedding
from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from langgraph.store.redis import RedisStore
from langgraph.types import Command, interrupt

first, second = (f"redis://127.0.0.1:{port}" for port in sys.argv[1:3])


class State(TypedDict):
    steps: Annotated[list[str], operator.add]


builder = StateGraph(State)
builder.add_sequence([("draft", lambda _: {"steps": ["draft"]}), ("review", lambda _: {"steps": [interrupt("ok?")]})])
builder.add_edge(START, "draft")
thread, other = ({"configurable": {"thread_id": name}} for name in ("order-1", "order-2"))

with RedisSaver.from_conn_string(first) as saver:
    saver.setup()
    for config in (thread, other):
        builder.compile(checkpointer=saver).invoke({"steps": []}, config)

with RedisSaver.from_conn_string(second) as saver:
    saver.setup()
    graph = builder.compile(checkpointer=saver)
    assert graph.get_state(thread).next == ("review",)
    assert graph.invoke(Command(resume="approved"), thread)["steps"] == ["draft", "approved"]
    assert [state.metadata["step"] for state in graph.get_state_history(thread)] == [2, 1, 0, -1]
    saver.delete_thread("order-1")
    assert list(saver.list(thread)) == [] and len(list(saver.list(other))) == 3

index = {"dims": 16, "embed": DeterministicFakeEmbedding(size=16), "fields": ["text"]}
with RedisStore.from_conn_string(first, index=index) as store:
    store.setup()
    for n in range(30):
        store.put(("notes", f"user{n % 3}"), f"note{n}", {"text": f"note number {n}", "n": n})

with RedisStore.from_conn_string(second, index=index) as store:
    store.setup()
    assert store.get(("notes", "user1"), "note4").value["n"] == 4
    assert sorted(item.value["n"] for item in store.search(("notes", "user1"), limit=20)) == list(range(1, 30, 3))
    assert store.search(("notes",), query="note number 7", limit=3)[0].key == "note7"
    assert store.list_namespaces() == [("notes", f"user{n}") for n in range(3)]
    store.delete(("notes", "user1"), "note4")
    assert store.get(("notes", "user1"), "note4") is None

print("done")
