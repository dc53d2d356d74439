"""Sends to a group whose members use different nodes, with both layers of Django Channels, and flushes them."""
import asyncio
import sys

from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from redis import Redis

hosts = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
redis = Redis(*hosts[0])


async def group_send(layer_class):
    layers = [layer_class(hosts=[host]) for host in hosts]
    channels = [await layer.new_channel() for layer in layers]
    for layer, channel in zip(layers, channels):
        await layer.group_add("room", channel)
    # The pub/sub layer does not wait until its subscriptions are confirmed.
    while layer_class is RedisPubSubChannelLayer and redis.pubsub_numsub("asgi__group__room")[0][1] < len(layers):
        await asyncio.sleep(0.01)
    message = {"type": "chat.message", "text": "hello"}
    await layers[0].group_send("room", message)
    for layer, channel in zip(layers, channels):
        assert await layer.receive(channel) == message
    return layers


async def main():
    for layer in await group_send(RedisPubSubChannelLayer):
        await layer.flush()
    layers = await group_send(RedisChannelLayer)
    await layers[0].send("unread", {"type": "chat.message"})
    assert redis.keys("asgi*") != []
    for layer in layers:
        await layer.flush()
    assert redis.keys("asgi*") == []


asyncio.run(main())
print("done")
