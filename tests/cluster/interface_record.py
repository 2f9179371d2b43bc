"""python3 tests/cluster/interface_record.py: writes the previous release's interface.txt and columns.txt in tests/logs.

Run it as root, with the tree built in build/. It builds the release, and reads its sources, its running programs and its
user documentation."""
import functools
import os
import pathlib
import sys
import tempfile
import time
import types

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))  # The tests import packages of tests/.
import column_order  # noqa: E402
import interface  # noqa: E402
import interface_docs  # noqa: E402
import release_build  # noqa: E402
from harness import Cluster  # noqa: E402
from interface_scene import Scene  # noqa: E402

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
            items = interface.extract({**interface.read_sources(top), **scene.read_help(top), **scene.read_answers()})
            return items, column_order.extract({**column_order.read_sources(top), **column_order.read_outputs(scene)})
        finally:
            for c in owner.clusters:
                c.down()


def common(first, *others):
    """What depends on timing is no promise."""
    return {name: value for name, value in first.items() if all(other.get(name) == value for other in others)}


def main():
    if sys.argv[1:]:
        sys.exit(__doc__)
    if interface.RECORD.exists():
        sys.exit("%s exists, and must not be recorded again" % interface.RECORD)
    top = pathlib.Path(release_build.build()).parent
    build = release_build.build(interface_docs.generated_pages(top))
    items, orders = zip(*(observe(build) for _ in range(SCENES)))
    interface.write_record(interface_docs.documented(common(*items), interface_docs.read_pages(top, pathlib.Path(build))))
    column_order.write_record(common(*orders))


if __name__ == "__main__":
    main()
