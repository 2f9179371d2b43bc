#!/usr/bin/env python3
"""The gates of the house. Each rule reads the tree and gives a list of sentences; none means that the rule holds.

    lint.py RULE [--top DIR] [--build DIR]     one rule; exit 1 and the sentences when it is broken
    lint.py self-test                          every rule against a small tree that breaks it

Rules on the source: banned, messages, words, length, rows. Rules on a build: archives, programs."""
import argparse
import os
import re
import subprocess
import sys
import tempfile

INCLUDE = re.compile(r'^\s*#\s*include\s*(["<])([^">]+)[">]', re.M)


def room_of(path):
    """The room a file lives in, or None where rooms do not apply."""
    parts = path.split("/")
    return parts[0] if parts[0] in ("proto", "log", "sched", "query", "exec", "cli") else None


def sources(top, endings=(".c", ".h")):
    """Paths below TOP of the source tree's files, from git where there is one."""
    listed = subprocess.run(["git", "-C", top, "ls-files", "-co", "--exclude-standard"], stdout=subprocess.PIPE,
                            stderr=subprocess.DEVNULL, text=True)
    if listed.returncode == 0 and os.path.exists(os.path.join(top, ".git")):
        paths = listed.stdout.splitlines()
    else:
        paths = []
        for folder, folders, files in os.walk(top):
            folders[:] = [f for f in folders if not f.startswith((".", "build"))]
            paths += [os.path.relpath(os.path.join(folder, f), top) for f in files]
    return sorted(p for p in set(paths) if p.endswith(endings) and os.path.isfile(os.path.join(top, p)))


def read(top, path):
    with open(os.path.join(top, path), encoding="utf-8", errors="replace") as f:
        return f.read()


