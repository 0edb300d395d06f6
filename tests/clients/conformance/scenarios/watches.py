"""Watches and mirrors of the keys that other scenarios keep busy. What they report is compared with the keys' history."""

from __future__ import annotations

import asyncio
import random
from dataclasses import dataclass, field
from operator import itemgetter

from clients import Client, Clients
from driver_process import Call
from http_messages import Json
from scenarios import Scenario
from scenarios.keys import Keys
from scenarios.transactions import Transactions
from seed import Seed, eventually, together


@dataclass
class Follower:
    """A watch or a mirror, and what it has reported."""

    call: Call
    client: Client
    buckets: list[str]
    begun: int | None = None
    changes: list[Json] = field(default_factory=list)  # of a watch
    states: list[Json] = field(default_factory=list)  # of a mirror

    def has_seen(self, keys: list[str]) -> bool:
        if self.states:
            return self.states[-1]["is_current"] and set(keys) <= {entry["key"] for entry in self.states[-1]["entries"]}
        return set(keys) <= {change["key"] for change in self.changes}


def bucket_of(key: str) -> str:
    return key.rpartition("/")[0]


def normal(told: Json, kind: str) -> Json:
    """A change or an entry as the checker takes it."""
    revision = told.get("revision")
    return {
        "kind": kind,
        "key": told.get("key") or "",
        "value": told.get("value") or "",
        "revision": -1 if revision is None else revision,
        "modified": int(told.get("modified") or 0),
    }


def state_after(changes: list[Json]) -> dict[str, Json]:
    state: dict[str, Json] = {}
    for change in changes:
        if change["kind"] == "reset":
            state.clear()
        elif change["kind"] == "deleted":
            state.pop(change["key"], None)
        else:
            state[change["key"]] = {**change, "kind": "is"}
    return state


