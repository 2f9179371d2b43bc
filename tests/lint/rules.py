"""Only the code that applies events or reads stored data knows an old feature version.

    rules.py                  checks this, and that some code tests each rule of rules.def
    rules.py counts [TOP]     prints how many version tests stand where

A version test is the name of a rule, a comparison with a feature version, or a call into a `released` file. What applying
an event reaches is found by a graph of functions, so one file may have both kinds of code."""
import collections
import dataclasses
import os
import re
import sys
from collections.abc import Iterator

from call_graph import NAME, CallGraph, Definition
from lint import read, room_of, sources

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TABLE = "proto/schema/rules.def"
# They name the versions and the rules, and test none.
DECLARATIONS = (TABLE, "proto/schema/level.h", "proto/schema/version.h")
# Applying an event, loading a state, and writing its rows. evolve.c pastes the names of the handlers together.
REPLAY_ROOTS = re.compile(r"sch_evolve|sch__evolve_\w+|sch_entry_done|sch_load_row|sch_load_done|sch_rows|sch_row_pack")
RELEASED_FILE = re.compile(r"/released[/_]")

# Files that read what earlier releases have stored. Any code may call them.
READS_STORED_DATA = {
    "exec/run/released_record": "the records of runs in a node's spool",
    "proto/layout/released_request": "the rows of old jobs",
    "proto/schema/released_text": "the messages in old rows",
    "sched/policy/released_homes": "the rows of runs without homes",
    "sched/service/released_rows": "the rows of services without places, revisions and conditions",
    "log/tools/archive/auditor": "archives, with the programs of their releases",
    "query/store/deleted": "the deleted rows of old positions",
}
# Files, or single functions, that raise the version, wait for that, or refuse what this build does not support.
RAISES_VERSION = {
    "log/ctld/policy/upgrade": "raises the cluster's",
    "log/ctld/policy/level_hold": "holds it",
    "log/previous/ctld/window": "accepts requests without TLS until it has risen",
    "log/ctld/watch/replica_nodes:may_log": "keeps its event out of the log until every voter knows it",
    "log/ctld/site/repairs:may_propose": "does the same",
    "log/ctld/watch/history_servers": "finds the history servers that could not follow",
    "log/ctld/runtime/own_config:ctl_own_config_offer": "waits until the leader has raised that of old data",
    "cli/adopt": "waits for the rise",
    "log/ctld/main:start_or_die": "refuses newer data",
    "log/ctld/rpc/peer_release": "refuses peers from before the previous release",
    "exec/agent/agent_cluster:follow_controller_release": "refuses such controllers",
    "sched/apply/raise_copy": "raises the copy for a simulation",
    "log/ctld/rpc/crontab:logged_text": "keeps a table whole until every voter knows its blob",
    "query/store/keep:read_pace": "purges no environment that a leader of the previous release counts on",
    "sched/apply/admit:check_manager_level": "keeps a node's manager out of the log until every voter knows that field",
    "sched/apply/admit_request:sch__admit_node_counts": "keeps node counts out of the log until every voter knows them",
    "sched/job/service_request:sch__service_check_level": "does the same for the options of services",
    "sched/apply/admit:check_event_level": "keeps an event out of the log until every voter knows its type",
}

