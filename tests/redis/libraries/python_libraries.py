"""Uses Debian's libraries for Python as their manuals say. REDIS_URL names the server."""

import os
import unittest

import cachelib
import flask
import flask_session
import limits
import redis
from django.conf import settings
from django.core.cache import cache

URL = os.environ["REDIS_URL"]
settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL}})


class Libraries(unittest.TestCase):
    def test_lock_of_redis_py(self):
        client = redis.from_url(URL)
        with client.lock("lock", timeout=60) as lock:
            self.assertFalse(client.lock("lock").acquire(blocking=False))
            lock.extend(600)
            self.assertGreater(client.ttl("lock"), 600)
            lock.reacquire()
            self.assertLessEqual(client.ttl("lock"), 60)
        self.assertFalse(lock.locked())

    def test_django_redis(self):
        cache.set_many({"a": 1, "b": {"n": 2}}, 60)
        self.assertEqual([cache.add("a", 5), cache.add("c", 5), cache.incr("a", 2), cache.decr("a")], [False, True, 3, 2])
        self.assertRaises(ValueError, cache.incr, "absent")
        self.assertEqual(cache.get_many(["a", "b", "absent"]), {"a": 2, "b": {"n": 2}})
        self.assertTrue(cache.touch("a", 600))
        self.assertGreater(cache.ttl("a"), 60)
        self.assertEqual([cache.persist("a"), cache.ttl("a")], [True, None])
        self.assertEqual([cache.delete_pattern("[ab]"), cache.keys("*")], [2, ["c"]])
        cache.clear()
        self.assertNotIn("c", cache)

    def test_flask_session(self):
        app = flask.Flask(__name__)
        app.config["SESSION_TYPE"] = "redis"
        app.config["SESSION_REDIS"] = redis.from_url(URL)
        flask_session.Session(app)

        @app.route("/")
        def visit():
            flask.session["visits"] = flask.session.get("visits", 0) + 1
            return str(flask.session["visits"])

        ann, ben = app.test_client(), app.test_client()
        self.assertEqual([browser.get("/").text for browser in (ann, ann, ben, ann)], ["1", "2", "1", "3"])
        self.assertEqual(len(redis.from_url(URL).keys("session:*")), 2)

    def test_cachelib(self):
        store = cachelib.RedisCache(redis.from_url(URL), key_prefix="cachelib:")
        store.set_many({"a": [1], "b": "two"})
        self.assertEqual([store.add("a", 5), store.add("c", 5), store.inc("n", 3), store.dec("n")], [False, True, 3, 2])
        self.assertTrue(store.delete("b"))
        self.assertEqual(store.get_many("a", "b", "c"), [[1], None, 5])
        self.assertTrue(store.clear())
        self.assertFalse(store.has("a"))

    def test_cachelib_clears_a_large_cache(self):
        client = redis.from_url(URL)
        for first in range(0, 25_000, 1000):
            client.mset({f"large:{number}": 1 for number in range(first, first + 1000)})
        self.assertTrue(cachelib.RedisCache(client, key_prefix="large:").clear())
        self.assertEqual(client.keys("large:*"), [])

    def test_limits(self):
        storage, limit = limits.storage.storage_from_string(URL), limits.parse("2/hour")
        self.assertTrue(storage.check())
        for strategy in (limits.strategies.FixedWindowRateLimiter, limits.strategies.FixedWindowElasticExpiryRateLimiter):
            limiter = strategy(storage)
            self.assertEqual([limiter.hit(limit, "ann") for _ in range(3)], [True, True, False])
            limiter.clear(limit, "ann")
            self.assertEqual(limiter.get_window_stats(limit, "ann")[1], 2)


unittest.main()
