"""Exceeds a limit of Flask-Limiter with each of its strategies, and resets it."""
import sys

from flask import Flask
from flask_limiter import Limiter
from flask_limiter.util import get_remote_address

for strategy in ["fixed-window", "moving-window", "sliding-window-counter"]:
    app = Flask(strategy)
    limiter = Limiter(get_remote_address, app=app, storage_uri=f"redis://127.0.0.1:{sys.argv[1]}", strategy=strategy)

    @app.route("/")
    @limiter.limit("2 per day")
    def index():
        return "ok"

    client = app.test_client()
    for _ in range(2):
        statuses = [client.get("/").status_code for _ in range(3)]
        assert statuses == [200, 200, 429], (strategy, statuses)
        limiter.reset()
print("done")
