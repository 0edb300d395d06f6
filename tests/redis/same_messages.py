"""Sends the same seeded commands about channels to Kahuna and to a real server, for same_replies.py.

A message may come later than the reply to a later command, so messages are compared once a subscription has ended. The order of
the patterns that match one message, and that in which all subscriptions end, may vary.
"""

from __future__ import annotations

import random
from typing import Sequence

from resp import Connection, Error, Typed

CHANNELS = [b"a", b"ab", b"a/b", b"a%2Fb", b"b\0\xff", b"%c", b"", b"a*"]
PATTERNS = [b"*", b"a*", b"a?", b"[ab]*b", b"a\\*", b"", b"a/b"]
END = b"the end of a reply"


def content(frame: object) -> list:
    inner = frame.content if isinstance(frame, Typed) else frame
    return inner if isinstance(inner, list) else [inner]


def plain(frame: object) -> object:
    if isinstance(frame, list):
        return [plain(item) for item in frame]
    return frame.prefix if isinstance(frame, Error) else frame


class Listener:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._messages: list = []

    def ask(self, commands: Sequence[Sequence]) -> list:
        self._connection.send([*commands, ["PING", END]])
        replies = []
        while END not in content(frame := self._connection.read()):
            (self._messages if content(frame)[:1] in ([b"message"], [b"pmessage"]) else replies).append(frame)
        first = commands[0]
        if len(first) == 1 and first[0].endswith("UNSUBSCRIBE"):
            return [sorted(repr(content(one)[1]) for one in replies), [(type(one), content(one)[::2]) for one in replies]]
        if first[:2] == ["PUBSUB", "CHANNELS"] and isinstance(replies[0], list):
            replies[0].sort()
        return [] if first[0] == "HELLO" else plain([*replies, frame])

    def take_messages(self) -> list:
        self.ask([["SUBSCRIBE", "last"], ["UNSUBSCRIBE", "last"]])
        messages, self._messages = self._messages, []
        numbers = [int(content(message)[-1].split()[0]) for message in messages]
        return [numbers, sorted(map(repr, messages))]


def random_commands(dice: random.Random, number: int) -> list[list]:
    def some(names: list[bytes], least: int) -> list[bytes]:
        return dice.choices(names, k=dice.randint(least, 3))

    def publish(offset: int) -> list:
        return ["PUBLISH", dice.choice(CHANNELS), b"%d \r\n\0" % (10 * number + offset)]

    script = "redis.call('PUBLISH', ARGV[1], ARGV[2]) return redis.call('incr', KEYS[1])"
    return dice.choice([
        [["SUBSCRIBE", *some(CHANNELS, 0)]], [["PSUBSCRIBE", *some(PATTERNS, 0)]],
        *[[["UNSUBSCRIBE", *some(CHANNELS, 0)]], [["PUNSUBSCRIBE", *some(PATTERNS, 0)]], [publish(offset) for offset in range(4)]] * 2,
        [["PUBSUB", "NUMSUB", *some(CHANNELS, 0)]], [["PUBSUB", "NUMPAT"]], [["PUBSUB", "CHANNELS", *some(PATTERNS, 0)]],
        [["PUBSUB", dice.choice(["NUMPAT", "OTHER"]), "x"], ["PUBLISH", "a"], ["PING"], ["PING", "a", "b"], ["GET", "absent"]],
        [["MULTI"], publish(0), ["SET", "published", 1], publish(1), ["EVAL", script, 1, "published", *publish(2)[1:]], publish(3),
         [dice.choice(["EXEC", "EXEC", "DISCARD"])]],
        [["SELECT", dice.choice([1, 100])], ["SET", "published", 1], ["EVAL", script, 1, "published", *publish(0)[1:]]],
    ])


def compare_messages(seed: int, real: Sequence[Connection], ours: Sequence[Connection], rounds: int) -> None:
    """Each side needs three connections to one node, and must have no other subscribers. The last connection never subscribes."""
    dice = random.Random(seed)
    pairs = [(Listener(one), Listener(other)) for one, other in zip(real, ours)]

    def require_same(what: object, expected: object, got: object) -> None:
        assert expected == got, f"seed {seed}: {what!r}\n  expected {expected!r}\n  got      {got!r}"

    def begin_anew(pair: tuple[Listener, Listener]) -> None:
        require_same("the messages", *(side.take_messages() for side in pair))
        for commands in ([["RESET"]], [["HELLO", dice.choice([2, 3])]]):
            require_same(commands, *(side.ask(commands) for side in pair))

    for number in range(rounds):
        commands = random_commands(dice, number)
        # Redis 7.0 sends a connection's own messages within the reply to its EXEC or script.
        is_publishing = any(words[0] == "EVAL" for words in commands)
        pair = pairs[2] if is_publishing else dice.choice(pairs[:2] if commands[0][0].endswith("SUBSCRIBE") else pairs)
        require_same(commands, *(side.ask(commands) for side in pair))
        if number % 16 == 0:
            begin_anew(dice.choice(pairs))
    for pair in pairs:
        begin_anew(pair)
