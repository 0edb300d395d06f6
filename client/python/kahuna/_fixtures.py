"""The fixtures of the plugin `kahuna.testing`. Only pytest imports this module."""

from __future__ import annotations

import importlib
from typing import Callable, Iterator, Protocol, TypeVar

from ._blocking import Client
from .testing import TemporaryNode

F = TypeVar("F", bound=Callable[..., object])


class Decorator(Protocol):
    def __call__(self, function: F) -> F: ...


# The package does not depend on pytest, so a type checker may not find it.
fixture: Decorator = importlib.import_module("pytest").fixture


@fixture
def kahuna_node() -> Iterator[TemporaryNode]:
    """An empty Kahuna node for this test."""
    with TemporaryNode() as node:
        yield node


@fixture
def kahuna_db(kahuna_node: TemporaryNode) -> Iterator[Client]:
    """A client of `kahuna_node` for this test."""
    # A node that several tests share outlives it, and must not keep its locks.
    with kahuna_node.connect() as db:
        yield db
