"""The order of the source folders, checked on includes and on the symbols of a build.

    layers.py includes | calls BUILD | self-test

Prints each violation and exits with 1 if there is one."""
import collections
import json
import os
import subprocess
import sys
import tempfile

from lint import INCLUDE, line_of, plant, read, sources

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# Lowest first. A folder may use itself and the earlier folders that its row names; "a/*" is a and everything below it.
# <names> are the prefixes of the library headers that it may include.
NODE = "proto/* log/os log/program log/net log/auth log/client "
SERVER = "proto/* sched query/* log/os log/net log/auth log/client log/entry log/raft log/shared "
CONTROLLER = SERVER + "log/filter log/program log/previous/* log/ctld/* <uv.h>"
TOOL = SERVER + "sched/sim log/tools/*"
COMMAND = "proto/* log/os log/net log/auth log/client log/entry "
LAYERS = {
    "proto/base": "<sodium>",
    "proto/schema": "proto/*",
    "proto/value": "proto/*",
    "proto/config": "proto/* <yaml.h>",
    "proto/layout": "proto/*",
    "sched": "proto/*",
    "sched/record": "proto/* sched",
    "sched/gres": "proto/* sched sched/record",
    "sched/needs": "proto/* sched sched/record",
    "sched/state": "proto/* sched/*",
    "sched/policy": "proto/* sched/*",
    "sched/select": "proto/* sched sched/record sched/gres sched/needs sched/state",
    "sched/import": "proto/* sched sched/record sched/state",
    "sched/recurring": "proto/* sched sched/record sched/state",
    "sched/node": "proto/* sched sched/record sched/needs sched/state",
    "sched/fault": "proto/* sched sched/record sched/state sched/node sched/select",
    "sched/fault/released": "proto/* sched sched/record sched/state sched/node sched/select sched/fault",
    "sched/job": "proto/* sched/*",
    "sched/released": "proto/* sched/*",
    "sched/repair": "proto/* sched sched/record sched/state sched/node sched/fault sched/job",
    "sched/apply": "proto/* sched/*",
    "sched/service": "proto/* sched sched/record sched/state sched/job",
    "sched/backfill": "proto/* sched/*",
    "sched/explain": "proto/* sched/*",
    "sched/trace": "proto/* sched/*",
    "sched/sim": "proto/* sched/*",
    "query/store": "proto/* sched <rocksdb/> <zstd.h>",
    "query/check": "proto/* sched query/store",
    "query/read": "proto/* sched query/store",
    "query/audit": "proto/* sched query/store",
    "log/os": "proto/base <uv.h>",
    "log/program": "proto/base log/os",
    "log/net": "proto/base log/os <sodium> <nng/> <microhttpd.h> <gnutls/>",
    "log/auth": "proto/base log/* <sodium> <munge.h> <jansson.h>",
    "log/previous": "proto/base log/* <sodium>",
    "log/client": "proto/* log/* <gelf.h>",
    "log/broadcast": "proto/* log/os log/net <lz4.h>",
    "log/spank/slurm": "",
    "log/spank": "proto/* log/os log/client",
    "log/entry": "proto/base",
    "log/raft": "proto/base log/os log/entry log/net log/previous <raft> <uv.h> <sodium>",
    "log/filter": "proto/* log/os <lua> <lauxlib.h>",
    "log/shared": SERVER,
    "log/ctld/runtime": CONTROLLER,
    "log/ctld/metrics": CONTROLLER,
    "log/ctld/commit": CONTROLLER,
    "log/previous/ctld": CONTROLLER,
    "log/ctld/watch": CONTROLLER,
    "log/ctld/view": CONTROLLER,
    "log/ctld/storage": CONTROLLER,
    "log/ctld/site": CONTROLLER,
    "log/ctld/policy": CONTROLLER,
    "log/ctld/rpc": CONTROLLER,
    "log/ctld": CONTROLLER,
    "log/tools/common": TOOL,
    "log/tools/sim": TOOL,
    "log/tools/whatif": TOOL,
    "log/tools/archive": TOOL,
    "log/tools": TOOL + " <sodium>",
    "exec/common": NODE,
    "exec/run": "proto/* exec/common",
    "exec/pmi/slurm": "",
    "exec/pmi": "exec/common exec/pmi/slurm",
    "exec/cgroup": NODE,
    "exec/hardware": NODE + "exec/* <hwloc>",
    "exec/oci": NODE + "exec/common <jansson.h>",
    "exec/login": NODE + "exec/common exec/cgroup <security/> <X11/> <sodium>",
    "exec/stepd": NODE + "exec/common exec/cgroup exec/oci exec/run <pmix>",
    "exec/spank": NODE + "log/spank exec/common exec/cgroup exec/stepd",
    "exec/broadcast": NODE + "log/broadcast exec/common exec/cgroup",
    "exec/agent/runtime": NODE + "exec/common exec/cgroup exec/hardware exec/run",
    "exec/agent/watchdog": NODE + "exec/common exec/cgroup exec/hardware exec/run exec/agent/*",
    "exec/agent/launch": NODE + "exec/common exec/cgroup exec/hardware exec/run exec/agent/* <nng/>",
    "exec/agent": NODE + "exec/broadcast exec/common exec/cgroup exec/hardware exec/run exec/agent/*",
    "exec/fakenode": NODE,
    "cli/client": COMMAND,
    "cli/args": COMMAND + "cli/*",
    "cli/format": COMMAND + "cli/*",
    "cli/history": COMMAND + "cli/*",
    "cli/submit": COMMAND + "log/filter log/spank cli/*",
    "cli/step": COMMAND + "log/broadcast log/spank cli/*",
    "cli/recurring": COMMAND + "cli/client cli/args cli/format cli/submit",
    "cli/scontrol": COMMAND + "cli/*",
    "cli/queue": COMMAND + "cli/*",
    "cli/wrappers": COMMAND + "cli/*",
    "cli/accounting": COMMAND + "cli/*",
    "cli/sacctmgr": COMMAND + "cli/client cli/args cli/format",
    "cli/move": COMMAND + "cli/client cli/args cli/submit cli/scontrol cli/sacctmgr cli/recurring",
    "cli/import": COMMAND + "cli/client cli/args cli/sacctmgr cli/submit cli/move",
    "cli/doctor": COMMAND + "cli/client cli/format cli/history",
    "cli/tunnel": COMMAND + "cli/client cli/args cli/format cli/history cli/submit cli/step",
    "cli/completion": COMMAND + "cli/client cli/args cli/format cli/scontrol cli/sacctmgr",
    "cli": COMMAND + "cli/*",
    "cli/drmaa": COMMAND + "cli/client cli/args cli/format cli/submit",
    "cli/web/core": COMMAND + "cli/client cli/args",
    "cli/web/views": COMMAND + "cli/* <jansson.h> <sodium>",
    "cli/web": COMMAND + "cli/* <jansson.h> <microhttpd.h>",
}
ORDER = list(LAYERS)
LIBRARIES = ("uv.h", "raft", "nng/", "sodium", "munge.h", "rocksdb/", "hwloc", "zstd.h", "jansson.h", "microhttpd.h", "pmix",
             "yaml.h", "lz4.h", "gelf.h", "systemd/", "criterion/")

