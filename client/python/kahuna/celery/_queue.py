"""The stored form of a queue. All its keys are in one bucket, so each change is a transaction of one partition.

    NUMBER                  a message that waits
    head                    [the number of such messages, the first NUMBER of each lane]; it is absent if none waits
    taken-OWNER-NUMBER.TAKE a message that a consumer has taken, and has not acknowledged
    consumer-OWNER          says that this consumer may have such messages
    consumer-OWNER-alive    belongs to the consumer's session; without it the consumer can take nothing

A NUMBER consists of a lane, a time and random digits, and is never used again. Each priority has a lane for returned messages, and after
it one for new messages. Reads begin at the numbers in `head`, so they never pass over the deleted keys of earlier messages.

Each write here may be repeated, and may arrive late.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import secrets
import time
from dataclasses import dataclass
from typing import Iterable, Iterator, NamedTuple

from .. import Entry, Lost, RolledBack
from ._store import Store

LANE_DIGITS = 2
BATCH_MAX = 32
# A batch ends with the message that exceeds this size, so it stays within the limit on the writes of a transaction.
BATCH_BYTES = 512 * 1024

READ_HEAD = """
LET head = GET @head
IF head == null THEN LET head = '[0, []]' END
LET size = from_json(head, 0)
LET first = null
LET firsts = []
FOR other IN from_json(head, 1) DO
  IF starts_with(other, @lane) THEN LET first = other ELSE LET firsts = append(firsts, other) END
END
"""

INSERT_ONE = """
SET @key{0} message EX @life
LET size = size + 1
IF first == null || @number{0} < first THEN LET first = @number{0} END
"""
# A key keeps its revision when it is deleted. So the script recognizes a repetition even after a consumer has taken the message.
PUT_ONE = "LET message = @message" + INSERT_ONE + "LET stored = GET @key{0} IF rev(stored) > 0 THEN ROLLBACK END\n"
GIVE_BACK_ONE = "LET message = GET @old{0} IF message != null THEN DELETE @old{0}" + INSERT_ONE + "END\n"
WRITE_HEAD = "IF first != null THEN SET @head to_json([size, append(firsts, first)]) EX @life END"

BEGIN_TAKING = """
LET is_alive = EXISTS @alive
IF NOT is_alive THEN RETURN null END
SET @consumer '' NX EX @life
"""
TAKE_ONE = """
LET message = GET @key{0}
IF message != null THEN SET @taken{0} message EX @life DELETE @key{0} LET size = size - 1 END
LET is_taken = EXISTS @taken{0}
LET results = append(results, is_taken)
"""
DROP_ONE = """
DELETE @key{0}
IF NOT DELETED THEN LET results = append(results, false) ELSE LET results = append(results, true) LET size = size - 1 END
"""
ADVANCE_HEAD = """
IF first != null THEN
  LET start = concat(@bucket, '/')
  LET rest = GET BY BUCKET @bucket AFTER concat(start, substring(first, 0, len(first) - 1)) BEFORE concat(start, @lane, ':') LIMIT 1
  IF count(rest) > 0 THEN LET firsts = append(firsts, substring(key_of(rest[0]), len(start))) END
  IF count(firsts) == 0 THEN DELETE @head ELSE SET @head to_json([max(size, 1), firsts]) EX @life END
