"""The application of the tests' workers. A task notes its runs in a file, since a result would not show a second run."""

import os
import time

from celery import Celery

import kahuna.celery  # noqa: F401


def note(word):
    with open(os.path.join(os.environ["JOBS_FOLDER"], "runs"), "a") as runs:
        runs.write(f"{word}\n")
    return word


def hold(word):
    """Ends when the test has made a file of this name."""
    with open(os.path.join(os.environ["JOBS_FOLDER"], f"{word}.pid"), "w") as file:
        file.write(str(os.getpid()))
    note(word)
    while not os.path.exists(os.path.join(os.environ["JOBS_FOLDER"], word)):
        time.sleep(0.02)
    return word


def add(x, y):
    return x + y


def total(numbers):
    return sum(numbers)


def fail(*_):
    raise ValueError("it has failed")


def blow_up(size):
    return "x" * size


def succeed_at_last(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.05)
    return self.request.retries


def make_app(url, **options):
    app = Celery("jobs", broker=url, backend=url, set_as_current=False)
    # A busy machine must not end a session, or the wait for a process of the pool.
    options = {"session_ttl": float(os.environ.get("JOBS_TTL", 60)), "retry_timeout": 120, **options}
    app.conf.update(broker_transport_options=options, result_backend_transport_options=options, worker_proc_alive_timeout=120)
    for function in note, add, total, fail, blow_up:
        app.task(function, name=function.__name__, shared=False)
    app.task(note, name="note_late", acks_late=True, shared=False)
    app.task(hold, name="hold", acks_late=True, reject_on_worker_lost=True, shared=False)
    app.task(succeed_at_last, name="succeed_at_last", bind=True, shared=False)
    return app


if "JOBS_URL" in os.environ:
    app = make_app(os.environ["JOBS_URL"])
