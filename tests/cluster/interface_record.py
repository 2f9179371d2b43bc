"""python3 tests/cluster/interface_record.py VERSION...: writes tests/logs/release-VERSION/interface.txt.

Run it as root, with the tree built in build/. It builds the release, and reads its sources and its running programs."""
import functools
import os
import sys
import tempfile
import time
import types

import interface
import release_build
from harness import Cluster
from interface_scene import Scene

SCENES = 2
SETTLE_SEC = 8  # The nodes report their load and the use of their GPUs with a heartbeat.


def observe(build):
    top = os.path.dirname(build)
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)
        owner = types.SimpleNamespace(dir=directory, clusters=[], say=print)
        owner.cluster = functools.partial(Cluster, owner)
        try:
            scene = Scene(owner, build=build)
            time.sleep(SETTLE_SEC)
            return interface.extract({**interface.read_sources(top), **scene.read_help(top), **scene.read_answers()})
        finally:
            for c in owner.clusters:
                c.down()


def main():
    if not sys.argv[1:] or not set(sys.argv[1:]) <= set(release_build.COMMITS):
        sys.exit(__doc__)
    for version in sys.argv[1:]:
        build = release_build.build(version, [] if version == release_build.FIRST else ["cli/web/muster-web"])
        first, *others = [observe(build) for _ in range(SCENES)]
        # What depends on timing is no promise.
        interface.write_record(version, {item: kinds for item, kinds in first.items() if all(other.get(item) == kinds for other in others)})


if __name__ == "__main__":
    main()