def without_comments(text):
    """C text with comments and string contents blanked, line numbers kept."""
    def blank(match):
        piece = match.group(0)
        if piece.startswith("/"):
            return re.sub(r"[^\n]", " ", piece)
        return piece[0] + re.sub(r"[^\n]", " ", piece[1:-1]) + piece[-1]
    return re.sub(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', blank, text, flags=re.S)


def line_of(text, position):
    return text.count("\n", 0, position) + 1


# ---- calls that no product file makes --------------------------------------------------------------------------------------------

BANNED = {
    "strcpy": "mu_buf or snprintf", "strcat": "mu_buf", "strncpy": "snprintf", "strncat": "mu_buf", "stpcpy": "mu_buf",
    "sprintf": "snprintf", "vsprintf": "vsnprintf", "gets": "getline", "strtok": "strtok_r", "atoi": "mu_u32_parse or strtol",
    "atol": "strtol", "atoll": "strtoll", "atof": "fixed point", "system": "spawn_run", "popen": "spawn_run", "tmpnam": "mkstemp",
    "mktemp": "mkstemp", "tempnam": "mkstemp", "signal": "sigaction", "alloca": "an arena", "rand": "mu_seed", "srand": "mu_seed",
    "random": "mu_seed", "localtime": "localtime_r", "gmtime": "gmtime_r", "ctime": "strftime", "asctime": "strftime",
    "vfork": "spawn_run", "readdir_r": "readdir", "getpwuid": "getpwuid_r", "getpwnam": "getpwnam_r",
    "getgrgid": "getgrgid_r", "getgrnam": "getgrnam_r", "setjmp": "an error code", "longjmp": "an error code", "creat": "open with O_CLOEXEC",
}
# Calls that have one home: a pattern for their names, the header to use instead, and the paths that may make them.
RESERVED = [
    ("posix_spawnp?|uv_spawn", "log/os/spawn.h", ("log/os/spawn.c",)),
    ("fork|clone3?|forkpty|daemon", "log/os/spawn.h", (
        # Task launch.
        "exec/stepd/", "exec/cgroup/cgroup.c", "exec/agent/runtime/herd.c", "cli/step/srun.c", "cli/submit/salloc.c",
        # The child must die with the agent, whose loop must not wait for a hung file system.
        "exec/agent/gpu_process.c",
        # The child goes on in the same program.
        "log/os/daemon.c", "log/program/main.c", "exec/spank/", "cli/bench.c", "cli/doctor/child.c", "cli/submit/x11.c")),
    ("get(pwnam|pwuid|grnam|grgid)_r|getgrouplist", "log/os/nss.h", ("log/os/nss.c",)),
    ("auth_open_reply", "log/client/client.h", ("log/auth/", "log/client/client.c")),
    # The settings that release 0.2.0 ignored. Every other rule has one gate, the feature version.
    ("mu_conf_is_current", "sch__since", (
        "exec/agent/step_ports.c", "log/ctld/policy/remote_admin.c", "log/ctld/site/reservations.c", "proto/config/imex.c",
        "proto/config/keys.", "sched/apply/evolve_node.c", "sched/apply/orders.c",
        "sched/state/fairshare.c", "sched/state/licence.c")),
]
# One function writes a job's requeue_after. Loading a row only copies it.
REQUEUE_WRITE = re.compile(r"(?:->|\.)requeue_after\s*[|&^]?=(?!=)")
REQUEUE_WRITERS = ("sched/fault/end_record.c", "sched/state/rows_job.c")
# In the pure rooms besides.
IMPURE = ["time", "clock", "clock_gettime", "gettimeofday", "getenv", "open", "read", "write", "close", "socket", "fopen", "printf",
          "fprintf", "puts", "fputs", "perror", "sleep", "pthread_create", "fork", "getpid", "getrandom"]
FLOATING = re.compile(r"\b(float|double|long double)\b")
CALL = re.compile(r"(?<![\w.>])([a-z_]\w*)\s*\(")


def rule_banned(top, build):
    broken = []
    for path in sources(top):
        room = room_of(path)
        if not room or path.endswith("banned.h"):
            continue
        text = without_comments(read(top, path))
        for match in CALL.finditer(text):
            name, where = match.group(1), "%s:%d" % (path, line_of(text, match.start()))
            broken += ["%s: use %s instead of %s()" % (where, header, name) for names, header, paths in RESERVED
                       if re.fullmatch(names, name) and not path.startswith(paths)]
            if name in BANNED:
                broken.append("%s: %s() is banned, use %s" % (where, name, BANNED[name]))
            elif room == "sched" and name in IMPURE:
                broken.append("%s: %s() is not for the pure room %s" % (where, name, room))
        if room == "sched":
            allowed = 1 if path in REQUEUE_WRITERS else 0
            broken += ["%s:%d: use sch__end_store instead of writing requeue_after" % (path, line_of(text, match.start()))
                       for match in list(REQUEUE_WRITE.finditer(text))[allowed:]]
            for match in FLOATING.finditer(text):
                broken.append("%s:%d: %s in the scheduler" % (path, line_of(text, match.start()), match.group(1)))
    return broken


# ---- conditions on the text of a message -----------------------------------------------------------------------------------------

# Files that read text for which no code exists.
TEXT_READERS = {
    "proto/schema/released_text.c": "rows and replies of released versions",
    "log/tools/archive/auditor.c": "the output of released muster-history programs",
    "query/store/store.c": "RocksDB's C API",
    "query/store/view.c": "RocksDB's C API",
    "log/filter/script.c": "Lua's syntax errors",
    "log/filter/interpreter.c": "Lua's syntax errors",
    "cli/step/libraries.c": "the output of ldd",
    "cli/import/convert.c": "the output of Slurm's sacct",
}
MESSAGE = r"(?:\b(?:\w*err\w*|reply|verdict|why|cause|inner)(?:->|\.)text|\b(?:\w*(?:reason|detail|refusal)|reason_user|message|sentence))\b(?![-.(])"
COMPARISON = re.compile(r"\b(?:strn?(?:case)?cmp|str(?:case)?str|memmem|fnmatch|sscanf|starts_with|has_prefix|\w+_same|same_text)"
                        r"\(((?:[^()]|\([^()]*\))*)\)")
FIRST_LETTER = re.compile(MESSAGE + r"\[\d+\] [!=]= '")
SCRIPT_COMPARISON = re.compile(r"\b(?:message|detail|reason)(?:\.(?:includes|startsWith|endsWith|match|indexOf|search)\(| [!=]==? \"[^\"])"
                               r"|\.(?:test|exec)\([\w.]*\b(?:message|detail|reason)\)")


def message_comparisons(text):
    """Positions where C text compares a message with a constant, or anything with a phrase."""
    code = without_comments(text)
    constants = "|".join(['"', r"\b[A-Z][A-Z_]+\b"] + [r"\b%s\b" % name for name in re.findall(r'const char (\w+)\[\] = "', code)])
    for call in COMPARISON.finditer(code):
        phrase = any(re.search(r"[a-z] [a-z]{2}", literal) for literal in text[call.start(1):call.end(1)].split('"')[1::2])
        if phrase or re.search(MESSAGE, call.group(1)) and re.search(constants, call.group(1).replace('""', "")):
            yield call.start()
    yield from (match.start() for match in FIRST_LETTER.finditer(code))


def rule_messages(top, build):
    broken = []
    for path in sources(top, (".c", ".h", ".def", ".js")):
        if room_of(path) and path not in TEXT_READERS:
            text = read(top, path)
            found = [m.start() for m in SCRIPT_COMPARISON.finditer(text)] if path.endswith(".js") else message_comparisons(text)
            broken += ["%s:%d: a condition on the text of a message; use enum mu_cause or a field" % (path, line_of(text, at)) for at in found]
    return broken


# ---- words, lengths, rows --------------------------------------------------------------------------------------------------------

# Written in pieces, so that this file obeys its own rule.
UNFINISHED = re.compile("|".join([r"\bTO" + r"DO\b", r"\bFIX" + r"ME\b", r"\bXX" + r"X\b", r"(?i:\bst" + r"ub\b)", "(?<!DRMAA_)(?i:place" + "holder)",
                                  r"(?i:\bfor" + r" now\b)", "(?i:not (yet )?" + "implemented)"]))
# The cases of tests/compat run in /tmp/work, which is not foreign.
FOREIGN = re.compile("|".join(["(?<!/tmp)/wo" + "rk/", r"\bissue" + r" [0-9]+\b", r"\bhel" + r"per session", "/tmp/br" + "ief",
                               r"\bla" + r"nguage model\b"]), re.I)
WORD_ENDINGS = (".c", ".h", ".def", ".proto", ".py", ".sh", ".md", ".build", ".txt", ".service", ".conf", "/run")


def rule_words(top, build):
    broken = []
    for path in sources(top, WORD_ENDINGS):
        if path == "LICENSE":
            continue
        for number, line in enumerate(read(top, path).splitlines(), 1):
            for pattern, what in ((UNFINISHED, "sounds unfinished"), (FOREIGN, "does not belong in the product")):
                found = pattern.search(line)
                if found:
                    broken.append("%s:%d: '%s' %s" % (path, number, found.group(0), what))
    return broken


FUNCTION_LINES = 120


def functions(text):
    """(name, first line, lines) of each function body in C text laid out by clang-format: body opens and closes in column 0."""
    lines = without_comments(text).split("\n")
    start = None
    for number, line in enumerate(lines):
        if line.rstrip() == "{" and number and start is None:
            head = number - 1
            while head > 0 and lines[head - 1].strip() and not lines[head - 1].rstrip().endswith((";", "}")):
                head -= 1
            name = re.search(r"([A-Za-z_]\w*)\s*\(", " ".join(lines[head:number]))
            start = (name.group(1) if name else "?", head + 1, number)
        elif line.startswith("}") and start:
            yield start[0], start[1], number - start[1] + 2
            start = None


def rule_length(top, build):
    broken = []
    for path in sources(top):
        for name, line, length in functions(read(top, path)):
            if length > FUNCTION_LINES:
                broken.append("%s:%d: %s has %d lines, more than %d" % (path, line, name, length, FUNCTION_LINES))
    return broken


ROW = re.compile(r"^([A-Z][A-Z0-9_]*)\(\s*([A-Za-z_]\w*)\s*,\s*(-?\d+)\s*[,)]", re.M)
TAG = re.compile(r"\w\s*=\s*(\d+)\s*[\[;]")


def messages(text):
    """(name, body) of each message of a .proto text, braces balanced."""
    for head in re.finditer(r"\bmessage\s+(\w+)\s*\{", text):
        depth, end = 1, head.end()
        while depth and end < len(text):
            depth += {"{": 1, "}": -1}.get(text[end], 0)
            end += 1
        yield head.group(1), text[head.end():end]


def rule_rows(top, build):
    """Numbers and names in X.def tables occur once each per table; tags of a protobuf message once each."""
    broken = []
    for path in sources(top, (".def",)):
        seen = {}
        text = read(top, path)
        for match in ROW.finditer(text):
            macro, name, number = match.groups()
            where = "%s:%d" % (path, line_of(text, match.start()))
            for kind, key in (("number", number), ("name", name)):
                if (macro, kind, key) in seen:
                    broken.append("%s: %s %s of %s is taken by %s" % (where, kind, key, macro, seen[macro, kind, key]))
                seen[macro, kind, key] = where
    for path in sources(top, (".proto",)):
        text = without_comments(read(top, path))
        for name, body in messages(text):
            tags = TAG.findall(re.sub(r"\benum\s+\w+\s*\{[^}]*\}", "", body))  # Enum values are not tags.
            for tag in sorted({t for t in tags if tags.count(t) > 1}):
                broken.append("%s: tag %s twice in %s" % (path, tag, name))
    return broken


# ---- what a build shows ----------------------------------------------------------------------------------------------------------

# Archive: other archives of ours that it may refer to, prefixes of libraries' symbols that it may refer to.
ARCHIVES = {
    "mu_base": ([], ["crypto_generichash", "sodium_init"]),
    "mu_pb": ([], ["protobuf_c_"]),
    "mu_proto": (["mu_base", "mu_pb"], ["protobuf_c_"]),
    "mu_sched": (["mu_base", "mu_pb", "mu_proto"], ["protobuf_c_"]),
    "mu_sim": (["mu_base", "mu_pb", "mu_proto", "mu_sched"], ["protobuf_c_"]),
    "mu_wire": (["mu_base", "mu_envelope"], ["crypto_", "sodium_", "randombytes_", "munge_", "protobuf_c_"]),
    "mu_wire_server": (["mu_base", "mu_wire"], []),
    "mu_jwt": (["mu_base", "mu_wire"], ["crypto_", "sodium_"]),
    "mu_req_client": (["mu_base", "mu_wire"], ["nng_"]),
    "mu_client": (["mu_base", "mu_pb", "mu_proto", "mu_wire", "mu_envelope"], ["elf_", "gelf_"]),
    "mu_broadcast": (["mu_base", "mu_pb", "mu_proto", "mu_wire"], ["protobuf_c_"]),
    "mu_spank": (["mu_base", "mu_client"], []),
    "mu_program": (["mu_base", "mu_wire"], ["protobuf_c_"]),
    "mu_envelope": ([], ["protobuf_c_"]),
    "mu_entry": (["mu_base"], []),
    "mu_replica": (["mu_base", "mu_entry", "mu_wire", "mu_envelope"], ["raft_", "uv_", "crypto_", "sodium_", "randombytes_", "protobuf_c_"]),
    "mu_query": (["mu_base", "mu_pb", "mu_proto", "mu_sched"], ["rocksdb_", "protobuf_c_"]),
    "mu_filter_pb": (["mu_pb"], ["protobuf_c_"]),
    "mu_exec_pb": (["mu_pb"], ["protobuf_c_"]),
    "mu_exec": (["mu_base", "mu_pb", "mu_proto", "mu_wire", "mu_envelope", "mu_exec_pb"], ["hwloc_", "protobuf_c_"]),
    "mu_oci": (["mu_base", "mu_proto", "mu_exec_pb"], []),
    "mu_chorus": (["mu_base", "mu_pb", "mu_proto", "mu_wire", "mu_envelope"], ["protobuf_c_"]),
    "mu_cli_local": (["mu_base", "mu_broadcast", "mu_cli", "mu_client", "mu_entry", "mu_pb", "mu_proto", "mu_spank", "mu_wire", "mu_envelope"],
                     ["protobuf_c_"]),
    "mu_cli": (["mu_base", "mu_client", "mu_entry", "mu_pb", "mu_proto", "mu_wire", "mu_envelope"], ["protobuf_c_"]),
}
# The object files of libmu_cli.a whose code muster-web never runs.
NOT_IN_THE_SERVER = ("client_door.",)
# Calls that start or signal a process, load code, or change the file system.
HOST_ACTIONS = re.compile(r"(v?fork|_Fork|clone|f?exec[lv].*|posix_spawn.*|system|popen|kill(pg)?|syscall|dlopen|remove|rmdir|creat|"
                          r"(unlink|rename|link|symlink|mkdir|mknod|mkfifo|[fl]?chmod|[fl]?chown)(at2?)?|mk[dos]+temps?|f?truncate|"
                          r"u?mount2?|files_(write.*|create|replace))(64)?")
STANDARD_OUTPUT = {"stdout", "printf", "__printf_chk", "vprintf", "puts", "putchar"}
LIBRARY_SYMBOLS = ["uv_", "nng_", "crypto_", "sodium_", "randombytes_", "munge_", "protobuf_c_", "raft_", "rocksdb_", "hwloc_",
                   "elf_", "gelf_"]
# All that the scheduler may ask of the C library.
SCHED_SYMBOLS = {"__popcountdi2",  # the compiler's own, for processors without that instruction
                 "memcpy", "memset", "memcmp", "memmove", "strlen", "strcmp", "strncmp", "strchr", "strrchr", "strstr", "strcasecmp",
                 "strncasecmp", "memchr", "malloc", "calloc", "realloc", "free", "qsort", "bsearch", "abort", "__assert_fail", "snprintf",
                 "vsnprintf", "__stack_chk_fail", "_GLOBAL_OFFSET_TABLE_", "strtol", "strtoul", "strtoll", "strtoull", "strnlen",
                 "__memcpy_chk", "__memmove_chk", "__memset_chk", "__snprintf_chk", "__vsnprintf_chk", "__isoc99_sscanf", "strspn", "strcspn", "strpbrk",
                 "reallocarray", "strtok_r", "__ctype_b_loc", "tolower", "toupper", "__tls_get_addr_", "__divti3",
                 "__isoc23_strtol", "__isoc23_strtoul", "__isoc23_strtoll", "__isoc23_strtoull", "__isoc23_sscanf"}
# Program: libraries that it must not load.
PROGRAMS = {
    "muster": ["librocksdb", "libraft", "libnng", "libhwloc", "libuv", "libjansson", "libedit", "libjwt", "libmicrohttpd", "libgnutls"],
    "muster-shepherd": ["librocksdb", "libraft", "libnng", "libhwloc", "libuv", "libmunge", "libelf", "libresolv"],
    "muster-agent": ["librocksdb", "libraft", "libjwt", "libelf"],
    "muster-web": ["librocksdb", "libraft", "libjwt", "libelf"],
    "musterd": ["liblua", "libhwloc", "libjwt", "libcrypto"],
}


def archives(build):
    found = {}
    for folder, folders, files in os.walk(build):
        folders[:] = [f for f in folders if f not in ("meson-logs", "meson-private", "meson-info")]
        for name in files:
            if name.startswith("libmu_") and name.endswith(".a"):
                found[name[3:-2]] = os.path.join(folder, name)
    return found


def symbols(archive):
    """(defined, undefined, writable) global names of an archive."""
    text = subprocess.run(["nm", "-A", archive], text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    defined, undefined, writable = set(), set(), set()
    # Constant tables of pointers are relocated once, then read only: the letter does not tell them from data, the section does.
    table = subprocess.run(["nm", "-f", "sysv", archive], text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    constant = {line.split("|")[0].strip() for line in table.splitlines() if line.split("|")[-1].startswith(".data.rel.ro")}
    for line in text.splitlines():
        words = line.rsplit(" ", 2)
        kind, name = words[-2], words[-1]
        if kind == "U" or kind in "wv":
            undefined.add(name)
        elif kind.isupper() or kind in "bd":
            if kind.isupper():
                defined.add(name)
            if kind in "bBdDC" and not name.startswith(".") and name not in constant:
                writable.add(name)
    return defined, undefined - defined, writable


def shared_state(archive):
    """(object file, name) of the writable static data that is not thread-local."""
    table = subprocess.run(["nm", "-A", "-f", "sysv", archive], text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    found = re.findall(r"([^/:\n]+)\.o:(\w[\w.]*) *\|.*\|\.(?:bss|data(?!\.rel\.ro))\S*$", table, re.M)
    return [(member, name) for member, name in found if not name.startswith("__")]


def rule_archives(top, build):
    broken = []
    seen = {name: symbols(path) for name, path in archives(build).items()}
    if "mu_sched" not in seen:
        return ["no libmu_sched.a in " + build]
    home = {symbol: name for name, (defined, _, _) in seen.items() for symbol in defined}
    for name, (_, undefined, writable) in sorted(seen.items()):
        if name not in ARCHIVES:
            broken.append("lib%s.a is not in the table of archives" % name)
            continue
        others, prefixes = ARCHIVES[name]
        for symbol in sorted(undefined):
            owner = home.get(symbol)
            if owner and owner != name and owner not in others:
                broken.append("lib%s.a refers to %s of lib%s.a" % (name, symbol, owner))
            elif not owner and symbol.startswith(tuple(LIBRARY_SYMBOLS)) and not symbol.startswith(tuple(prefixes) or ("\0",)):
                broken.append("lib%s.a refers to %s" % (name, symbol))
            elif not owner and name == "mu_sched" and symbol not in SCHED_SYMBOLS and not symbol.startswith("protobuf_c_"):
                broken.append("libmu_sched.a refers to %s, which is not on the scheduler's list" % symbol)
        if name == "mu_cli":
            broken += ["libmu_cli.a refers to %s: use c->out or c->host" % symbol for symbol in sorted(undefined)
                       if symbol in STANDARD_OUTPUT or HOST_ACTIONS.fullmatch(symbol)]
        if name == "mu_sched":
            broken += ["libmu_sched.a has writable static data: %s" % symbol for symbol in sorted(writable)]
    for member, symbol in shared_state(archives(build)["mu_cli"]) if "mu_cli" in seen else ():
        if not member.startswith(NOT_IN_THE_SERVER):
            broken.append("%s of libmu_cli.a has writable static data, which muster-web's threads would share: %s" % (member, symbol))
    return broken


# The functions that may call one of HOST_ACTIONS. A dead Unix socket is unlinked at start-up, before privileges are dropped.
HOST_ACTION_CALLERS = {"unlink": {"remove_dead_socket", "add_unix", "web_listeners_add"}, "dlopen": {"load_gnutls"}}


def host_actions(program):
    """The HOST_ACTIONS among a program's symbols, except those that only HOST_ACTION_CALLERS call."""
    found = set(filter(HOST_ACTIONS.fullmatch, re.findall(r"^\w+", subprocess.check_output(["nm", "-gP", program], text=True), re.M)))
    functions = subprocess.check_output(["objdump", "-d", "--no-show-raw-insn", program], text=True).split("\n\n")
    for action, allowed in HOST_ACTION_CALLERS.items():
        callers = {re.search(r"<([\w.]\w*)", code)[1] for code in functions if re.search(r"<%s@[\w.@]+>" % action, code)} - {action}
        if callers <= allowed:
            found.discard(action)
    return sorted(found)


def rule_programs(top, build):
    broken = []
    for name, banned in PROGRAMS.items():
        path = next((os.path.join(f, name) for f, _, files in os.walk(build) if name in files), None)
        if not path:
            broken.append("no %s in %s" % (name, build))
            continue
        if name == "muster-web":
            broken += ["muster-web links " + symbol for symbol in host_actions(path)]
        text = subprocess.run(["readelf", "-d", path], text=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
        for library in re.findall(r"NEEDED.*\[(.*?)\]", text):
            if library.startswith(tuple(banned)):
                broken.append("%s loads %s" % (name, library))
    return broken


RULES = {name[5:]: function for name, function in list(globals().items()) if name.startswith("rule_")}

# ---- the rules themselves under test ---------------------------------------------------------------------------------------------

GOOD = {
    "cli/a.c": 'int changed = strcmp(a->reason ? a->reason : "", b->reason) || strcmp(word, "reason");\n',
    "proto/base/a.h": "#include <stdint.h>\n",
    "proto/base/a.c": '#include "proto/base/a.h"\n\nint a(void)\n{\n\treturn 0; /* calls no strcpy() */\n}\n',
    "sched/a.c": '#include "proto/base/a.h"\nint b(int signal);\n',
    "log/auth.c": '#include <sodium.h>\n#include "log/envelope.pb-c.h"\n',
    "log/replica.c": '#include <raft.h>\n#include "log/wire.h"\n',
    "exec/a.c": '#include <hwloc.h>\n#include "log/stream.h"\n',
    "proto/t.def": "T(A, 1)\nT(B, 2)\nU(A, 1)\n",
    "proto/t.proto": "message M { optional uint32 a = 1; optional uint32 b = 2; }\n",
}
BAD = [
    ("banned", "log/b.c", "int a = fork();\n"),
    ("banned", "exec/stepd/b.c", "int a = posix_spawnp(0);\n"),
    ("banned", "cli/b.c", "void f(char *a)\n{\n\tstrcpy(a, a);\n}\n"),
    ("banned", "exec/b.c", "void f(void)\n{\n\tsignal(1, 0);\n}\n"),
    ("banned", "sched/b.c", "int f(void)\n{\n\treturn time(0);\n}\n"),
    ("banned", "sched/b.c", "static double f;\n"),
    ("banned", "sched/b.c", "void f(struct sch_job *j)\n{\n\tj->requeue_after = true;\n}\n"),
    ("messages", "cli/b.c", 'int a = strstr(err->text, "key");\n'),
    ("messages", "cli/b.c", 'int a = strstr(line, "mutually exclusive");\n'),
    ("messages", "cli/b.c", "int a = err.text[0] == ' ';\n"),
    ("messages", "sched/b.c", "int a = sch__same(n->row->reason, SILENT);\n"),
    ("messages", "query/b.c", 'const char low[] = "Low";\nint a = strncmp(job->end_detail, low, strlen(low));\n'),
    ("messages", "cli/b.js", 'if (error.message.includes("token")) f();\n'),
    ("words", "cli/b.c", "/* TO" + "DO: later */\n"),
    ("words", "cli/b.md", "See issue" + " 12.\n"),
    ("length", "cli/b.c", "int f(void)\n{\n" + "\tf();\n" * 120 + "}\n"),
    ("rows", "proto/u.def", "T(A, 1)\nT(B, 1)\n"),
    ("rows", "proto/u.def", "T(A, 1)\nT(A, 2)\n"),
    ("rows", "proto/u.proto", "message M { optional uint32 a = 1; optional uint32 b = 1; }\n"),
]
BAD_ARCHIVES = [
    ("mu_cli", "extern int fork(void);\nint c(void) { return fork(); }\n"),
    ("mu_cli", "extern int putchar(int);\nint c(void) { return putchar(0); }\n"),
    ("mu_sched", "extern int clock_gettime(int, void *);\nint s(void) { return clock_gettime(0, 0); }\n"),
    ("mu_sched", "static int counter;\nint s(void) { return ++counter; }\n"),
    ("mu_cli", "static int counter;\nint c(void) { return ++counter; }\n"),
    ("mu_cli", "extern int sch_x(void);\nint c(void) { return sch_x(); }\n"),
    ("mu_exec", "extern int raft_start(void);\nint e(void) { return raft_start(); }\n"),
    ("mu_other", "int o;\n"),
]


def plant(top, files):
    for path, text in files.items():
        full = os.path.join(top, path)
        os.makedirs(os.path.dirname(full), exist_ok=True)
        with open(full, "w") as f:
            f.write(text)


def archive(folder, name, text):
    plant(folder, {name + ".c": text})
    subprocess.run(["cc", "-c", name + ".c", "-o", name + ".o"], cwd=folder, check=True)
    subprocess.run(["ar", "rc", "lib%s.a" % name, name + ".o"], cwd=folder, check=True)


def self_test():
    wrong = 0
    checked = 0
    for name, rule in RULES.items():
        if name in ("archives", "programs"):
            continue
        with tempfile.TemporaryDirectory() as top:
            plant(top, GOOD)
            checked += 1
            if rule(top, top):
                wrong += 1
                print("rule %s refuses the good tree: %s" % (name, rule(top, top)))
    for name, path, text in BAD:
        with tempfile.TemporaryDirectory() as top:
            plant(top, dict(GOOD, **{path: text}))
            checked += 1
            if not any(path in sentence for sentence in RULES[name](top, top)):
                wrong += 1
                print("rule %s does not see %s: %r" % (name, path, text[:60]))
    for name, text in BAD_ARCHIVES:
        with tempfile.TemporaryDirectory() as top:
            archive(top, "mu_sched", "int sch_x(void) { return 0; }\n")
            if rule_archives(top, top):
                wrong += 1
                print("rule archives refuses a good archive: %s" % rule_archives(top, top))
            archive(top, name, text)
            checked += 1
            if not rule_archives(top, top):
                wrong += 1
                print("rule archives does not see: %s %r" % (name, text))
    with tempfile.TemporaryDirectory() as top:
        plant(top, {"a.c": "#include <unistd.h>\nint main(int n, char **v) { return fork() + execv(*v, v) + unlink(*v); }\n"})
        subprocess.run(["cc", "a.c"], cwd=top, check=True)
        checked += 1
        if host_actions(top + "/a.out") != ["execv", "fork", "unlink"]:
            wrong += 1
            print("rule programs does not see a program's actions on its host")
    for call in ("strcpy(a, a)", "system(a)", "atoi(a)"):
        checked += 1
        ran = subprocess.run(["cc", "-fsyntax-only", "-include", "proto/base/banned.h", "-xc", "-"], text=True, stderr=subprocess.PIPE,
                             input="#include <stdlib.h>\n#include <string.h>\nvoid f(char *a)\n{\n\t(void)%s;\n}\n" % call,
                             cwd=os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
        if ran.returncode == 0 or "banned" not in ran.stderr:
            wrong += 1
            print("%s compiles" % call)
    print("%d cases, %d wrong" % (checked, wrong))
    return 1 if wrong else 0


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rule", choices=sorted(RULES) + ["self-test"])
    parser.add_argument("--top", default=os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
    parser.add_argument("--build", default="build")
    arguments = parser.parse_args()
    if arguments.rule == "self-test":
        return self_test()
    if not sources(arguments.top):
        return "no source files in " + arguments.top
    broken = RULES[arguments.rule](os.path.abspath(arguments.top), os.path.abspath(arguments.build))
    for sentence in broken:
        print(sentence)
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
