"""Every intended difference from Redis 7.0, each with a case that shows it. Run this file to try the cases on both.

The sizes beyond which Kahuna refuses a request are in docs/reference/limits.md, and tests/limits tries them. These
differences do not show on one connection:

- EVAL makes a script known only to its node, and SCRIPT LOAD to other nodes only in its database (port_test.py).
- A client that does not read is no longer read from (port_test.py).
- A bulk command that exceeds a transaction's limits is not atomic, and such an MSET is refused (parts_test.py).
- The order of pairs and next can change from one call of a script to the next.
- An unknown outcome closes the connection (faults_test.py).
- KEYS, DBSIZE and FLUSHDB are not atomic.
- PUBLISH counts only the subscribers at its own node (channels_test.py), and none in a script.
- A message may come after the reply to a later PING (same_messages.py).

Valkey 9 departs from Redis 7.0 in two ways that the random commands meet, and Kahuna follows Redis. In Valkey, MULTI or WATCH
within a transaction aborts it, and GETEX checks its time before it looks for the key.
"""

from __future__ import annotations

import hashlib
import unittest
from typing import NamedTuple

from servers import RealServer, debians_server, start_cluster
from resp import OK, Connection, Error, encode
from same_replies import essence

ERR, EXECABORT, CLOSED = Error("ERR"), Error("EXECABORT"), "the connection is closed"


class Difference(NamedTuple):
    rule: str
    commands: list  # each as a list of words, as words with spaces between them, or as the bytes to send
    redis: object  # the last reply, or a function that accepts it
    kahuna: object


def lua(text: str, *keys: str) -> list:
    return ["EVAL", text, len(keys), *keys]


def succeeds(reply: object) -> bool:
    return not isinstance(reply, Error) and reply != CLOSED


