"""The interface of a version, as a map from items to types, and the comparison with the record of the previous release.

Everything is parsed from texts: source files, and what the programs print (interface_scene.py). A text is named (KIND, SUBJECT), and
PARSERS has a function for each kind that yields pairs of an item and its type. An item without a type has the empty one."""
import functools
import json
import pathlib
import re

from release_build import PREVIOUS, TOP

RECORD = TOP / "tests/logs" / ("release-" + PREVIOUS) / "interface.txt"
PRODUCT_FOLDERS = ("cli", "exec", "log", "proto")
NO_VALUE, VALUE, OPTIONAL_VALUE = "no value", "value", "optional value"
ARGUMENTS = {"MU_ARG_NONE": NO_VALUE, "MU_ARG_NEEDED": VALUE, "MU_ARG_MAYBE": OPTIONAL_VALUE, "MU_ARG_IDS": OPTIONAL_VALUE,
             "no_argument": NO_VALUE, "required_argument": VALUE, "optional_argument": OPTIONAL_VALUE,
             "MUSTER_FLAG": NO_VALUE, "MUSTER_VALUE": VALUE, "MUSTER_MAYBE": OPTIONAL_VALUE}
IGNORED, ANY = "ignored", "ANY"  # The type of a key without effect, and the value of one that takes any text.
COLUMN_OWNERS = {"JOB": "squeue", "FORECAST": "squeue", "STEP": "squeue-steps", "NODE": "sinfo", "ACCT": "sacct", "MGR": "sacctmgr",
                 "SHARE": "sshare", "PRIO": "sprio", "REPORT": "sreport"}
# The values of other labels are names that a site chooses, or numbers.
ENUMERATED_LABELS = {"condition", "kind", "state"}
VARIABLE = r"(?:S(?:LURMD?|BATCH|ALLOC|RUN|QUEUE|INFO|ACCT|CANCEL|PRIO|SHARE|REPORT|BCAST|CONTROL|PANK)|MUSTER|CUDA|NVIDIA|ROCR|ZE|" \
           r"GPU_DEVICE|PMIX?|PBS|LSB|DRMAA|OMP)_[A-Z0-9_]*[A-Z0-9]"


def rows(text, macro):
    """Yields the name and the arguments of each call of a macro whose name matches MACRO. Strings lose their quotes."""
    for call in re.finditer(r"^(%s)\(" % macro, text, re.M):
        arguments, depth = [""], 1
        for token in re.compile(r'''"(?:\\.|[^"\\])*"|'.'|[^"'(),]+|.''', re.S).finditer(text, call.end()):
            depth += {"(": 1, ")": -1}.get(token[0], 0)
            if not depth:
                break
            if token[0] == "," and depth == 1:
                arguments.append("")
            else:
                arguments[-1] += token[0]
        yield call[1], [argument.strip().strip('"') for argument in arguments]


def parse_options(_, text):
    """TEXT is options.h with the tables of options and aliases."""
    bits = {}
    for name, expression in re.findall(r"(MU_\w+) = ([^,\n]+)", re.search(r"enum mu_command \{(.*?)\}", text, re.S)[1]):
        bits[name] = eval(expression, {}, bits)
    commands = {name[3:].lower(): bit for name, bit in bits.items() if bit.bit_count() == 1}

    def owners(mask):
        selected = eval(mask, {}, bits)
        return [command for command, bit in commands.items() if selected & bit]
    arguments = {}
    for _, (key, mask, letter, name, argument, kind, _, variables, *_) in rows(text, "MU_OPTION"):
        arguments[key] = ARGUMENTS[argument]
        for command in owners(mask) if kind != "MU_KIND_REFUSED" else ():
            if name not in ("", "NULL"):
                yield "flag %s --%s" % (command, name), arguments[key]
            if letter != "0":
                yield "flag %s -%s" % (command, letter.strip("'")), arguments[key]
            for variable in variables.split():  # A star stands for the command's prefix.
                yield "variable " + variable.lstrip("+").replace("*", "SLURM_" if command == "srun" else command.upper() + "_"), ""
    for _, (key, mask, name) in rows(text, "MU_OPTION_ALIAS"):
        for command in owners(mask):
            yield "flag %s --%s" % (command, name), arguments[key]


