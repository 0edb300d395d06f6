"""Customers book seats at the same time. A seat and its payment are written together or not at all.

    python3 seat_booking.py [ADDRESS [SECONDS]]
"""

from __future__ import annotations

import asyncio
import sys
import time
import uuid

import kahuna
import kahuna.aio

ADDRESS = sys.argv[1] if len(sys.argv) > 1 else "http://127.0.0.1:4871"
SECONDS = float(sys.argv[2]) if len(sys.argv) > 2 else 1.0
THEATRE = f"examples/python/theatre/{uuid.uuid4().hex}"
KEPT_FOR = SECONDS + 600  # the example's keys expire by themselves
SEATS, CUSTOMERS = 6, 8


async def book(db: kahuna.aio.Client, show: str, customer: str) -> str | None:
    """Returns the key of the customer's seat, or None if the show is sold out."""

    async def body(t: kahuna.aio.Transaction) -> str | None:
        paid, sold = await asyncio.gather(t.get(f"{show}/payments/{customer}"), t.list(bucket=f"{show}/seats"))
        if paid:
            return str(paid.text)  # an earlier try was committed, though its answer was lost
        free = sorted({f"{show}/seats/{number}" for number in range(SEATS)} - {seat.key for seat in sold})
        if not free:
            return None
        await t.set(free[0], customer, expires=KEPT_FOR)
        await t.set(f"{show}/payments/{customer}", free[0], expires=KEPT_FOR)
        return free[0]

    # The body looks for the payment first, so it may be repeated even if error.applied is "unknown".
    deadline = time.monotonic() + 60
    while True:
        try:
            return await db.transaction(body)
        except (kahuna.Aborted, kahuna.Overloaded, kahuna.Unavailable, kahuna.RequestTimeout):
            if time.monotonic() > deadline:
                raise


async def sell(db: kahuna.aio.Client, show: str) -> None:
    customers = [f"customer-{number}" for number in range(CUSTOMERS)]
    booked = await asyncio.gather(*(book(db, show, customer) for customer in customers))

    tickets = {customer: seat for customer, seat in zip(customers, booked) if seat}
    seats = {seat.text: seat.key async for seat in db.list(bucket=f"{show}/seats")}
    payments = {payment.key.rpartition("/")[2]: payment.text async for payment in db.list(bucket=f"{show}/payments")}
    if len(tickets) != SEATS or len(set(tickets.values())) != SEATS:
        sys.exit(f"a seat was sold twice, or not at all: {tickets}")
    if not tickets == seats == payments:
        sys.exit(f"tickets, seats and payments disagree: {tickets}, {seats}, {payments}")


async def main() -> None:
    async with kahuna.aio.connect(ADDRESS, timeout=15) as db:
        await sell(db, f"{THEATRE}/1")
        print(f"the first show is sold out: {CUSTOMERS} customers wanted {SEATS} seats", flush=True)
        shows, end = 1, time.monotonic() + SECONDS
        while time.monotonic() < end:
            shows += 1
            await sell(db, f"{THEATRE}/{shows}")
        print(f"{shows * SEATS} seats of {shows} shows were sold once each, and all were paid")


asyncio.run(main())
