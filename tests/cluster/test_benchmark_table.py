"""The benchmark `interfaces` leaves out no command and no route."""
import os
import sys

import rest
from harness import TOP, equal, test


@test(sizes="ci full", build="plain")
def test_benchmark_table(t):
    sys.path.append(os.path.join(TOP, "tests/bench"))
    import interface_table
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    document = rest.Client(rest.serve(c)).get("/openapi.json").ok()
    equal(interface_table.missing(c, document), [], "what has no row in tests/bench/interface_table.py")
    document["paths"]["/slurm/v0.0.45/planted"] = {"get": {}, "post": {}}
    equal(interface_table.missing(c, document), ["POST /slurm/v0.0.41/planted"], "a planted route")