def parse_variables(_, text):
    """Environment variables that the programs read or set: those that begin a string, and the rows of env.def."""
    for name in re.findall(r'(?:"|^EXE_ENV\(\w+, )(%s)[",=]' % VARIABLE, text, re.M):
        yield "variable " + name, ""


def parse_commands(_, text):
    for name in re.findall(r'\{"(\w+)", cli_\w+[,}]', text):
        yield "command " + name, ""


def parse_verbs(_, text):
    for verb in re.findall(r'^ +\{"([\w-]+)", ', text, re.M):
        yield "command muster " + verb, ""
    for alias in re.findall(r'\{"(--\w+)", "--\w+"\}', text):
        yield "parsed-flag %s=VALUE" % alias, ""


def parse_synopses(_, text):
    """muster VERB --help prints these lines of the man page."""
    for verb, synopsis in re.findall(r"^\.TP\n\.B ([\w-]+)(.*)", text.replace("\\-", "-"), re.M):
        for word in re.findall(r"(?<![-\w])[a-z]+\b", synopsis):
            yield "command muster %s %s" % (verb, word), ""
        if verb not in ("whatif", "bisect", "sim"):  # The help of these has all their flags.
            yield from flags_in("muster " + verb, synopsis)


def parse_option_parsers(_, text):
    """The help of daemons and verbs is written by hand, so the tables of their parsers are recorded too."""
    for name, argument in re.findall(r'\{"([\w-]+)",\s+(%s),' % "|".join(ARGUMENTS), text):
        if ARGUMENTS[argument] != NO_VALUE:
            yield "parsed-flag --%s=VALUE" % name, ""
        if ARGUMENTS[argument] != VALUE:
            yield "parsed-flag --" + name, ""


def flags_in(command, synopsis):
    for flag, optional, needed in re.findall(r"(?<![\w-])(--[a-z][\w-]*|-[A-Za-z]\b)(?:(\[)|([ =][A-Z@]))?", synopsis):
        if optional:
            yield "flag %s %s" % (command, flag), OPTIONAL_VALUE
        else:
            yield "flag %s %s" % (command, flag), VALUE if needed else NO_VALUE


def parse_accepted(line, synopsis):
    """LINE is a command line of muster that has given its output with the flags of SYNOPSIS."""
    return flags_in(" ".join(line.split()[:2]), synopsis)


def parse_help(command, text):
    if not command.startswith("muster "):
        yield "command " + command, ""
    for synopsis in re.findall(r"^ {2,6}(-\S.*?)(?:  .*)?$", text, re.M):
        *aliases, last = synopsis.split(", ")
        found = list(flags_in(command, last))
        yield from found
        for alias in aliases:  # In "-f, --conf=FILE", both take a value.
            yield from ((item, found[0][1] if found and kind == NO_VALUE else kind) for item, kind in flags_in(command, alias))
    for verbs in re.findall(r"^  \{([\w,]+)\}$", text, re.M):
        yield from (("command %s %s" % (command, verb), "") for verb in verbs.split(","))


def parse_usage(command, text):
    """The PBS and LSF commands list their flags, which have one dash, in brackets."""
    for flag, value in re.findall(r"\[(-\w+)( VALUE)?\]", text) if text.startswith("Usage: " + command) else ():
        yield "flag %s %s" % (command, flag), VALUE if value else NO_VALUE


def column(owner, letter, name):
    """Commands take the names of fields in any letter case."""
    if name not in ("", "NULL"):
        yield "field %s %s" % (owner, name.lower()), ""
    if letter.startswith("'"):
        yield "field %s %%%s" % (owner, letter[1]), ""


def parse_columns(_, text):
    for macro, (first, second, *_) in rows(text, r"MU_COLUMN_\w+"):
        owner = COLUMN_OWNERS.get(macro[len("MU_COLUMN_"):], macro)
        if owner == "sacctmgr" or first == "0" or first.startswith("'"):
            yield from column(owner, first, second)
        else:
            yield from column(owner, "", first)


