"""The manual of a released version gave this program for copying a database, so it has to keep working."""

import sys
import redis

source, target = map(redis.Redis.from_url, sys.argv[1:3])

for key in source.scan_iter():
    reading = source.pipeline().type(key).pttl(key).get(key).hgetall(key)
    kind, ttl_ms, value, fields = reading.execute(raise_on_error=False)
    if kind not in (b"string", b"hash"):
        print("skipped:", key, kind, file=sys.stderr)
        continue
    writing = target.pipeline().delete(key)
    writing.set(key, value) if kind == b"string" else writing.hset(key, mapping=fields)
    if ttl_ms >= 0:
        writing.pexpire(key, ttl_ms)
    writing.execute()