COMPARISON = r"\s*(?:(?<!-)[<>]=?|[=!]=)\s*"
BUILD_VERSION = r"\bMU_(?:PREVIOUS_)?LEVEL\b"
# These mean nothing else, unlike a "level" of its own.
VERSION = r"(?:feature_version\b|\bsch_level\([^()]*\)|cluster->level\b)"
VERSION_TEST = re.compile("|".join([
    r"\bSCH_LEVEL_\w+", COMPARISON + BUILD_VERSION, BUILD_VERSION + COMPARISON + r"(?!\s*MU_LEVEL_PROBE|=)",
    r"(?:_predates|_require_level)\((?![^;]*SCH_LEVEL_)",
]))
# Zero means that the version is unknown, and administrators have the levels 0 to 2.
NUMBER = r"\b(?:[3-9]|[1-9]\d)[uU]?\b"
ANY_LEVEL = rf"(?:{VERSION}|(?:->|\.|_|\b)level\b)"
OTHER_CONSTANT = r"\b(?:[12][uU]?|(?!SCH_LEVEL_|MU_LEVEL|MU_PREVIOUS_LEVEL)[A-Z][A-Z_\d]*)\b"
# Ways to test the version that name no rule, so that nobody could find them.
UNNAMED_TEST = re.compile("|".join([
    ANY_LEVEL + COMPARISON + NUMBER,
    NUMBER + COMPARISON + r"[\w>.-]*" + ANY_LEVEL,
    VERSION + COMPARISON + OTHER_CONSTANT,
    OTHER_CONSTANT + COMPARISON + r"[\w>.-]*" + VERSION,
    r"(?:sch__\w*since|_require_level)\((?:[^(),]|\([^()]*\))*,\s*(?:\d|(?!SCH_LEVEL_|MU_LEVEL_PROBE)[A-Z])\w*",
    r"\bswitch \([\w>.-]*(?:feature_version|sch_level\(|cluster->level)",
    r"SCH_LEVEL_##|\b[A-Z][A-Z_\d]+ = SCH_LEVEL_\w+",
    r"\b(?:MU_LEVEL|SCH_LEVEL_OF_FIRST_RELEASE) [-+] \d|\bSCH_LEVEL_\w+__PREVIOUS|\bSCH__BEFORE_VERSION_\d",
]))
# In these, "level" is no feature version.
OTHER_LEVELS = {("cli/sacctmgr/sacctmgr_fields.c", "level < 3"), ("log/tools/sim/sim_picture.c", "level > 8")}

REPLAY, REPLAY_RELEASED = "applying events", "applying events, in released files"
STORED, RAISING, ELSEWHERE = "reading stored data", "raising the version", "elsewhere"


@dataclasses.dataclass(frozen=True)
class VersionTest:
    where: Definition
    spelling: str
    place: str  # one of the five above


def product_texts(top: str) -> dict[str, str]:
    return {path: read(top, path) for path in sources(top, (".c", ".h", ".def")) if room_of(path) and path not in DECLARATIONS}


def stem(definition: Definition) -> str:
    return os.path.splitext(definition.path)[0]


def place_of(definition: Definition, replay: set[Definition]) -> str:
    if definition in replay:
        return REPLAY_RELEASED if RELEASED_FILE.search(definition.path) else REPLAY
    if stem(definition) in READS_STORED_DATA:
        return STORED
    if stem(definition) in RAISES_VERSION or f"{stem(definition)}:{definition.name}" in RAISES_VERSION:
        return RAISING
    return ELSEWHERE


def version_tests(graph: CallGraph) -> Iterator[VersionTest]:
    replay = graph.reachable(found for found in graph.definitions if REPLAY_ROOTS.fullmatch(found.name))
    entry_points = {found.name for found in graph.definitions if RELEASED_FILE.search(found.path) and found.name
                    and not found.is_local and not found.code.startswith("#") and stem(found) not in READS_STORED_DATA}
    for definition in graph.definitions:
        spellings = [spelling.strip() for spelling in VERSION_TEST.findall(definition.code)]
        if definition.name and not RELEASED_FILE.search(definition.path):
            spellings += [name for name in NAME.findall(definition.code) if name in entry_points]
        for spelling in spellings:
            yield VersionTest(definition, spelling, place_of(definition, replay))