def parse_job_fields(_, text):
    for letter, name in re.findall(r'''COLUMN\((?:(0|'.'), )?"([\w-]*)"''', text):
        yield from column("squeue", letter, name)
    for name in re.findall(r'\bACCT\("(\w+)"', text):
        yield from column("sacct", "", name)
    for label in re.findall(r'SHOW\("(?:\\n| )*([^"=]+)=', text):
        yield "field scontrol-show-job " + label, ""
    for keys in re.findall(r'UPDATE\("([^"]*)"', text):
        yield from (("field scontrol-update-job " + key.lower(), "") for key in keys.split())


def parse_limits(_, text):
    for _, (_, _, _, names, *_) in rows(text, r"MU_LIMIT_\w+"):
        yield from (("field sacctmgr limit " + name.lower(), "") for name in names.split())


def parse_account_settings(_, text):
    for _, (*_, name, _, _, _) in rows(text, "MU_SETTING"):
        yield from column("sacctmgr", "", name)


def parse_keys(_, text):
    macros = dict(re.findall(r'^#define (\w+) "(.*)"', text, re.M))
    for _, (key, kind, _, _, words, _, _, use, note, *_) in rows(text, "MU_CONF_KEY"):
        is_extra = use == "EXTRA"  # A wrong value of such a key causes only a warning.
        acts = is_extra or use in ("USED", "HOST", "ALIAS") or (use == "CGROUP" and not note)
        yield "key " + key, kind.lower() if acts else IGNORED
        if kind == "TEXT" or words == "-*" or is_extra:
            yield "key %s value %s" % (key, ANY), ""
        for word in macros.get(words, words).split() if use != "ALIAS" else ():
            yield "key %s value %s" % (key, word.lstrip("-").partition(">")[0].lower().replace("*", "UNKNOWN")), ""
    for _, (key, word, *_) in rows(text, "MU_CONF_WORD"):
        yield "key %s option %s" % (key, word.lower()), ""
        yield "key %s value %s" % (key, word.lower()), ""
    for _, (word, *_) in rows(text, "MU_SCHED_PARAM|MU_SCHED_FLAG"):
        yield "key SchedulerParameters option " + word.lower(), ""


def parse_line_keys(_, text):
    for macro, (word, *_) in rows(text, r"MU_(?:NODE|PARTITION)_\w+"):
        yield "key %s option %s" % ("NodeName" if macro.startswith("MU_NODE") else "PartitionName", word.lower()), ""


def parse_metrics(_, text):
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.M):
        yield "metric " + name, kind
    for name, labels in re.findall(r"^(\w+)\{(.*)\} ", text, re.M):
        for label, value in re.findall(r'(\w+)="([^"]*)"', labels):
            yield "metric %s label %s" % (name, label), ""
            if label in ENUMERATED_LABELS:
                yield "metric %s label %s value %s" % (name, label, value), ""


def parse_metric_families(_, text):
    """For the labels of families that have no series in the scene."""
    for name, *labels in re.findall(r'= \{"(muster_\w+)", "(\w+)", (?:"(\w+)"|NULL)', text):
        yield from (("metric %s label %s" % (name, label), "") for label in labels if label)


def json_items(path, value, depth):
    kinds = {dict: "object", list: "array", str: "string", int: "number", float: "number", bool: "boolean", type(None): "null"}
    yield path, kinds[type(value)]
    if isinstance(value, dict) and depth:
        for key, member in value.items():
            yield from json_items("%s.%s" % (path, key), member, depth - 1)
    elif isinstance(value, list):
        for element in value:
            yield from json_items(path + "[]", element, depth)


def parse_json(query, text, depth=99):
    """TEXT may have several values."""
    decoder, text = json.JSONDecoder(), text.strip()
    while text.startswith(("{", "[")):
        value, end = decoder.raw_decode(text)
        yield from json_items("json %s: $" % query, value, depth)
        text = text[end:].lstrip()


