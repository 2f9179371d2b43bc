#!/usr/bin/env python3
"""Compiles cli/web/schemas.json to C. cli/web/schemas.h describes that table, and cli/format/model_schema.h the result.

    compile_schemas.py shapes|omissions SCHEMAS.json model_versions.def"""
import json
import pathlib
import re
import sys
from typing import Any, Iterator

# A member, the variants of the data model that leave it out, and the same for the members within it.
Omissions = dict[str, tuple[int, "Omissions"]]


class Models:
    """Each version has two variants, one with Muster's additions and an exact one. A set of variants is a bit mask."""

    def __init__(self, table: str) -> None:
        self.versions = [int(number) for number in re.findall(r"^MODEL_VERSION\((\d+)\)", table, re.M)]
        self.forms = {name: range(int(first), (int(last) if last.isdigit() else max(self.versions)) + 1)
                      for first, last, name in re.findall(r"^MODEL_FORM\((\d+), (\w+), (\w+)\)", table, re.M)}

    def variants(self, version: int) -> tuple[int, int]:
        with_additions = 1 << 2 * (version - min(self.versions))
        return with_additions, with_additions << 1

    def omitting(self, versions: str) -> int:
        """The variants that lack a member of VERSIONS, which is "own", "FIRST-", "-LAST" or "FIRST-LAST"."""
        if versions == "own":
            return sum(self.variants(version)[1] for version in self.versions)
        first, last = versions.split("-")
        present = range(int(first or 0), int(last or max(self.versions)) + 1)
        mask = 0
        for version in set(self.versions) - set(present):
            with_additions, exact = self.variants(version)
            mask |= exact
            if version in self.forms["EXACT"] or present.start in self.forms["EXACT"]:
                mask |= with_additions
        return mask


def without_versions(shape: Any) -> Any:
    if isinstance(shape, list):
        return [without_versions(shape[0])]
    if isinstance(shape, dict):
        return {key.partition(" ")[0]: without_versions(value) for key, value in shape.items() if value is not None}
    return shape


def merge(into: Omissions, other: Omissions, variants: int = -1) -> None:
    for name, (mask, within) in other.items():
        old_mask, old_within = into.get(name, (0, {}))
        merge(old_within, within, variants)
        into[name] = old_mask | mask & variants, old_within


def omissions_of(shape: Any, shapes: dict[str, Any], models: Models) -> Omissions:
    found: Omissions = {}
    if isinstance(shape, list):
        return omissions_of(shape[0], shapes, models)
    if isinstance(shape, dict):
        for key, value in shape.items():
            name, _, versions = key.partition(" ")
            mask, within = models.omitting(versions) if versions else 0, omissions_of(value, shapes, models)
            if mask or within:
                found[name.rstrip("!?")] = mask, within
    elif shape in shapes:
        found = omissions_of(shapes[shape], shapes, models)
        if shape.endswith(("_reply", "_output")):
            merge(found, omissions_of({"meta": "meta"}, shapes, models))
        for form, versions_of_form in models.forms.items():
            merge(found, omissions_of(shapes.get(f"{shape}@{form}"), shapes, models),
                  sum(sum(models.variants(version)) for version in versions_of_form))
    return found


def c_list(omissions: Omissions, lists: dict[str, str]) -> str:
    """The name of the C array for OMISSIONS. LISTS maps the initializer of each array to its name."""
    if not omissions:
        return "NULL"
    rows = "".join(f'{{"{name}", {len(name)}, {mask:#x}, {c_list(within, lists)}}}, '
                   for name, (mask, within) in sorted(omissions.items()))
    return lists.setdefault(rows, f"list{len(lists)}")


def omissions_in_c(shapes: dict[str, Any], models: Models) -> Iterator[str]:
    lists: dict[str, str] = {}
    roots = {name: c_list(omissions_of(name, shapes, models), lists) for name in shapes if "@" not in name}
    yield '#include "cli/format/model_schema.h"'
    for rows, name in lists.items():
        yield f"static const struct mu_json_omission {name}[] = {{{rows}{{0}}}};"
    yield "const struct mu_json_omission cli_model_schemas[] = {"
    for name, root in roots.items():
        yield f'\t{{"{name}", {len(name)}, 0, {root}}},'
    yield "\t{0}};"


def main() -> None:
    what, schemas, versions = sys.argv[1:]
    shapes = json.loads(pathlib.Path(schemas).read_text(encoding="utf-8"))
    if what == "shapes":
        print("const char web_schemas_json[] =", json.dumps(json.dumps(without_versions(shapes))), ";")
    else:
        print("\n".join(omissions_in_c(shapes, Models(pathlib.Path(versions).read_text(encoding="utf-8")))))


if __name__ == "__main__":
    main()
