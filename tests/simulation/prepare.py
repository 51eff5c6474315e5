"""Prepares a process for simulations: turns the operator's log off, and signs each certificate only once."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any

import structlog

from etcd_operator import pki

if TYPE_CHECKING:
    from datetime import datetime

_ISSUE = pki.issue


def prepare_process() -> None:
    """Turn the operator's log off permanently, and let a CA sign each certificate only once per simulated day.

    Signing would take a third of the time. Here, a certificate that was signed before does the same as a new one.
    Another call forgets what was signed.
    """
    signed: dict[object, tuple[datetime, pki.KeyPair]] = {}

    def issue_once(ca: pki.KeyPair, profile: pki.Profile, **how: Any) -> pki.KeyPair:
        key = (ca.certificate, profile, how["common_name"], tuple(how["names"]), how["now"].date())
        if key not in signed or how["now"] < signed[key][0]:
            signed[key] = how["now"], _ISSUE(ca, profile, **how)
        return signed[key][1]

    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    pki.issue = issue_once
