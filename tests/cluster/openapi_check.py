"""Checks REST replies against the server's own OpenAPI document."""
import importlib
import sys

from harness import check


def as_json_schema(schema, strict):
    """A copy of an OpenAPI 3.0 SCHEMA. If STRICT, objects with listed members have no others."""
    schema = dict(schema)
    if schema.pop("nullable", False):
        schema["type"] = [schema["type"], "null"]
    if "required" in schema:  # Slurm's documents also list paths there, such as "error/code", which no object has as a member.
        schema["required"] = sorted({name.partition("/")[0] for name in schema["required"]})
    if "properties" in schema:
        schema["properties"] = {name: as_json_schema(value, strict) for name, value in schema["properties"].items()}
        schema["additionalProperties"] = not strict
    if "items" in schema:
        schema["items"] = as_json_schema(schema["items"], strict)
    return schema


def import_debian_module(name):
    """The python3 that runs the tests need not be Debian's."""
    sys.path.append("/usr/lib/python3/dist-packages")
    try:
        return importlib.import_module(name)
    finally:
        sys.path.pop()


class Document:
    def __init__(self, client=None, document=None):
        self.validator = import_debian_module("jsonschema").Draft4Validator
        self.json = document or client.get("/openapi.json").ok()
        self.operations = [(method.upper(), path, operation) for path, methods in self.json["paths"].items()
                           for method, operation in methods.items()]
        schemas = self.json["components"]["schemas"]
        self.components = {strict: {"schemas": {name: as_json_schema(schema, strict) for name, schema in schemas.items()}}
                           for strict in (False, True)}

    def problems(self, schema, value, strict=False):
        validator = self.validator({**as_json_schema(schema, strict), "components": self.components[strict]})
        return sorted({"%s: %s" % (".".join(str(p) for p in e.path if not isinstance(p, int)), e.message[:200])
                       for e in validator.iter_errors(value)})

    def reply_problems(self, method, path, reply):
        """Typed clients of slurmrestd's routes drop the members that the document lacks, so those count too."""
        check(reply.headers["Content-Type"] == "application/json", "%s: type %s", reply.what, reply.headers["Content-Type"])
        response = self.json["paths"][path][method.lower()]["responses"]["200" if reply.status == 200 else "default"]
        found = self.problems(response["content"]["application/json"]["schema"], reply.json,
                              reply.status == 200 and path.startswith("/slurm"))
        return ["%s %s differs from cli/web/schemas.json at %s" % (method, path, problem) for problem in found]

    def check_reply(self, method, path, reply):
        found = self.reply_problems(method, path, reply)
        check(not found, "%s", "\n".join(found))
        return reply
