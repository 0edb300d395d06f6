"""Seeded random commands, transactions and scripts. They avoid what differences.py lists, and what depends on timing."""

from __future__ import annotations

import hashlib
import random
from typing import Iterator, NamedTuple, Sequence

MARKER = b"\xffKAHUNA\x01"
ESCAPE = b"\xffKAHUNA1beee1011ecc13dd"
MAX, MIN = 2**63 - 1, -2**63

KEYS = [b"a", b"b", b"ab", b"abc", b"A", b"", b" ", b"a/b", b"a/c", b"a/b/c", b"/", b"b/", b"a:1", b"a*", b"a?", b"[a]", b"a\\", b"-", b"^",
        b"]", b"\x01", b"\xff", b"\xff\xff", b"\r\n", "é".encode(), b"__kahuna", b"redis0:a", b"{a}b", MARKER,
        b"k" * 300, b"\0", b"a\0", b"a\0b", b"a%00", b"\0%00", b"a\0/\0", ESCAPE, b"a" + ESCAPE + b"%00"]
INTEGERS = [0, 1, -1, 2, 7, 10, -10, 1000, 2**31, 2**32, 2**53 + 1, MAX, MAX - 1, MIN, MIN + 1]
NO_INTEGERS = [b"", b" ", b"-", b"+1", b"01", b"-0", b"-01", b"00", b" 1", b"1 ", b"1\n", b"1\0", b"1.0", b"1e3", b"0x10", b"ten", MAX + 1,
               MIN - 1, 2**64, 2**64 + 1, b"9" * 40]
STRINGS = [b"", b"v", b"\0", b"\r\n", b"$-1\r\n", b"\xff", MARKER, MARKER[:7], MARKER[:6], MARKER * 2, MARKER[:7] + b"\0",
           MARKER[:7] + b"\x02", MARKER + b"\x01f\x01v", MARKER + b"1"]
FIELDS = [b"f", b"g", b"F", b"fg", b"", b"\0", b"\xff", b"1", MARKER, b"f" * 200]
GLOB_PARTS = [b"*", b"*", b"*", b"?", b"a", b"a", b"b", b"c", b"/", b":", b"[ab]", b"[^a]", b"[a-c]", b"[c-a]", b"[", b"]", b"[]",
              b"[^", b"[a-]", b"\\", b"\\*", b"\\a", b"[\\]]", b"-", b"^", b"\0", b"\x01"]

# Expiries are this many seconds apart. No key expires during a seed, and GT and LT never decide by the time between two commands.
SLOT = 10_000

LUA_VALUES = ["nil", "true", "false", "0", "1", "-1", "3.99", "-3.99", "10/2", "7/2", "2^31", "2^53", "1e15", "7%3", "-7%3", "''", "'text'",
              r"'\0\255\r\n'", "'12'", "#KEYS", "#ARGV", "KEYS", "ARGV", "KEYS[1]", "ARGV[1]", "ARGV[9]", "{}", "{name='v'}", "{ok='FINE'}",
              "{err='MINE failed'}", "{ok=1}", "{err=1}", "{1,ok='FINE'}", "{ok='FINE',err='MINE failed'}", r"{ok='two\r\nlines'}",
              r"{err='MINE two\r\nlines'}", "redis.status_reply('FINE')", "redis.error_reply('MINE failed')",
              "redis.error_reply('word')", "redis.replicate_commands()", "tonumber('x')", "tonumber('')", "tonumber('ff',16)",
              "tostring(nil)", "tostring(true)", "string.len(ARGV[1])", "string.sub(ARGV[1],2,-2)", "string.sub('abc',-2)", "'n'..1",
              "ARGV[1]..KEYS[1]", "{unpack(ARGV)}", "{unpack({1,2,3},2)}", "{unpack({1,2,3},1,2)}", "1==1.0", "#redis.call('TIME')",
              "redis.call('PING')", "tonumber(false,10)", "next({})", "{next({k='v'})}",
              "redis.call('ECHO',ARGV[1])", "redis.pcall('NOSUCH')", "redis.pcall('GET')", "redis.pcall()",
              "redis.error_reply('-MINE x')", "redis.pcall('GET',{})", "redis.pcall('MULTI')", "redis.pcall('EVAL','return 1',0)"]
