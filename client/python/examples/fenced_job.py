"""A job that only one of several workers may run at a time. A worker that has lost the lock cannot write, even before it notices.

    python3 fenced_job.py [ADDRESS [SECONDS]]
"""

import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import kahuna

ADDRESS = sys.argv[1] if len(sys.argv) > 1 else "http://127.0.0.1:4871"
SECONDS = float(sys.argv[2]) if len(sys.argv) > 2 else 1.0
JOB = f"examples/python/job/{uuid.uuid4().hex}"
KEPT_FOR = SECONDS + 600  # the example's keys expire by themselves


def do_next_step(db: kahuna.Client, held: kahuna.Held) -> None:
    def body(t: kahuna.Transaction) -> None:
        t.require(held)  # this is the fence: nothing is committed unless the lock is still held
        progress = t.get(f"{JOB}/progress")
        step = int(progress.text) + 1 if progress else 1
        t.set(f"{JOB}/steps/{step:08}", str(held.token), expires=KEPT_FOR)
        t.set(f"{JOB}/progress", str(step), expires=KEPT_FOR)

    db.transaction(body)


def work(name: str, end: float) -> None:
    with kahuna.connect(ADDRESS, timeout=15) as db:
        has_had_turn = False
        while not has_had_turn or time.monotonic() < end:
            try:
                with db.lock(JOB, wait=60, note=name) as held:
                    for _ in range(5):
                        held.check()
                        do_next_step(db, held)
                        time.sleep(0.01)
                has_had_turn = True
            except (kahuna.Lost, kahuna.Aborted, kahuna.Overloaded, kahuna.Unavailable, kahuna.RequestTimeout) as error:
                # The outcome of a step may be unknown. The next holder reads the progress, and so learns it.
                print(f"{name} was interrupted: {error}", flush=True)


def main() -> None:
    with kahuna.connect(ADDRESS, timeout=15) as db:
        db.set(f"{JOB}/progress", "0", expires=KEPT_FOR)
        print("two workers take turns at the job", flush=True)
        end = time.monotonic() + SECONDS
        with ThreadPoolExecutor() as threads:
            for worker in [threads.submit(work, name, end) for name in ("worker-1", "worker-2")]:
                worker.result()

        progress = db.get(f"{JOB}/progress")
        steps = list(db.list(bucket=f"{JOB}/steps"))
        if not progress or not steps or [int(step.key[-8:]) for step in steps] != list(range(1, int(progress.text) + 1)):
            sys.exit("a step was skipped, or none was done")
        if any(step.revision > 0 for step in steps):
            sys.exit("a step was repeated")
        tokens = [int(step.text) for step in steps]
        if tokens != sorted(tokens):
            sys.exit("a worker wrote after it had lost the lock")
        print(f"{len(steps)} steps were done once each, in {len(set(tokens))} turns")


main()
