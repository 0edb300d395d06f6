"""Importing this module makes `kahuna://` known to Celery, as a broker and as a result backend. Only this module needs Celery."""

from celery.app.backends import BACKEND_ALIASES  # type: ignore[import]
from celery.worker.consumer.mingle import Mingle  # type: ignore[import]
from kombu.transport import TRANSPORT_ALIASES  # type: ignore[import]

from ._backend import Backend
from ._transport import Transport

__all__ = ["Backend", "Transport"]

TRANSPORT_ALIASES["kahuna"] = "kahuna.celery:Transport"
BACKEND_ALIASES["kahuna"] = "kahuna.celery:Backend"
# A worker that starts then asks the others which tasks were revoked.
Mingle.compatible_transports.add(Transport.driver_type)