# The scheduler and proto/ see a subset of the C library without I/O. The first matching prefix applies.
PURE = set("stdint.h stdbool.h stddef.h stdarg.h string.h strings.h limits.h inttypes.h stdlib.h assert.h errno.h stdalign.h ctype.h "
           "stdnoreturn.h endian.h".split())
SYSTEM_HEADERS = {
    "sched": PURE,
    "proto/base": PURE | {"stdio.h", "sys/random.h", "sys/types.h"},
    "proto": PURE | {"stdio.h", "time.h", "signal.h", "getopt.h", "math.h", "protobuf-c/protobuf-c.h"},
}

# Files of one folder that call each other in a cycle. These groups may shrink; none may grow, and there may be no new one.
CYCLES = {
    "proto/config": "conf_key conf_topology",
    "sched/state": "account account_tree array cluster demand depend_index digest fairshare het_lookup inventory licence mentions "
                   "partition plan precedence queue resv room rows rows_job share tally topology work",
    "sched/select": "place share_timeline timeline",
    "sched/job": "depend errand evolve_attempt evolve_job evolve_update het preempt shrink suspend",
    "sched/sim": "whatif_common whatif_learn whatif_moved",
    "log/raft": "replica replica_found replica_member replica_peers",
    "log/ctld/view": "base snapshot",
    "log/ctld/rpc": "asked member request resolve",
    "exec/stepd": "shepherd_common shepherd_flow shepherd_pmi shepherd_pmix shepherd_watch",
    "exec/agent/launch": "agent_container agent_errand agent_launch agent_mail agent_private agent_prog agent_spare",
    "cli/step": "sbcast srun srun_het",
    "cli/sacctmgr": "sacctmgr_json sacctmgr_list",
}


