"""Two layers of Django Channels as in the guide, each at one of the nodes whose URLs are the arguments, and each with a consumer."""

import asyncio
import os
import sys
from pathlib import Path
from typing import Any

import redis
from django.utils.module_loading import import_string

GUIDE = (Path(__file__).resolve().parents[3] / "docs/guides/messages.md").read_text().split("```python\n")[1].split("```")[0]


def layer_at(url: str) -> Any:
    os.environ["REDIS_URL"] = url
    settings: dict[str, Any] = {"os": os}
    exec(GUIDE, settings)
    return import_string(settings["CHANNEL_LAYERS"]["default"]["BACKEND"])(**settings["CHANNEL_LAYERS"]["default"]["CONFIG"])


async def main() -> None:
    consumers = [(layer, await layer.new_channel()) for layer in map(layer_at, sys.argv[1:])]
    for layer, channel in consumers:
        await layer.group_add("lobby", channel)
    # The layer does not wait for its subscriptions.
    while redis.from_url(sys.argv[1]).pubsub_numsub("asgi__group__lobby")[0][1] < 2:
        await asyncio.sleep(0.05)
    for number, (sender, _) in enumerate(consumers):
        await sender.group_send("lobby", message := {"type": "chat.message", "number": number})
        assert [await layer.receive(channel) for layer, channel in consumers] == [message] * 2
    (sender, _), (layer, channel) = consumers
    await sender.send(channel, {"type": "private"})
    assert await layer.receive(channel) == {"type": "private"}


asyncio.run(main())
