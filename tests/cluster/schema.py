"""Messages as dictionaries, encoded by the .proto files, and their variants with optional fields left out."""
import pathlib
import re

import wire
from harness import TOP


def read_messages():
    text = re.sub(r"//.*", "", "\n".join(path.read_text() for path in pathlib.Path(TOP, "proto/schema").glob("*.proto")))
    return {name: {field: (kind, int(number), bool(repeated))
                   for repeated, kind, field, number in re.findall(r"(repeated +)?(\w+) +(\w+) *= *(\d+)", body)}
            for name, body in re.findall(r"message (\w+) *\{((?:[^{}]|\{[^{}]*\})*)\}", text)}


MESSAGES = read_messages()  # {message: {field: (type, number, whether it is repeated)}}


def encode(name, values):
    """A value of bytes is taken as encoded already. A function is called for its value."""
    data = b""
    for field, value in values.items():
        kind, number, _ = MESSAGES[name][field]
        value = value() if callable(value) else value
        for item in value if isinstance(value, list) else [value]:
            data += wire.field(number, encode(kind, item) if isinstance(item, dict) else item)
    return data


def decode(name, data):
    """Fixed-size numbers are left out."""
    found, values = wire.fields(data), {}
    for field, (kind, number, repeated) in MESSAGES[name].items():
        if number in found and "fixed" not in kind:
            items = [decode(kind, item) if kind in MESSAGES else item for item in found[number]]
            values[field] = items if repeated else items[-1]
    return values


def sparse(name, base, words, depth=4):
    """Yields (description, message): BASE without one of its fields, or with one more part that has at most one text."""
    for field, (kind, _, _) in MESSAGES[name].items():
        value = base.get(field)
        if value is not None:
            yield field + " absent", {key: item for key, item in base.items() if key != field}
        if kind not in MESSAGES or not depth:
            continue
        first, *rest = value if isinstance(value, list) else [value or {}]
        texts = [text for text, row in MESSAGES[kind].items() if row[0] == "string"][:2]
        for part in [{}] + [{text: word} for text in texts for word in words]:
            yield "%s=%s" % (field, part), {**base, field: [part] + (value if isinstance(value, list) else [])}
        for description, part in sparse(kind, first, words, depth - 1 if value else 0):
            yield field + "." + description, {**base, field: [part] + rest}