class Watches(Scenario):
    def __init__(self, seed: Seed, clients: Clients, registers: Keys, lists: Transactions) -> None:
        self._seed = seed
        self._clients = clients
        self._registers = registers
        self._prefix = f"{seed.prefix}watched/"
        self._buckets = [registers.bucket, *lists.buckets]
        self._last_keys = [f"{bucket}/end" for bucket in self._buckets]
        self._keys = [*registers.keys, *lists.keys, *self._last_keys]
        self._followers: list[Follower] = []
        self._lasting: list[tuple[Follower, asyncio.Future[None]]] = []
        self._written: list[Json] = []
        seed.quota.update({"watched changes": 15, **({"mirrored states": 5} if clients.has_mirror else {})})

    async def load(self) -> None:
        lasting = ["watch", "watch with state", *(["mirror"] if self._clients.has_mirror else [])]
        await together(self._watch_briefly(self._seed.dice("watches")), *(self._follow_to_the_end(kind) for kind in lasting))

    async def settle(self) -> None:
        await together(*(self._seed.nodes.ask("PUT", f"/v1/keys/{key}", "0", {"If-None-Match": "*"}) for key in self._last_keys))
        await together(*(self._see_the_end(follower, listening) for follower, listening in self._lasting))
        histories = await together(*(self._seed.changes_of(key) for key in self._keys))
        self._written = sorted((normal(one, one["kind"]) for changes in histories for one in changes), key=itemgetter("modified"))
        for change in self._written:
            self._seed.record("written", **change)
        for follower in self._followers:
            if follower.states:
                self._record_mirror(follower)
            elif follower.changes:
                for bucket in follower.buckets:
                    self._record_watch(follower, bucket)

    # --- following

    def _start(self, client: Client, dice: random.Random, kind: str, ready: bool) -> Follower:
        bucket = dice.choice((self._registers.bucket, None if kind == "mirror" else dice.choice(self._buckets), None))
        if kind == "mirror":
            call = self._clients.start(client, "mirror", prefix=f"{bucket}/" if bucket else self._prefix)
        else:
            what = {"bucket": bucket} if bucket else {"prefix": self._prefix}
            # Only `current` shows where a state ends.
            state = kind == "watch with state"
            call = self._clients.start(client, "watch", **what, state=state, current=dice.random() < 0.5 or state, ready=ready)
        self._followers.append(Follower(call, client, [bucket] if bucket else self._buckets))
        return self._followers[-1]

    async def _listen(self, follower: Follower) -> None:
        call = follower.call
        while event := await call.next():
            if event.name == "begun":
                follower.begun = event.at
            elif event.name == "state":
                follower.states.append(event.data)
                self._seed.successes["mirrored states"] += 1
            else:
                follower.changes.append(normal(event.data, event.data["kind"]))
                self._seed.successes["watched changes"] += event.data["kind"] == "set"
        await self._clients.finish(call)
        was_running = follower.begun is not None and call.request.get("ready", True) or any(one["modified"] for one in follower.changes)
        if (was_running or not call.error) and not call.is_cancelled and not follower.client.is_closed:
            self._seed.violations.append(f"{call} ended by itself: {call.error}")

    async def _follow_to_the_end(self, kind: str) -> None:
        dice = self._seed.dice(kind)
        while await self._seed.keep_pace(dice, 0.05):
            follower = self._start(self._clients.lasting, dice, kind, True)
            listening = asyncio.ensure_future(self._listen(follower))
            while not listening.done():
                if not await self._seed.keep_pace(dice, 0.1) and follower.begun is not None:
                    return self._lasting.append((follower, listening))
                if kind == "mirror" and follower.begun is not None:
                    follower.call.tell(read=True)
            listening.result()

    async def _watch_briefly(self, dice: random.Random) -> None:
        while await self._seed.keep_pace(dice, 0.05):
            client = self._clients.pick(dice)
            follower = self._start(client, dice, dice.choice(("watch", "watch", "watch with state")), dice.random() < 0.3)
            await follower.call.peek()
            listening = asyncio.ensure_future(self._listen(follower))
            # The watch has to report the client's very next write.
            await self._registers.set(client, dice)
            await asyncio.wait([listening], timeout=dice.uniform(0.1, 0.8))
            follower.call.cancel()
            await listening

    async def _see_the_end(self, follower: Follower, listening: asyncio.Future[None]) -> None:
        async def has_seen_all() -> bool:
            if follower.call.request["op"] == "mirror":
                follower.call.tell(read=True)
            return listening.done() or follower.has_seen([f"{bucket}/end" for bucket in follower.buckets])

        if not await eventually(has_seen_all):
            self._seed.violations.append(f"{follower.call} did not catch up after the faults had ended")
        follower.call.cancel()
        await listening

    # --- records for the checker

    def _written_before(self, follower: Follower, buckets: list[str]) -> int:
        """The last commit timestamp that was acknowledged before the call."""
        writes = self._registers.writes if self._registers.bucket in buckets else []
        return max((write.modified for write in writes if write.ended < follower.call.began), default=0)

    def _record_state(self, follower: Follower, buckets: list[str], state: dict[str, Json], upto: int, written_before: int) -> None:
        keys = {key: state.get(key) for key in (*self._keys, *state) if bucket_of(key) in buckets or key in state}
        self._seed.record("state", who=str(follower.call), keys=keys, upto=upto, written_before=written_before)

    def _record_watch(self, follower: Follower, bucket: str) -> None:
        """Cuts what was reported into pieces that end at each `current`."""
        # A change of a key that is not watched stays in, so that the checker objects to it.
        others = [one for one in follower.buckets if one != bucket]
        told = [change for change in follower.changes if bucket_of(change["key"]) not in others]
        written_before = self._written_before(follower, [bucket])
        if follower.call.request["state"]:
            end = next((place for place, change in enumerate(told) if change["kind"] == "current"), None)
            if end is None:
                return
            after = max(change["modified"] for change in told[: end + 1])
            self._record_state(follower, [bucket], state_after(told[:end]), after, written_before)
            told = told[end + 1:]
        elif told:
            first = told[0]["modified"] - (told[0]["kind"] != "current")
            after = max(written_before, min([first, *(modified - 1 for modified in self._promised(follower, bucket))]))
        piece: list[Json] = []
        for change in told:
            if change["kind"] != "current":
                piece.append(change)
                continue
            # After a reconnection, `current` may lag behind changes that were reported already.
            count = max((place + 1 for place, one in enumerate(piece) if one["modified"] <= change["modified"]), default=0)
            after = self._record_changes(follower, bucket, after, change["modified"], piece[:count])
            piece = piece[count:]
        if piece:
            # The watch may have been stopped within the changes of its last commit.
            last = max(change["modified"] for change in piece)
            self._record_changes(follower, bucket, after, last - 1, [change for change in piece if change["modified"] < last])

    def _promised(self, follower: Follower, bucket: str) -> list[int]:
        """The commit timestamps of the writes that certainly came after the watch had begun."""
        if bucket != self._registers.bucket or follower.begun is None:
            return []
        is_ready = follower.call.request["ready"]
        writes = self._registers.writes
        return [write.modified for write in writes if write.began >= follower.begun and (is_ready or write.client is follower.client)]

    def _record_changes(self, follower: Follower, bucket: str, after: int, upto: int, changes: list[Json]) -> int:
        upto = max(after, upto)
        self._seed.record("changes", who=str(follower.call), bucket=bucket, after=after, upto=upto, changes=changes)
        return upto

    def _record_mirror(self, follower: Follower) -> None:
        """Each state must be that of one moment, which does not go back. A mirror does not name it, so this takes the first that can be."""
        written = [change for change in self._written if bucket_of(change["key"]) in follower.buckets]
        moment = self._written_before(follower, follower.buckets)
        for told in follower.states:
            state = {entry["key"]: normal(entry, "is") for entry in told["entries"]}
            earliest = max([moment, *(entry["modified"] for entry in state.values())])
            moments = [earliest, *(change["modified"] for change in written if change["modified"] > earliest)]
            fitting = (at for at in moments if state_after([one for one in written if one["modified"] <= at]).keys() == state.keys())
            before, moment = moment, next(fitting, earliest)
            self._record_state(follower, follower.buckets, state, moment, before)
