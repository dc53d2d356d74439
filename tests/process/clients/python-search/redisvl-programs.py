"""RedisVL's index and queries, on hashes and on JSON."""

import sys

import numpy as np
from redisvl.index import SearchIndex
from redisvl.query import CountQuery, FilterQuery, RangeQuery, TextQuery, VectorQuery
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text

first, second = (f"redis://127.0.0.1:{port}" for port in sys.argv[1:3])
fields = [
    {"name": "name", "type": "tag"},
    {"name": "job", "type": "text"},
    {"name": "age", "type": "numeric"},
    {"name": "office", "type": "geo"},
    {"name": "taste", "type": "vector", "attrs": {"dims": 2, "algorithm": "hnsw", "distance_metric": "l2"}},
]


def names(query):
    return [found["name"] for found in index.query(query)]


for storage in ("hash", "json"):
    schema = {"index": {"name": storage, "prefix": storage, "storage_type": storage}, "fields": fields}
    written = SearchIndex.from_dict(schema, redis_url=first)
    written.create()
    encode = list if storage == "json" else lambda taste: np.array(taste, dtype=np.float32).tobytes()
    jobs = ["senior engineer", "doctor", "engineering manager"]
    people = [
        {"name": f"p{n}", "job": jobs[n % 3], "age": 20 + n, "office": f"{n},50", "taste": encode([n, 0.5])}
        for n in range(30)
    ]
    written.load(people, id_field="name")

    index = SearchIndex.from_existing(storage, redis_url=second)
    shown = {"return_fields": ["name"]}
    assert names(VectorQuery([10.1, 0.5], "taste", num_results=3, **shown)) == ["p10", "p11", "p9"]
    assert names(VectorQuery([0, 0], "taste", filter_expression=Num("age") > 47, **shown)) == ["p28", "p29"]
    assert names(RangeQuery([4.9, 0.5], "taste", distance_threshold=1, **shown)) == ["p5", "p4"]
    assert names(FilterQuery(Geo("office") == GeoRadius(3, 50, 10, "km"), **shown)) == ["p3"]
    assert names(FilterQuery(Tag("name") == ["p2", "p1"], sort_by="age", **shown)) == ["p1", "p2"]
    assert len(names(TextQuery("doctor", "job", stopwords=None, num_results=30, **shown))) == 10
    assert index.query(CountQuery(Text("job") % "engin*")) == 20
    assert index.info()["num_docs"] == 30
    index.delete(drop=True)
    assert not index.exists()
    assert index.client.exists(index.key("p1")) == 0

print("done")
