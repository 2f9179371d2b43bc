"""Jobs of srun and salloc, which run on the login host until their tasks end."""
import threading

from harness import USER

from .records import Session, now

EXIT_CODES = (0, 0, 3)
# Each form takes the words of a task. The idle salloc has no step while its gate is closed.
FORMS = {
    "srun": ["srun", "OPTIONS"],
    "salloc": ["salloc", "OPTIONS", "srun"],
    "idle": ["salloc", "OPTIONS", "sh", "-c", 'srun "$1" "$2" "$2/jobs/open" task && flock -s "$3" true && srun "$@"', "sh"],
}


def start(bed, name, form, options, task, tasks, draw):
    """Returns the Session, whose result is filled in when the command exits."""
    session = Session(name, tasks, draw.choice(EXIT_CODES), now())
    options = ["-J", name, "-t", "50", *options]
    words = [word for part in FORMS[form] for word in (options if part == "OPTIONS" else [part])]

    def run():
        result = bed.run(*words, *task, "interactive", session.code, user=USER, env={"SLURM_CONF": bed.dir + "/login.conf"}, timeout=86400)
        bed.note("%s has exited with %s: %r" % (name, result.code, result.err[-300:]))
        session.result = result.code, result.out
    threading.Thread(target=run, daemon=True).start()
    return session