END
RETURN results
"""

_last_time = 0


def new_number(priority: int, is_returned: bool) -> str:
    """The numbers that a thread gets for one lane rise, even if the clock is coarse or is set back."""
    global _last_time
    _last_time = moment = max(time.time_ns(), _last_time + 1)
    return f"{2 * priority + (not is_returned):0{LANE_DIGITS}}{moment:020}{secrets.randbelow(10 ** 12):012}"


def lane_of(key: str) -> int:
    return int(key.rpartition("/")[2].rpartition("-")[2][:LANE_DIGITS])


def batches(entries: Iterable[Entry]) -> Iterator[list[Entry]]:
    """Each batch has messages of one lane, and fits into a script."""
    for _, lane in itertools.groupby(entries, lambda entry: lane_of(entry.key)):
        batch, size = [], 0
        for entry in lane:
            batch.append(entry)
            size += len(entry.value)
            if size > BATCH_BYTES or len(batch) == BATCH_MAX:
                yield batch
                batch, size = [], 0
        if batch:
            yield batch


class Head(NamedTuple):
    size: int
    first: str  # the number of the next message

    @staticmethod
    def of(value: bytes) -> Head:
        size, firsts = json.loads(value)
        return Head(size, min(firsts))


class Taken(NamedTuple):
    key: str
    message: bytes

    @property
    def was_returned(self) -> bool:
        return lane_of(self.key) % 2 == 0


@dataclass(frozen=True)
class Queue:
    """A method that does not say otherwise makes one try."""

    store: Store
    name: str
    life_ms: int = 0  # after which the keys of a temporary queue expire

    @property
    def bucket(self) -> str:
        return self.store.name("queues", self.name)

    def key(self, name: str) -> str:
        return f"{self.bucket}/{name}"

    def alive_key(self, owner: str) -> str:
        return self.key(f"consumer-{owner}-alive")

    def head(self) -> Head | None:
        entry = self.store.db.get(self.key("head"))
        return Head.of(entry.value) if entry else None

    def put(self, message: str, priority: int) -> None:
        """Retries through an outage."""
        number = new_number(priority, is_returned=False)
        self.store.retry(lambda: self._insert(PUT_ONE, [number], message=message))

    def finish(self, taken: str) -> None:
        self.store.db.delete(taken)

    def give_back(self, *taken: str) -> None:
        """The messages have one priority."""
        numbers = [new_number(lane_of(key) // 2, is_returned=True) for key in taken]
        self._insert(GIVE_BACK_ONE, numbers, **{f"old{index}": key for index, key in enumerate(taken)})

    def peek(self, head: Head, count: int) -> list[Entry]:
        """Returns the first messages of the first lane."""
        return next(batches(self._between(head.first[:-1], head.first[:LANE_DIGITS] + ":", min(count, BATCH_MAX))), [])

    def take(self, owner: str, take_id: str, head: Head, batch: list[Entry]) -> list[Taken]:
        """Returns those messages of the batch that this try, or an earlier one with the same id, has taken."""
        taken = [Taken(self.key(f"taken-{owner}-{entry.key.rpartition('/')[2]}.{take_id}"), entry.value) for entry in batch]
        keys = {f"taken{index}": one.key for index, one in enumerate(taken)}
        results = self._remove(BEGIN_TAKING, TAKE_ONE, head, batch, alive=self.alive_key(owner), consumer=self._consumer_key(owner), **keys)
        if results is None:
            raise self.loss()
        return [*itertools.compress(taken, results)]

    def loss(self) -> Lost:
        return Lost(f"the session of this consumer of {self.name} has ended, so its messages return to the queue; connect again")

    def purge(self) -> int:
        """Deletes the messages that wait, and returns their number. It ends even while producers add messages."""
        dropped, head = 0, self.head()
        size = head.size if head else 0
        while head and dropped < size:
            dropped += sum(self._remove("", DROP_ONE, head, self.peek(head, size - dropped)) or ())
            head = self.head()
        return dropped

    def recover(self) -> int:
        """Gives back the messages of the consumers whose sessions have ended. Returns the number of the other consumers."""
        keys = {entry.key for entry in self._between("consumer-", "consumer.")}
        owners = {key.rpartition("/")[2].split("-")[1] for key in keys}
        dead = {owner for owner in owners if self.alive_key(owner) not in keys}
        for owner in dead:
            self.release(owner)
        return len(owners - dead)

    def release(self, owner: str) -> None:
        """Gives back all messages of a consumer whose session has ended."""
        for batch in batches(self._between(f"taken-{owner}-", f"taken-{owner}.")):
            self.give_back(*(entry.key for entry in batch))
        self.store.db.delete(self._consumer_key(owner))

    def _consumer_key(self, owner: str) -> str:
        return self.key(f"consumer-{owner}")

    def _between(self, after: str, before: str, limit: int | None = None) -> Iterator[Entry]:
        return self.store.db.list(bucket=self.bucket, after=self.key(after), before=self.key(before), limit=limit)

    def _insert(self, step: str, numbers: list[str], **parameters: str) -> None:
        script = "".join(["STRICT", READ_HEAD, *map(step.format, range(len(numbers))), WRITE_HEAD])
        for index, number in enumerate(numbers):
            parameters.update({f"key{index}": self.key(number), f"number{index}": number})
        with contextlib.suppress(RolledBack):
            self.store.db.script(script, {**self._parameters(numbers[0]), **parameters})

    def _remove(self, beginning: str, step: str, head: Head, batch: list[Entry], **others: str) -> list[bool] | None:
        """An empty batch still advances the head, whose first message may have expired."""
        script = "".join(["STRICT LET results = []", beginning, READ_HEAD, *map(step.format, range(len(batch))), ADVANCE_HEAD])
        keys = {f"key{index}": entry.key for index, entry in enumerate(batch)}
        results: list[bool] | None = self.store.db.script(script, {**self._parameters(head.first), "bucket": self.bucket, **keys, **others})
        return results

    def _parameters(self, number: str) -> dict[str, str]:
        return {"head": self.key("head"), "lane": number[:LANE_DIGITS], "life": str(self.life_ms)}