def may_use(folder, other):
    if folder not in LAYERS or other not in LAYERS or ORDER.index(other) >= ORDER.index(folder):
        return folder == other
    return any(other == name or name.endswith("/*") and (other + "/").startswith(name[:-1]) for name in LAYERS[folder].split())


def may_include(folder, bracket, name):
    if bracket == '"' or os.path.dirname(name) in LAYERS:
        return may_use(folder, os.path.dirname(name))
    if name.startswith(LIBRARIES):
        return any(word.startswith("<") and name.startswith(word[1:-1]) for word in LAYERS[folder].split())
    return next((name in allowed for prefix, allowed in SYSTEM_HEADERS.items() if folder.startswith(prefix)), True)


def product_files(top):
    return [path for path in sources(top) if not path.startswith("tests/")]


def check_includes(top):
    paths = product_files(top)
    if not paths:
        yield "no source files in " + top
    for path in paths:
        folder, text = os.path.dirname(path), read(top, path)
        if folder not in LAYERS:
            yield "%s: add its folder to LAYERS in tests/lint/layers.py" % path
            continue
        for match in INCLUDE.finditer(text):
            if not may_include(folder, *match.groups()):
                yield "%s:%d: %s may not include %s" % (path, line_of(text, match.start()), folder, match[2])


def object_files(top, build):
    """{source file: object file} of the product."""
    entries = json.loads(read(build, "compile_commands.json"))
    objects = {os.path.relpath(os.path.realpath(os.path.join(build, entry["file"])), os.path.realpath(top)): entry["output"]
               for entry in entries if not entry["output"].startswith("tests/")}
    return {path: objects.get(path) and os.path.join(build, objects[path]) for path in product_files(top) if path.endswith(".c")}


def reachable(graph, starts):
    seen, pending = set(), list(starts)
    while pending:
        new = graph[pending.pop()] - seen
        seen |= new
        pending += new
    return seen