LUA_NUMBERS = ["0", "1", "-5", "10/2", "1/4", "-1.5", "2^10", "1e3", "123456789012", "1700000000*1000", "tonumber('12')",
               "tonumber('1e2')", "tonumber('0x10')", "'3'+4", "math.floor(7/2)", "math.ceil(7/2)", "math.max(1,2.5)", "math.min(3,4)",
               "math.abs(-2)", "math.sqrt(16)", "math.fmod(7,3)", "math.pow(2,5)", "tonumber(' 12 ')", "1e15", "2^53",
               "123456789012345", "0x1e+2", "1e+2", ".5", "#{1,2}/1", "tonumber('1.5',10)", "tonumber(10/1,16)", "table.maxn({[4/1]=1,2})",
               "table.maxn({[2.5]=1,[-3]=1,n=9})", "table.maxn({})", "next({6/2})"]
LUA_USES_OF_NUMBERS = ["@", "tostring(@)", "tostring((@)/3)", "redis.call('ECHO',@)", "string.len(@)", "string.sub(@,-3)", "'n'..(@)",
                       "'n'.. @ .. @", "@ ..[[..]]", "'a..\\'' .. --[=[ ]] .. ]=] @ -- ..\n", "({@})[1] .. ({v=@}).v == ''",
                       "(function(...) local s = ... .. 4/2 (type)(s) return s .. -1-... end)(@)", "('x'):len()/1 .. ('x' .. @):sub(2)"]
LUA_FAILURES = ["return (", "return nosuch", "nosuch = 1", "error('failed')", "error({err='MINE failed'})", "return nil + 1", "return #5",
                "return {} .. 'a'", "return 1 < 'a'", "local t; return t.x", "return redis.call()", "return redis.call('NOSUCH')",
                "return redis.call('SET',KEYS[1],true)", "return redis.call('SET',KEYS[1],nil)", "return redis.call('WATCH',KEYS[1])",
                "return redis.nosuch()", "return io.open", "\x1bLua", ""]
LUA_PROGRAMS = [
    "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) end return 0",
    "local t = {} for i,key in ipairs(KEYS) do table.insert(t, redis.call('type',key).ok) table.insert(t, 1, i) end return t",
    "local n = 0 for _,word in pairs(ARGV) do n = n + #word end return n",
    "for i = 1,#KEYS do redis.call('set',KEYS[i],i) end return redis.call('mget',unpack(KEYS))",
    "local function sum(n) if n == 0 then return 0 end return n + sum(n-1) end return sum(50), 'ignored'",
    "local s = '' for i = '3',4 do s = s .. 'slot:' .. i end return s .. 2 ^ '3'",
    "redis.call('set',KEYS[1],ARGV[1]) return redis.error_reply('MINE after a write')",
]
# Shows how a reply has arrived in Lua. Large integers are left out, since Lua 5.1 rounds them.
LUA_DESCRIBE = """local function describe(r)
  if type(r) == 'number' and math.abs(r + 0.5) > 2^52 then return 'large' end
  if type(r) ~= 'table' then return {type(r), r} end
  return {type(r.err), type(r.ok), #r, type(r[1]), r}
end """


class Key(bytes):
    """An argument that a script has to declare."""


class Command(NamedTuple):
    words: Sequence
    judged_as: str = ""  # the command whose reply it has


class Round(NamedTuple):
    """A pipeline. The next one begins after all of its replies."""

    connection: int
    commands: list[Command]


def command(*words: object) -> Command:
    return Command(words, str(words[0]))


