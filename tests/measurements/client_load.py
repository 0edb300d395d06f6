"""One load of tests/measurements/clients.py: INTERFACE transactions|new-clients ADDRESSES SECONDS.

A transaction moves one unit between two of 1,000 accounts. A new client sets one key of a single bucket, so that one partition has to
remember all of them.
"""

from __future__ import annotations

import asyncio
import json
import random
import secrets
import subprocess
import sys
import time
from collections import Counter
from typing import Awaitable, Callable
from urllib.parse import urlsplit

import kahuna
import kahuna.aio

INTERFACE, WORK, ADDRESSES, SECONDS = sys.argv[1:]
CALLERS = 8

Step = Callable[[], Awaitable[object]]


def two_accounts() -> list[str]:
    return [f"accounts-{INTERFACE}/{number}" for number in sorted(random.sample(range(1000), 2))]


def some_key() -> str:
    return f"new-clients/{random.randrange(1000)}"


async def http_step() -> Step:
    """Requests on one connection, as a program without a client library sends them."""
    node = urlsplit(random.choice(ADDRESSES.split(",")))
    reader, writer = await asyncio.open_connection(node.hostname, node.port)

    async def step() -> None:
        if WORK == "transactions":
            operations = [{"op": "add", "key": key, "value": by} for key, by in zip(two_accounts(), (1, -1))]
            line, body = "POST /v1/transaction HTTP/1.1", json.dumps({"operations": operations})
        else:
            line, body = f"PUT /v1/keys/{some_key()} HTTP/1.1\r\nKahuna-Request: client={secrets.token_hex(8)}, number=1", "1"
        writer.write(f"{line}\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        answer = json.loads((await reader.readuntil(b"}\n")).partition(b"\r\n\r\n")[2])
        # A lost conflict is no refusal: the caller begins again.
        if answer["status"] == "error" and answer["code"] != "aborted":
            raise RuntimeError(answer["code"])

    return step


def asyncio_step(db: kahuna.aio.Client) -> Step:
    async def transfer(t: kahuna.aio.Transaction) -> None:
        for key, by in zip(two_accounts(), (1, -1)):
            entry = await t.get(key)
            await t.set(key, str(by + (int(entry.text) if entry else 0)))

    async def set_by_new_client() -> None:
        async with kahuna.aio.connect(ADDRESSES) as new:
            await new.set(some_key(), "1")

    return (lambda: db.transaction(transfer)) if WORK == "transactions" else set_by_new_client


def blocking_step() -> Step:
    db = kahuna.connect(ADDRESSES) if INTERFACE == "python" else None

    async def step() -> None:
        if db is None:
            subprocess.run([*ADDRESSES.split(), "set", some_key(), "1"], check=True, stdout=subprocess.DEVNULL)
        elif WORK == "transactions":
            db.transaction(lambda t: [t.add(key, by) for key, by in zip(two_accounts(), (1, -1))])
        else:
            with kahuna.connect(ADDRESSES) as new:
                new.set(some_key(), "1")

    return step


async def main() -> None:
    if INTERFACE == "http":
        steps = [await http_step() for _ in range(CALLERS)]
    elif INTERFACE == "asyncio":
        steps = [asyncio_step(kahuna.aio.connect(ADDRESSES))] * CALLERS
    else:
        steps = [blocking_step()]
    done, errors, end = 0, Counter[str](), time.monotonic() + float(SECONDS)

    async def repeat(step: Step) -> None:
        nonlocal done
        while time.monotonic() < end:
            try:
                await step()
                done += 1
            except Exception as error:
                errors[repr(error)[:120]] += 1

    await asyncio.gather(*map(repeat, steps))
    print(json.dumps({"done": done, "errors": errors}))


asyncio.run(main())