def check_calls(top, build):
    defined, used, graph = collections.defaultdict(set), collections.defaultdict(set), collections.defaultdict(set)
    objects = object_files(top, build)
    source_of = {compiled: path for path, compiled in objects.items() if compiled}
    for line in subprocess.check_output(["nm", "-gPA", *source_of], text=True).splitlines():
        compiled, _, entry = line.rpartition(": ")
        symbol, kind = entry.split()[:2]
        (used if kind == "U" else defined)[symbol].add(source_of[compiled])
    public = "".join(read(top, "sched/" + name) for name in os.listdir(os.path.join(top, "sched")) if name.endswith(".h"))
    for caller, symbol, callee in sorted((a, symbol, b) for symbol in used for a in used[symbol] for b in defined[symbol]):
        graph[caller].add(callee)
        is_api = callee.startswith("sched/") and not caller.startswith("sched/") and symbol + "(" in public
        if not may_use(os.path.dirname(caller), "sched" if is_api else os.path.dirname(callee)):
            yield "%s may not use %s of %s" % (caller, symbol, callee)
    reach = {path: reachable(graph, [path]) for path in objects}
    for cycle in sorted({tuple(sorted(other for other in reach[path] if path in reach[other])) for path in objects}):
        new = [path for path in cycle if os.path.basename(path)[:-2] not in CYCLES.get(os.path.dirname(path), "").split()]
        if new:
            yield "new in a call cycle: %s (the cycle: %s)" % (" ".join(new), " ".join(cycle))
    entries = defined["main"] | defined["pam_sm_acct_mgmt"] | defined["spank_context"] | defined["spank_get_item"]
    entries |= defined["PMI_Init"] | defined["PMI2_Init"] | defined["_nss_slurm_getpwuid_r"]
    entries |= {path for symbol in defined if symbol.startswith("drmaa_") for path in defined[symbol]}
    for path in sorted(set(objects) - entries - reachable(graph, entries)):
        yield "%s is used by no program" % path


def function(name, calls=""):
    return "%sint %s(void) { return %s; }\n" % ("int %s(void);\n" % calls if calls else "", name, calls + "()" if calls else "0")


GOOD = {
    "sched/sched.h": "#include <stdint.h>\nint sch_api(void);\n",
    "sched/state/low.c": function("low"),
    "sched/apply/api.c": '#include "sched/sched.h"\n' + function("sch_api", "low"),
    "log/ctld/main.c": function("main", "sch_api"),
}
BAD_INCLUDES = [
    ("sched/state", '"sched/job/depend.h"'), ("sched/state", "<sched/apply/evolve.h>"), ("sched/state", '"../apply/evolve.h"'),
    ("sched/select", '"sched/policy/limit.h"'), ("sched/state", "<time.h>"), ("sched/state", "<stdio.h>"),
    ("proto/base", '"proto/value/units.h"'), ("log/auth", '"proto/schema/wire.pb-c.h"'), ("log/raft", '"sched/sched.h"'),
    ("query/read", '"sched/record/state.h"'), ("log/tools", '"log/ctld/core.h"'), ("exec/agent", '"query/store/view.h"'),
    ("cli/args", "<nng/nng.h>"), ("cli", '"local.h"'),
]
FAULTS = [("may not include", {folder + "/bad.h": "#include %s\n" % name}) for folder, name in BAD_INCLUDES] + [
    ("may not use sch_api", {"sched/state/low.c": function("low", "sch_api")}),
    ("may not use low", {"log/ctld/main.c": function("main", "low")}),
    ("call cycle", {"sched/state/low.c": function("low", "peer"), "sched/state/peer.c": function("peer", "low")}),
    ("no program", {"log/os/unused.c": function("unused")}),
    ("add its folder", {"cli/unknown/a.h": ""}),
]


def check_tree(files):
    with tempfile.TemporaryDirectory() as top:
        entries = [{"file": path, "output": os.path.basename(path)[:-1] + "o"} for path in files if path.endswith(".c")]
        plant(top, {**files, "compile_commands.json": json.dumps(entries)})
        problems = list(check_includes(top))
        if not problems:
            subprocess.run(["cc", "-I.", "-c"] + [entry["file"] for entry in entries], cwd=top, check=True)
        return problems or list(check_calls(top, top))


def self_test():
    yield from check_tree(GOOD)
    for expected, files in FAULTS:
        if not any(expected in problem for problem in check_tree({**GOOD, **files})):
            yield "a planted fault was not reported: %r" % files


def main():
    checks = {"includes": lambda: check_includes(TOP), "calls": lambda build: check_calls(TOP, build), "self-test": self_test}
    if len(sys.argv) < 2 or sys.argv[1] not in checks:
        return __doc__
    return "\n".join(checks[sys.argv[1]](*sys.argv[2:])) or None


if __name__ == "__main__":
    sys.exit(main())