def schema_items(path, schema, schemas, parents=()):
    name = schema.get("$ref", "").rpartition("/")[2]
    if name:
        if name not in parents:
            yield from schema_items(path, schemas[name], schemas, parents + (name,))
        return
    yield path, schema.get("type", "any")
    for key, member in schema.get("properties", {}).items():
        yield from schema_items("%s.%s" % (path, key), member, schemas, parents)
    if "items" in schema:
        yield from schema_items(path + "[]", schema["items"], schemas, parents)


def parse_openapi(_, text):
    document = json.loads(text)
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            route = "%s %s" % (method.upper(), path)
            yield "route " + route, ""
            for parameter in operation.get("parameters", ()):
                if parameter["in"] == "query":
                    yield "route %s ?%s" % (route, parameter["name"]), ""
            for content in operation["responses"]["200"]["content"].values() if path.startswith("/muster/") else ():
                yield from schema_items("schema %s: $" % route, content["schema"], document["components"]["schemas"])


PARSERS = {
    "options": parse_options, "main.c": parse_commands, "muster.c": parse_verbs, "option-parsers": parse_option_parsers,
    "columns.def": parse_columns, "job_fields.def": parse_job_fields, "limits.def": parse_limits, "confkeys.def": parse_keys,
    "schedparams.def": parse_keys, "workload.c": parse_metric_families, "variables": parse_variables,
    "line_keys.def": parse_line_keys, "help": parse_help, "usage": parse_usage, "metrics": parse_metrics, "openapi": parse_openapi,
    "json": parse_json, "account_settings.def": parse_account_settings, "muster.man": parse_synopses, "accepted": parse_accepted,
    # Below its top, a dump of protobuf messages has the fields that happen to be set.
    "dump": functools.partial(parse_json, depth=1),
}


def read_sources(top):
    """The texts of the source tree TOP. Files are found by name, so that they can move."""
    paths = sorted(path for folder in PRODUCT_FOLDERS for path in pathlib.Path(top, folder).rglob("*.*")
                   if path.suffix in (".c", ".h", ".def", ".man"))
    texts = {(path.name, str(path.relative_to(top))): path.read_text() for path in paths if path.name in PARSERS}
    texts["variables", ""] = "".join(path.read_text() for path in paths if path.suffix != ".man")
    texts["options", ""] = "".join(path.read_text() for path in paths if path.name in ("options.h", "options.def", "option_aliases.def"))
    texts["option-parsers", ""] = "".join(line for path in paths if path.suffix == ".c" for line in path.read_text().splitlines(True)
                                          if "_argument," in line or "MUSTER_" in line)
    return texts


@functools.cache
def parse(name, text):
    return set(PARSERS[name[0]](name[1], text))


def extract(texts):
    """Maps each item to the set of types that it was seen with. A null says nothing beside another type."""
    found = {}
    for name, text in texts.items():
        for item, kind in parse(name, text):
            found.setdefault(item, set()).add(kind)
    return {item: kinds - {"null"} or kinds for item, kinds in found.items()}


def write_record(items):
    lines = [item + (" = " + " | ".join(sorted(kinds)) if kinds != {""} else "") for item, kinds in sorted(items.items())]
    RECORD.write_text("\n".join(lines) + "\n")


def read_record():
    """Maps each item that the previous release documented to its types."""
    lines = (line.partition(" = ") for line in RECORD.read_text().splitlines())
    return {item: set(kinds.split(" | ")) for item, _, kinds in lines}


def satisfies(kinds, promised):
    if OPTIONAL_VALUE in kinds:
        kinds = kinds | {NO_VALUE}
    return promised - {"null", IGNORED} <= kinds


def broken_promises(promised, items):
    """Maps each item of PROMISED that ITEMS lacks or has with another type to what has happened to it."""
    broken = {}
    for item, kinds in sorted(promised.items()):
        if item.rpartition(" ")[0] + " " + ANY in items:
            continue
        if item not in items:
            broken[item] = "is gone"
        elif not satisfies(items[item], kinds):
            broken[item] = "is %s, and was %s" % (" | ".join(sorted(items[item])), " | ".join(sorted(kinds)))
    return broken
