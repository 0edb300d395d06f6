"""Shows what a node has remarked about the misleading forms of a script."""

from __future__ import annotations

import inspect
import logging
import warnings
from typing import Any, Mapping

from .answers import text_in
from .errors import ScriptWarning

OWN_MODULES = __name__.removesuffix("_remarks")

log = logging.getLogger("kahuna")


def show_remarks(answer: Mapping[str, Any]) -> None:
    """Warns at the line of the program that has run the script. Raises nothing, since the script may have committed."""
    if not answer.get("remarks"):
        return
    frame, level = inspect.currentframe(), 1
    while frame and frame.f_back and str(frame.f_globals.get("__name__")).startswith(OWN_MODULES):
        frame, level = frame.f_back, level + 1
    for remark in answer["remarks"]:
        warning = ScriptWarning(f"line {remark['line']}, column {remark['column']}: {text_in(remark, 'message')}")
        try:
            try:
                warnings.warn(warning, stacklevel=level)
            except ScriptWarning:
                warnings.showwarning(warning, ScriptWarning, frame.f_code.co_filename if frame else "", frame.f_lineno if frame else 0)
        except Exception:
            log.exception("warnings.showwarning has raised an exception for this warning: %s", warning)
