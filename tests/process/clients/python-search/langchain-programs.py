"""LangChain's message history, caches and vector store."""

import sys

from langchain_core.embeddings import DeterministicFakeEmbedding
from langchain_core.outputs import Generation
from langchain_redis import RedisCache, RedisChatMessageHistory, RedisConfig, RedisSemanticCache, RedisVectorStore
from redisvl.query.filter import Num, Tag

first, second = (f"redis://127.0.0.1:{port}" for port in sys.argv[1:3])
embeddings = DeterministicFakeEmbedding(size=16)

history = RedisChatMessageHistory("ann", redis_url=first)
history.add_user_message("Where is my parcel?")
history.add_ai_message("It arrives tomorrow.")
assert [message.type for message in history.messages] == ["human", "ai"]
assert [found["content"] for found in history.search_messages("parcel")] == ["Where is my parcel?"]
# Once the index exists, langchain-redis 0.2 needs RESP2: it takes a map in FT.INFO for a list.
again = RedisChatMessageHistory("ann", redis_url=f"{second}?protocol=2")
assert again.messages == history.messages
again.clear()
assert history.messages == []

answer = [Generation(text="Paris")]
for cache in (RedisCache(redis_url=first), RedisSemanticCache(embeddings, redis_url=first)):
    cache.update("The capital of France?", "model", answer)
    assert cache.lookup("The capital of France?", "model") == answer
    assert cache.lookup("The capital of Peru?", "model") is None
    cache.clear()
    assert cache.lookup("The capital of France?", "model") is None

fields = [{"name": "shelf", "type": "tag"}, {"name": "year", "type": "numeric"}]
store = RedisVectorStore(embeddings, config=RedisConfig(index_name="books", redis_url=second, metadata_schema=fields))
metadata = [{"shelf": "odd" if n % 2 else "even", "year": 2000 + n} for n in range(40)]
store.add_texts([f"book {n}" for n in range(40)], metadata, keys=[str(n) for n in range(40)])
assert store.similarity_search("book 7", k=1)[0].page_content == "book 7"
recent = store.similarity_search("book 7", k=40, filter=(Tag("shelf") == "even") & (Num("year") >= 2030))
assert sorted(book.page_content for book in recent) == [f"book {n}" for n in range(30, 40, 2)]
assert store.delete(["7"])
assert store.similarity_search("book 7", k=1)[0].page_content != "book 7"

print("done")