class Generator:
    def __init__(self, seed: int, databases: Sequence[int], now: int, is_for_valkey: bool, newer_commands: Sequence[str]) -> None:
        """`newer_commands` names those of DELIFEQ and DELEX that the real server has."""
        self._newer_commands = newer_commands
        self._random = random.Random(seed)
        self._databases, self._now, self._is_for_valkey = databases, now, is_for_valkey
        self._keys = self._random.sample(KEYS, self._random.choice([2, 4, 8, 16])) + [self._random.randbytes(9)]
        self._slots: set[int] = set()

    def _pick(self, *choices):
        return self._random.choice(choices)

    def _chance(self, share: float) -> bool:
        return self._random.random() < share

    def _some(self, make, most: int = 4, least: int = 1) -> list:
        return [make() for _ in range(self._random.randint(least, most))]

    # Arguments

    def _key(self) -> Key:
        return Key(self._pick(*self._keys))

    def _many_keys(self) -> list[Key]:
        # More than 64 keys do not fit into one turn.
        return [Key(b"many%d" % number) for number in range(self._pick(63, 64, 65, 90))] if self._chance(0.01) else self._some(self._key)

    def _field(self) -> bytes:
        return self._pick(*FIELDS[:self._pick(2, len(FIELDS))])

    def _integer(self):
        return self._pick(*(NO_INTEGERS if self._chance(0.15) else INTEGERS))

    def _value(self):
        if self._chance(0.2):
            return self._pick(b"", MARKER, MARKER[:7]) + self._random.randbytes(self._pick(1, 5, 127, 128, 600))
        return self._integer() if self._chance(0.6) else self._pick(*STRINGS)

    def _expiry(self, unit: str, is_valid: bool = False):
        per_second, is_absolute = 1000 if unit.startswith("P") else 1, unit.endswith("AT")
        if self._chance(0.1) and not is_valid:
            overflows = [MAX, MAX // 1000 + 1, MIN // 1000 - 1] if per_second == 1 else []
            return self._pick(*NO_INTEGERS, *overflows, *([] if is_absolute else [MAX // 1000 * per_second] * 3))
        if self._chance(0.12) and not is_valid:
            return self._pick(0, -1, -SLOT * per_second, MIN, *([1, (self._now - SLOT) * per_second] if is_absolute else []))
        if is_absolute:
            return (self._now + self._pick(1, 50_000, 99_000) * SLOT + SLOT // 2) * per_second + self._pick(0, 0, 1)
        while (slot := self._random.randrange(1, 100_000)) in self._slots:
            pass
        self._slots.add(slot)
        return slot * SLOT * per_second

    def _options(self, *names: str, has_valid_times: bool = False) -> list:
        words: list = []
        for name in self._random.choices(names, k=self._pick(0, 0, 1, 1, 1, 2, 2, 3)):
            words += [name, self._expiry(name, has_valid_times)] if name in ("EX", "PX", "EXAT", "PXAT") else [name]
        return words + ([self._pick("NOSUCH", "", "PERSIST", "KEEPTTL", "GT")] if self._chance(0.03) else [])

    def _pattern(self) -> bytes:
        return self._key() + self._pick(b"", b"*") if self._chance(0.2) else b"".join(self._some(lambda: self._pick(*GLOB_PARTS), 4, 0))

    # Commands

    def _string_words(self) -> list:
        key, units = self._key(), ("EX", "PX", "EXAT", "PXAT")
        return self._pick(
            lambda: [self._pick("GET", "GET", "GET", "GETDEL", "STRLEN"), key],
            lambda: [self._pick("SET", "SETNX"), key, self._value()],
            lambda: ["SET", key, self._value(), *self._options("NX", "XX", "GET", "KEEPTTL", *units)],
            lambda: ["SET", key, self._value(), *self._options("NX", "XX", "GET", "KEEPTTL", self._pick(*units))],
            lambda: [name := self._pick("SETEX", "PSETEX"), key, self._expiry(name), self._value()],
            lambda: ["GETEX", key, *self._options("PERSIST", *units, has_valid_times=self._is_for_valkey)],
            lambda: ["MGET", *self._many_keys()],
            lambda: ["MSET", *(word for key in self._many_keys() for word in (key, self._value()))],
            lambda: [self._pick("INCR", "DECR"), key],
            lambda: [self._pick("INCRBY", "DECRBY"), key, self._integer()])()

    def _comparing_words(self) -> list:
        # Few values, so that they are often equal.
        key, (value, other) = self._pick(self._key(), Key(b"lock")), self._random.choices([b"v", b"", MARKER], k=2)
        name = self._pick(*self._newer_commands)
        condition = [self._pick("IFEQ", "IFNE") if name == "DELEX" else "IFEQ", other]
        return self._pick(
            lambda: ["SET", key, value],
            lambda: ["SET", key, value, *self._options("NX", "XX", "GET", "KEEPTTL"), *condition, *self._options("GET", "PX")],
            lambda: [name, key, other] if name == "DELIFEQ" else [name, key, *self._pick(condition, condition, [], ["NOSUCH", other])])()

    def _key_words(self) -> list:
        key, expire = self._key(), self._pick("EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT")
        return self._pick(
            lambda: [self._pick("DEL", "UNLINK"), *self._many_keys()],
            lambda: [self._pick("DEL", "EXISTS"), *self._many_keys()],
            lambda: [self._pick("TYPE", "PERSIST"), key],
            lambda: [self._pick("TTL", "PTTL"), key],
            lambda: ["RENAME", key, self._key()],
            lambda: [expire, key, self._expiry(expire)],
            lambda: [expire, key, self._expiry(expire), *self._options("NX", "XX", "GT", "LT")])()

    def _hash_words(self) -> list:
        # Half of them go to a key that is seldom overwritten by a string, so that hashes grow.
        key = self._pick(self._key(), Key(b"hash"))
        return self._pick(
            lambda: [self._pick("HSET", "HMSET"), key, *(word for field in self._some(self._field) for word in (field, self._value()))],
            lambda: [self._pick("HGET", "HEXISTS"), key, self._field()],
            lambda: [self._pick("HMGET", "HDEL"), key, *self._some(self._field)],
            lambda: [self._pick("HGETALL", "HKEYS", "HVALS", "HLEN"), key],
            lambda: ["HSETNX", key, self._field(), self._value()],
            lambda: ["HSCAN", key, self._pick(0, 0, 0, "x"), *self._pick(
                [], ["MATCH", self._pick(b"f*", b"?", self._pattern())], ["COUNT", self._pick(5000, 0, "x")], ["MATCH"], ["TYPE", "hash"])],
            lambda: ["HINCRBY", key, self._field(), self._integer()])()

    def _spoiled(self, words: list) -> Command:
        """Sometimes changes the number of arguments, or the case of names and options."""
        name = words[0]
        if self._chance(0.03):
            words = words + [self._key()] if self._chance(0.4) else words[:self._random.randint(1, len(words))]
        if self._chance(0.2):
            words = [self._pick(word.lower(), word.title()) if isinstance(word, str) else word for word in words]
        return Command(words, name)

    def _data(self) -> Command:
        if self._newer_commands and self._chance(0.15):
            return self._spoiled(self._comparing_words())
        return self._spoiled(self._pick(self._string_words, self._key_words, self._hash_words)())

    def _stateless(self) -> Command:
        return self._spoiled(self._pick(["PING"], ["PING", self._value()], ["ECHO", self._value()], ["TIME"], ["NOSUCH", self._value()],
                                        ["UNWATCH"]))

    def _about_connection(self) -> Command:
        return command(*self._pick(
            ["SELECT", self._pick(*self._databases)], ["SELECT", self._pick(-1, 116, 2**31, *NO_INTEGERS)], ["SELECT"],
            ["HELLO", self._pick(2, 3), *self._pick([], ["SETNAME", "name"], ["NOSUCH"], ["AUTH", "name"])], ["HELLO"],
            ["HELLO", self._pick(0, 1, 4, "x")], ["CLIENT", "SETNAME", self._pick("name", "", "two words")], ["CLIENT", "SETNAME"],
            ["CLIENT"], ["CLIENT", "NOSUCH"], ["AUTH"], ["INFO"], ["INFO", "server"], ["EXEC"], ["DISCARD"], ["WATCH"], ["MULTI", "x"],
            ["SCRIPT"], ["SCRIPT", "NOSUCH"], ["SCRIPT", "LOAD"], ["SCRIPT", "EXISTS"]))

    def _about_database(self) -> Command:
        if self._chance(0.15):
            flush = ["FLUSHDB", *self._pick([], ["SYNC"], ["async"], ["NOSUCH"], ["SYNC", "SYNC"])]
            return command(*self._pick(flush, ["SCAN"], ["SCAN", "x"], ["DBSIZE", "x"]))
        return self._spoiled(["KEYS", self._pattern()])

    # Scripts

    def _lua_value(self, depth: int = 0) -> str:
        if depth < 3 and self._chance(0.3):
            return "{" + ",".join(self._some(lambda: self._lua_value(depth + 1))) + "}"
        if self._chance(0.25):
            return self._pick(*LUA_USES_OF_NUMBERS).replace("@", self._pick(*LUA_NUMBERS))
        return self._pick("%s", "%s", "%s", "type(%s)") % self._pick(*LUA_VALUES)

    def _script_of_commands(self) -> Command:
        commands = self._some(self._data, self._pick(1, 4))
        varying = next((one for one in commands if one.judged_as in ("TTL", "PTTL", "HGETALL", "HKEYS", "HVALS", "HSCAN")), None)
        calls: list[str] = []
        arguments: list = []
        for one in [varying] if varying else commands:
            # Only the first call may end the script, since nothing has been written before it.
            function = "pcall" if calls else self._pick("call", "pcall")
            calls.append(f"redis.{function}(unpack(ARGV,{len(arguments) + 1},{len(arguments) + len(one.words)}))")
            arguments += one.words
        text = f"return {calls[0]}" if varying else LUA_DESCRIBE + "return {" + ",".join(f"describe({call})" for call in calls) + "}"
        keys = list(dict.fromkeys(word for word in arguments if isinstance(word, Key)))
        return Command(["EVAL", text, len(keys), *keys, *arguments], varying.judged_as if varying else "EVAL")

    def _script(self) -> Command:
        if self._chance(0.5):
            return self._script_of_commands()
        if self._chance(0.08):
            return command(*self._pick(["EVAL"], ["EVAL", "return 1"], ["EVAL", "return 1", self._pick(-1, 2, MAX, *NO_INTEGERS), "a"],
                                       ["EVALSHA", self._pick("0" * 40, "short", ""), 0], ["EVAL", "return {KEYS,ARGV}", 0]))
        text = "return " + self._lua_value() if self._chance(0.7) else self._pick(*self._pick(LUA_FAILURES, LUA_PROGRAMS))
        keys = self._some(self._key)
        return command("EVAL", text, len(keys), *keys, *self._some(self._value))

    def _any(self) -> Command:
        return self._random.choices([self._data, self._script, self._stateless], [84, 13, 3])[0]()

    # Rounds

    def _transaction(self) -> list[Command]:
        queued = self._some(self._any, self._pick(3, 3, 12), 0)
        if self._chance(0.05):
            misplaced = [] if self._is_for_valkey else [["MULTI"], ["WATCH", self._key()]]
            queued.insert(self._random.randint(0, len(queued)), command(*self._pick(["SELECT", self._pick(*self._databases)], *misplaced)))
        return [command("MULTI"), *queued, command("DISCARD" if self._chance(0.1) else "EXEC")]

    def _stored_script(self) -> list[Command]:
        script = self._script_of_commands() if self._chance(0.9) else command("EVAL", "return (", 0)
        text = script.words[1]
        digest = hashlib.sha1(text.encode()).hexdigest()
        call = Command(["EVALSHA", self._pick(digest, digest.upper()), *script.words[2:]], script.judged_as)
        return [command("SCRIPT", "LOAD", text), command("SCRIPT", "EXISTS", digest, "0" * 40, "short"),
                *self._pick([call], [command("MULTI"), call, command("EXEC")])]

    def _pipeline(self) -> list[Command]:
        parts = [lambda: [self._any()], self._transaction, self._stored_script, lambda: [self._about_connection()],
                 lambda: [self._about_database()]]
        return [one for part in self._random.choices(parts, [88, 4, 1, 4, 3], k=self._pick(1, 1, 1, 2, 5, 20, 80)) for one in part()]

    def _watched(self, connection: int) -> Iterator[Round]:
        select = command("SELECT", self._pick(*self._databases))
        yield Round(connection, [select, *self._some(lambda: command("WATCH", *self._some(self._key, 2)), 2)])
        transaction = self._transaction()
        before = self._random.randrange(len(transaction))
        yield Round(connection, self._some(self._any, 1, 0) + transaction[:before])
        yield Round(1 - connection, [select, *([command("FLUSHDB")] if self._chance(0.03) else self._some(self._any, 4, 0))])
        yield Round(connection, transaction[before:])

    def _scan(self) -> Command:
        options = self._some(lambda: self._pick(["MATCH", self._pattern()], ["count", self._pick(1, 10, 5000, MAX // 10, 0, -1, "x")],
                                                ["TYPE", self._pick("string", "hash", "HASH", "list")]), 3, 0)
        return Command([word for option in options for word in option] + self._pick(*[[]] * 15, ["MATCH"], ["NOSUCH", 1]), "whole SCAN")

    def rounds(self) -> Iterator[list[Round]]:
        """After each list, no connection is within a transaction."""
        yield [Round(connection, [command("HELLO", 2 + connection), command("SELECT", self._databases[0])]) for connection in (0, 1)]
        while True:
            connection = self._pick(0, 1)
            if self._chance(0.2):
                yield list(self._watched(connection))
            elif self._chance(0.03):
                # Redis counts an expired key until something has looked at it.
                yield [Round(connection, [Command([], "whole SCAN")]), Round(connection, [command("DBSIZE")])]
            else:
                yield [Round(connection, [self._scan()] if self._chance(0.07) else self._pipeline())]