def code_faults(texts: dict[str, str], rules: list[str]) -> Iterator[str]:
    graph = CallGraph(texts)
    tests = list(version_tests(graph))
    for test in tests:
        if test.place == ELSEWHERE:
            yield (f"{test.where.path}:{test.where.line}: {test.where.name or 'this'} has the version test {test.spelling!r}, "
                   "but neither applies events nor reads stored data; give it one behavior")
    for definition in graph.definitions:
        if "level" in definition.code.lower() or "feature_version" in definition.code or "since(" in definition.code:
            for spelling in UNNAMED_TEST.findall(definition.code):
                if (definition.path, spelling) not in OTHER_LEVELS:
                    yield f"{definition.path}:{definition.line}: {spelling!r}; test the feature version with the name of a rule"
    for rule in set(rules) - {test.spelling for test in tests}:
        yield f"{TABLE}: nothing tests {rule}; delete its row"


def function(head: str, body: str) -> str:
    return f"{head}(void)\n{{\n\t{body};\n}}\n"


# Applying an event reaches the rule through a handler, a table and a released file.
GOOD = {
    "sched/apply/a.c": "".join([function("static int step", "sch__old()"), "static const struct row rows[] = {{step}};\n",
                                function("int sch__evolve_a", "rows[0].run()")]),
    "sched/job/released_a.c": function("int sch__old", "sch__since(st, SCH_LEVEL_A)"),
    "proto/schema/released_text.c": function("int mu_old_text", "level < SCH_LEVEL_A"),
    "cli/a.c": function("int show", "mu_old_text(); row.level = MU_LEVEL /* SCH_LEVEL_A */"),
}
PLANTED_OUTSIDE_REPLAY = ["sch__since(st, SCH_LEVEL_A)", "sch__old()", "sch_level(st) < MU_LEVEL", "MU_PREVIOUS_LEVEL > level",
                          "cli_predates(c, needed)", "sch__require_level(st, needed, what, err)"]
PLANTED_ANYWHERE = ["sch__since(state_of(ev),\n8)", "st->cluster->level >= 8", "sch_level(c->st) < 8u", "7 < a->feature_version",
                    "level > MU_LEVEL - 1", "switch (sch_level(st))", "sch__since(st, SCH_LEVEL_##rule)", "sch_level(st) >= NEW",
                    "st->cluster->level > 2"]


def self_test_faults() -> Iterator[str]:
    def finds(path: str, added: str) -> bool:
        return any(code_faults({**GOOD, path: GOOD.get(path, "") + added}, ["SCH_LEVEL_A"]))

    yield from (f"this lint refuses good code: {fault}" for fault in code_faults(GOOD, ["SCH_LEVEL_A"]))
    # Beside a handler, in a file whose static function has the name of one that replay reaches, and in a command.
    places = [("sched/apply/a.c", "int admit"), ("sched/backfill/b.c", "static int step"), ("cli/a.c", "int run")]
    planted = [(path, head, body) for path, head in places for body in PLANTED_OUTSIDE_REPLAY]
    planted += [("sched/apply/a.c", "int sch__evolve_b", body) for body in PLANTED_ANYWHERE]
    planted += [("sched/job/released_a.c", "int sch__old_order", PLANTED_OUTSIDE_REPLAY[0])]
    for path, head, body in planted:
        if not finds(path, function(head, body)):
            yield f"this lint misses {body!r} in {path}"
    if not any(code_faults(GOOD, ["SCH_LEVEL_A", "SCH_LEVEL_B"])):
        yield "this lint misses a rule that nothing tests"


def print_counts(top: str) -> None:
    counts = collections.Counter(test.place for test in version_tests(CallGraph(product_texts(top))))
    for place in (REPLAY, REPLAY_RELEASED, STORED, RAISING, ELSEWHERE):
        print(f"{counts[place]:5} {place}")


def main() -> str | None:
    if sys.argv[1:2] == ["counts"] and len(sys.argv) <= 3:
        print_counts(sys.argv[2] if len(sys.argv) == 3 else TOP)
        return None
    if len(sys.argv) > 1:
        return __doc__
    rules = re.findall(r"^MU_\w+\((SCH_LEVEL_\w+),", read(TOP, TABLE), re.M)
    return "\n".join(sorted({*code_faults(product_texts(TOP), rules), *self_test_faults()})) or None


if __name__ == "__main__":
    sys.exit(main())