DIFFERENCES = [
    # Connections
    *(Difference("Only the commands of the manual exist.", [command], succeeds, ERR) for command in (
        "LPUSH k v", "SADD k v", "ZADD k 1 v", "XADD k * f v", "BLPOP k 0.01", "SPUBLISH c v", "SSUBSCRIBE c", "APPEND k v",
        "HSTRLEN k f", "FLUSHALL", "CONFIG GET save", "CLIENT TRACKING ON", "SCRIPT FLUSH")),
    Difference("CLIENT SETINFO exists, as in Redis 7.2.", ["CLIENT SETINFO LIB-NAME mine"], ERR, OK),
    Difference("The databases are 0 to 15 and 100 to 115.", ["SELECT 16"], OK, ERR),
    Difference("An inline command other than PING closes the connection.", [b"SET k v\r\n", "GET k"], b"v", CLOSED),
    Difference("INFO has fewer figures.", ["INFO stats"], lambda text: b"keyspace_hits" in text,
               lambda text: b"evicted_keys" in text and b"keyspace_hits" not in text),

    # Keys
    *(Difference("There are conditions on values, as in Redis 8.4 and Valkey 9.", ["SET k v", command], ERR, succeeds)
      for command in ("SET k w IFEQ v", "SET k w IFNE x", "DELIFEQ k v", "DELEX k IFEQ v")),
    Difference("HSCAN returns all fields at once.", [["HSET", "k", *range(2000)], "HSCAN k 0"],
               lambda page: len(page[1]) < 2000, lambda page: len(page[1]) == 2000),
    Difference("Keys that begin with __kahuna: are reserved.", ["SET __kahuna:k v"], OK, ERR),
    Difference("An expiry is at most 100 years away.", ["SET k v EX 4000000000"], OK, ERR),
    Difference("Fields are in the order of their names.", ["HSET k b 1 a 2", "HGETALL k"], b"b 1 a 2".split(), b"a 2 b 1".split()),
    Difference("SCAN without COUNT returns up to 1,000 keys.", [["MSET", *range(400)], "SCAN 0"],
               lambda page: len(page[1]) < 200, lambda page: len(page[1]) == 200),
    Difference("SCAN takes only a cursor that it has returned.", ["SCAN 12345"], [b"0", []], ERR),

    # Transactions
    *(Difference("A transaction has no commands about a whole database, the connection or stored scripts.", ["MULTI", command, "EXEC"],
                 succeeds, EXECABORT)
      for command in ("SCAN 0", "KEYS *", "DBSIZE", "FLUSHDB", "SCRIPT LOAD return", "HELLO 2", "AUTH word", "CLIENT SETNAME mine",
                      "INFO", "SUBSCRIBE c", "UNSUBSCRIBE", "PUBSUB NUMPAT")),
    Difference("A failed WATCH aborts the next transaction.", ["WATCH __kahuna:k", "MULTI", "EXEC"], [], EXECABORT),

    # Channels
    Difference("A subscriber keeps its protocol.", ["HELLO 3", "SUBSCRIBE c", "HELLO 2"], succeeds, ERR),
    Difference("A script must name PUBLISH as a whole word.", [lua("return redis.call('pub' .. 'lish', 'c', 1)")], 0, ERR),

    # Scripts
    Difference("A script that fails changes nothing.", [lua("redis.call('set', KEYS[1], 'v') error('failed')", "k"), "GET k"], b"v", None),
    Difference("A script uses only its KEYS.", [lua("return redis.call('get', 'k')")], None, ERR),
    *(Difference("A script has no commands about a database or the server.", [lua(f"return redis.call({words})")], succeeds, ERR)
      for words in ("'scan', 0", "'keys', '*'", "'dbsize'", "'flushdb'", "'select', 1", "'info'")),
    *(Difference("A script has only the functions of the manual.", [lua(f"return {call}")], succeeds, ERR) for call in (
        "pcall(type, 1)", "cjson.encode(1)", "string.find('a', 'a')", "string.format('%d', 1)", "table.concat({})", "math.random(5)",
        "loadstring('return 1')()", "setmetatable({}, {})", "redis.sha1hex('')", "redis.setresp(3)", "assert(1)")),
    Difference("A script has no line with flags.", [lua("#!lua\nreturn 1")], 1, ERR),
    Difference("A table is an array, a status or an error.", [lua("return {{double=1.5}, {map={a=1}}}")], [b"1.5", [b"a", 1]], [[], []]),
    Difference("The language is Lua 5.4.", [lua("return 7 // 2")], ERR, 3),
    *(Difference("Lua 5.4 refuses some things that 5.1 takes.", [lua(f"return {value}")], succeeds, ERR) for value in (
        "1 % 0", "string.sub('abc', 1.5)", "table.insert({}, 5, 1)", "math.mod(7, 3)", "math.atan2(1, 1)", r"'\q'")),
    Difference("Infinity has no text that tonumber reads.", [lua("return type(tonumber('inf'))")], b"number", b"nil"),
    Difference("A script may change its environment, which ends with it.", [lua("redis.mine = 1 return redis.mine")], ERR, 1),
    Difference("EVAL makes a script known as soon as it is queued.",
               ["MULTI", lua("return 'queued'"), "DISCARD", ["SCRIPT", "EXISTS", hashlib.sha1(b"return 'queued'").hexdigest()]], [0], [1]),
    Difference("Errors may differ after their first word.", [lua("return redis.pcall('get').err")],
               lambda text: text.startswith(b"ERR Wrong"), b"ERR wrong number of arguments for 'get' command"),
    Difference("Arithmetic on integers is exact up to 64 bits.", [lua("return 9007199254740993 % 2")], 0, 1),
    Difference("The integer 0 has no sign.", [lua("local zero = #KEYS return tostring(-zero)")], b"-0", b"0"),
    Difference("Integers wrap around.", [lua("return 9223372036854775807 + 1 > 0")], 1, None),
]


def last_reply(connection: Connection, commands: list) -> object:
    with connection:
        assert connection.ask("FLUSHDB") == OK
        try:
            for command in commands:
                words = command.split(" ") if isinstance(command, str) else command
                connection.socket.sendall(words if isinstance(words, bytes) else encode(words))
                reply = connection.read()
        except ConnectionError:
            return CLOSED
    return essence(reply)


class Differences(unittest.TestCase):
    def test_each_is_as_listed(self) -> None:
        with RealServer(debians_server()) as real, start_cluster() as cluster:
            for rule, commands, *wanted in DIFFERENCES:
                with self.subTest(rule, commands=str(commands)[:200]):
                    replies = [last_reply(side, commands) for side in (real.connect(), Connection(cluster.nodes[0].redis_port))]
                    self.assertNotEqual(*replies)
                    for expected, got in zip(wanted, replies):
                        self.assertTrue(expected(got) if callable(expected) else expected == got, replies)


if __name__ == "__main__":
    unittest.main()
