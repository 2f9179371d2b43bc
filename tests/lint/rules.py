"""Each rule of rules.def must be of the kind that it declares, and muster adopt --plan must tell of what waits for it."""
import os
import re
import sys

from lint import read, sources

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TABLE = "proto/schema/rules.def"
# The parts of sched/ that never run while an event is applied.
OUTSIDE_REPLAY = ("sched/backfill/", "sched/explain/", "sched/sim/", "sched/apply/orders", "sched/policy/ignored_settings")
# Released rules with no note of their own.
WITHOUT_NOTE = {"KEY_ROTATION", "STORAGE_REPORTS", "MEMBER_NAMES"}


def faults():
    rules = re.findall(r"^MU_(REPLAY|BEHAVIOR)\((\w+),.*\n((?:MU_NOTE.*\n)*)", read(TOP, TABLE), re.M)
    notes = {name: text for _, name, text in rules}
    behaviors = {name for kind, name, _ in rules if kind == "BEHAVIOR"}
    for path in sources(TOP, (".c", ".h", ".def")):
        if path.startswith("sched/") and not path.startswith(OUTSIDE_REPLAY):
            for name in behaviors & set(re.findall(r"SCH_LEVEL_\w+", read(TOP, path))):
                yield f"{path} tests {name}, so replay may depend on it; declare it with MU_REPLAY"
    for name in behaviors:
        if not notes[name] and name.removeprefix("SCH_LEVEL_") not in WITHOUT_NOTE:
            yield f"{name} has no MU_NOTE; say what a site may have to edit, or let the change act at once"
    for key, name in re.findall(r"^MU_CONF_KEY\((\w+),.* SINCE\((\w+)\)", read(TOP, "proto/config/confkeys.def"), re.M):
        if f"KEY({key})" not in notes[name] or f"`{key}`" not in notes[name]:
            yield f"{key} acts from {name}; name the key in the condition and the text of a MU_NOTE of that rule"


if __name__ == "__main__":
    sys.exit("\n".join(f"{TABLE}: {fault}" for fault in sorted(faults())) or None)
