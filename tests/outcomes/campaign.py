"""Runs cases under faults until enough jobs are submitted, and judges them."""
import collections
import itertools
import threading
import time

from harness import Clients, check, wait_until

from . import bills, checks
from .case import Case
from .disturb import Faults
from .plants import QUICK, SLOW
from .testbed import NODES, Testbed

CASES_AT_ONCE = 150
# A small sample is spread over this time, so that it meets many faults. A large one is limited by the rate.
SPREAD_SEC, JOBS_PER_SEC = 45, 10
SHOWN_OF_A_KIND = 3
PLANTS = SLOW | QUICK


def choose_plant(draw, number, sec_left):
    """Every plant is used once. Those that take a minute are not drawn where they would prolong the run."""
    if number < len(PLANTS):
        return list(PLANTS)[number]
    weights = PLANTS if sec_left > SPREAD_SEC else QUICK
    return draw.choices(list(weights), list(weights.values()))[0]


def run_case(case, plant, room, found):
    try:
        with case.cleanup:
            plant(case)
            case.wait_gone()
    except Exception as trouble:  # The other cases go on, and the run fails at its end.
        found.append(checks.Violation("failed plant", case.name, str(trouble)))
        case.bed.cluster.run("scancel", "--name", case.name)
    finally:
        room.release()


def run_cases(t, bed, job_count):
    """Returns the cases, and the violations that they noticed themselves."""
    cases, threads, found, room = [], [], [], threading.Semaphore(CASES_AT_ONCE)
    sec_per_job, submitted = max(SPREAD_SEC / job_count, 1 / JOBS_PER_SEC), 0
    for number in itertools.count():
        if bed.has_failed() or (submitted >= job_count and number >= len(PLANTS)):
            break
        room.acquire()
        plant = choose_plant(t.draw, number, (job_count - submitted) * sec_per_job)
        cases.append(Case(bed, "%s-%d" % (plant.__name__, number), t.draw.random()))
        threads.append(threading.Thread(target=run_case, args=(cases[-1], plant, room, found), daemon=True))
        threads[-1].start()
        before, submitted = submitted, sum(len(case.jobs) for case in cases)
        time.sleep(max(submitted - before, 0.5) * sec_per_job)
    for thread in threads:
        thread.join()
    return cases, found


def report(t, jobs, faults, found):
    runs = [run for job in jobs for run in job.runs]
    t.say("%d jobs, %d runs, %d steps", len(jobs), len(runs), sum(len(run.steps) for run in runs))
    t.say("planted: %s", dict(collections.Counter(run.result.split()[0] for run in runs)))
    dealt = ("%s of %s" % (kind, "agent" if target in NODES else target) for kind, target in faults.counts.elements())
    t.say("faults: %s", dict(collections.Counter(sorted(dealt))))
    for (kind, plant), group in itertools.groupby(sorted(found), lambda violation: (violation.kind, violation.job.partition("-")[0])):
        alike = list(group)
        t.say("%s in %s: %d", kind, plant, len(alike))
        for violation in alike[:SHOWN_OF_A_KIND]:
            print("    %s: %s" % (violation.job, violation.text))


def run(t, job_count, has_controller_programs):
    bed = Testbed(t, has_controller_programs)
    c, faults = bed.cluster, Faults(bed)
    c.steps_unchecked_because = "a killed agent can skip a step's number, and checks.py compares every step with the planted one"
    observers, dealers = Clients(t, 2, bed.observe), Clients(t, 2, faults.deal)
    bed.helpers = [observers, dealers]
    try:
        cases, found = run_cases(t, bed, job_count)
        wait_until("every kind of fault", 300, lambda: bed.has_failed() or faults.has_dealt_all())
    finally:
        bed.is_closed = True
        dealers.stop()
        observers.stop()
    c.wait_registered()
    c.check_equal(120)
    bed.read_journal()
    jobs = [job for case in cases for job in case.jobs]
    listing, times = (c.run("sacct", "-a", "-D", "-n", "-P", "-S", "1970-01-01", "-o", fields, timeout=300).ok().out
                      for fields in (checks.FIELDS, checks.TIME_FIELDS))
    found += checks.check_times(times)
    c.script(listing, "records")
    found += checks.violations(jobs, checks.parse_records(listing), bed.marks, has_controller_programs)
    found += faults.violations
    found += bills.violations(t, c)
    report(t, jobs, faults, found)
    check(not found, "violations: %s", dict(collections.Counter(violation.kind for violation in found)))
    c.wait_idle()
