"""Parses and formats Kubernetes quantities. etcd expects sizes in bytes."""

from __future__ import annotations

import re
from decimal import ROUND_CEILING, Decimal
from functools import lru_cache

_QUANTITY = re.compile(r"([+-]?(?:\d+\.?\d*|\.\d+))(?:[eE]([+-]?\d+)|([EPTGMK]i|[numkMGTPE]))?")

_DECIMAL = {
    letter: Decimal(10) ** power for letter, power in zip("numkMGTPE", (-9, -6, -3, 3, 6, 9, 12, 15, 18), strict=True)
}
_BINARY = {f"{letter}i": Decimal(1024) ** power for power, letter in enumerate("KMGTPE", start=1)}
_SUFFIX = {**_DECIMAL, **_BINARY}


def quantity(number: int) -> str:
    """Return `number` as a quantity, such as 8Gi or 1536Mi, or in full if no unit divides it."""
    power = next((power for power in (6, 5, 4, 3, 2, 1) if number and number % 1024**power == 0), 0)
    return f"{number // 1024**power}{'KMGTPE'[power - 1]}i" if power else str(number)


def count(number: int, noun: str) -> str:
    """Return "1 member" or "2 members"."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def rounded(number: int) -> str:
    """Return a number of bytes for messages, such as 1.3Gi or 512B."""
    power = min(max(number.bit_length() - 1, 0) // 10, 6)
    return f"{number / 1024**power:.1f}{'KMGTPE'[power - 1]}i" if power else f"{number}B"


def whole_number(quantity: str) -> int:
    """Return the value of a quantity such as `8Gi`, `500M`, `1.5Gi` or `2e9`, rounded up like in Kubernetes.

    Raises ValueError with a message for users.
    """
    return int(amount(quantity).to_integral_value(rounding=ROUND_CEILING))


@lru_cache(maxsize=256)
def amount(quantity: str) -> Decimal:
    """Return the exact value of a quantity such as `250m`. Raises ValueError like `whole_number`."""
    found = _QUANTITY.fullmatch(quantity)
    if found is None:
        raise ValueError(f'"{quantity}" is not a quantity: use a number with a unit, for example 8Gi')
    number, exponent, suffix = found.groups()
    factor = Decimal(10) ** int(exponent) if exponent else _SUFFIX.get(suffix, Decimal(1))
    return Decimal(number) * factor
