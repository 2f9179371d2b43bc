"""Single parts without daemons: the transport, the view and past states. Each program prints its own figures, which --json leaves out."""
import pathlib
import subprocess

import harness
from bench_scheduler import BUILD


def run(bench, program, *arguments):
    code = subprocess.call([pathlib.Path(BUILD, program), *arguments], stdout=bench.output)
    harness.check(code == 0, "%s exited with %d", program, code)


def bench_part_wire(bench):
    run(bench, "tests/log/bench_wire")


def bench_part_view(bench):
    run(bench, "tests/query/view-bench", bench.dir)


def bench_part_history(bench):
    run(bench, "tests/query/history-bench")
