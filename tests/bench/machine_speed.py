"""Converts CPU times to those of a reference machine, so that a limit means the same on a fast and on a slow one.

The measure is a fixed piece of work that has none of Muster's code, so a regression cannot raise its own limit."""
import random
import statistics
import time
import zlib

# The reference machine is, by definition, one that compresses TEXT in this CPU time.
REFERENCE_MS = 10
TEXT = random.Random(0).randbytes(100000).hex().encode()


def slowness():
    """How many times as long as the reference machine this one takes at the moment."""
    samples = []
    for _ in range(5):
        began = time.thread_time()
        zlib.compress(TEXT, 6)
        samples.append((time.thread_time() - began) * 1e3)
    return statistics.median(samples) / REFERENCE_MS


def around(function, *arguments):
    """The function's result, and the mean of the slowness before and after it."""
    before = slowness()
    result = function(*arguments)
    return result, (before + slowness()) / 2
