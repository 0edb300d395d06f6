"""Feature flags: a service reads them from a local copy, which costs no request, while an operator changes them.

    python3 feature_flags.py [ADDRESS [SECONDS]]
"""

import sys
import time
import uuid

import kahuna

ADDRESS = sys.argv[1] if len(sys.argv) > 1 else "http://127.0.0.1:4871"
SECONDS = float(sys.argv[2]) if len(sys.argv) > 2 else 1.0
FLAGS = f"examples/python/flags/{uuid.uuid4().hex}/"
KEPT_FOR = SECONDS + 600  # the example's keys expire by themselves


def roll_out(db: kahuna.Client, version: int) -> None:
    """Changes the flags together. The banner exists only in odd versions."""

    def body(t: kahuna.Transaction) -> None:
        t.set(FLAGS + "checkout/page", str(version), expires=KEPT_FOR)
        t.set(FLAGS + "payments/api", str(version), expires=KEPT_FOR)
        if version % 2:
            t.set(FLAGS + "banner", "on", expires=KEPT_FOR)
        else:
            t.delete(FLAGS + "banner")

    # Setting the same values twice does no harm, so this may be repeated even if its outcome is unknown.
    deadline = time.monotonic() + 60
    while True:
        try:
            return db.transaction(body)
        except (kahuna.Aborted, kahuna.Overloaded, kahuna.Unavailable, kahuna.RequestTimeout):
            if time.monotonic() > deadline:
                raise


def serve(flags: kahuna.Mirror) -> int:
    """Handles a request, and returns the version that it saw. This also works while the cluster is away."""
    seen = flags.snapshot()  # all flags as of one moment
    version = int(seen[FLAGS + "checkout/page"].text)
    if int(seen[FLAGS + "payments/api"].text) != version or (FLAGS + "banner" in seen) != bool(version % 2):
        sys.exit(f"the flags show a part of a change: {dict(seen)}")
    return version


def main() -> None:
    with kahuna.connect(ADDRESS, timeout=15) as db:
        version = 0
        roll_out(db, version)
        with db.mirror(FLAGS) as flags:
            print(f"serving with {len(flags)} flags", flush=True)
            end = time.monotonic() + SECONDS
            while time.monotonic() < end:
                version += 1
                roll_out(db, version)
                serve(flags)
                time.sleep(0.02)
            while serve(flags) != version:
                if flags.error or flags.age > 60:
                    sys.exit(f"the flags are {flags.age:.0f} s old: {flags.error or 'no node answers'}")
                time.sleep(0.02)
            print(f"the service has followed {version} changes, and saw each whole or not at all")


main()
