"""Parses the values of options that several measurements have."""

import argparse
import re


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"'{text}' is no whole number above 0")
    return int(text)


def whole(text: str) -> int:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"'{text}' is no whole number")
    return int(text)


def delay_s(text: str) -> float:
    match = re.fullmatch(r"(\d+(?:\.\d+)?)(ms|us)", text)
    seconds = float(match[1]) / (1e3 if match[2] == "ms" else 1e6) if match else 0
    # With more, a round trip would come close to the election timeout.
    if not 100e-6 <= seconds <= 50e-3:
        raise argparse.ArgumentTypeError(f"'{text}' is no time from 100us to 50ms; write it with its unit, as in 1ms")
    return seconds
