"""A data-parallel training loop that can be killed at any time. Usage: sbatch train.sbatch train.py CHECKPOINT STEPS"""
import contextlib
import datetime
import functools
import os
import pathlib
import sys
from collections.abc import Iterator

import torch
import torch.distributed as dist

SAVE_EVERY = 10
PAUSE_MINUTES = 60


@functools.cache
def warn_once(text: str) -> None:
    print("warning: %s\n" % text, end="", file=sys.stderr)


def report(line: str) -> None:
    """One rank speaks for the whole job. It never creates the file: in a container, nobody would read that one."""
    if os.environ["RANK"] != "0":
        return
    try:
        with open(os.open(os.environ["MUSTER_PROGRESS"], os.O_WRONLY | os.O_APPEND), "w") as file:
            file.write(line + "\n")
    except (KeyError, OSError) as error:
        warn_once("cannot write to $MUSTER_PROGRESS, so pauses and checkpoints do not count; see muster-training(7): %r" % error)


@contextlib.contextmanager
def paused(waiting: dist.ProcessGroup) -> Iterator[None]:
    """All ranks enter this for work that may be slow. Neither Muster's limits nor PyTorch's usual time-out apply in it."""
    report("pause %d" % PAUSE_MINUTES)
    yield
    dist.barrier(waiting)
    report("pause 0")


def save(path: str, state: dict) -> None:
    """Replaces the checkpoint atomically. A killed run may leave its temporary file half written, so each has its own."""
    temporary = "%s.%s.tmp" % (path, os.environ.get("SLURM_RESTART_COUNT", "0"))
    with open(temporary, "wb") as file:
        torch.save(state, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(temporary, path)


def must_stop() -> bool:
    """All ranks get the same answer."""
    seen = torch.tensor(int(os.path.exists(os.environ["STOP_FILE"])))
    dist.all_reduce(seen)
    return bool(seen)


def load_data() -> torch.Tensor:
    return torch.randn(1024, 8, generator=torch.Generator().manual_seed(0))


def batch(data: torch.Tensor, step: int) -> torch.Tensor:
    """Depends only on the step and the rank, so a resumed run sees the same data."""
    generator = torch.Generator().manual_seed(step * dist.get_world_size() + dist.get_rank())
    return data[torch.randint(len(data), (32,), generator=generator)]


def loss(model: torch.nn.Module, inputs: torch.Tensor) -> torch.Tensor:
    return torch.nn.functional.mse_loss(model(inputs), inputs.sum(1, keepdim=True).sin())


def evaluate(model: torch.nn.Module, data: torch.Tensor) -> None:
    with torch.no_grad():
        print("loss %.4f\n" % loss(model, data), end="")


def train(path: str, steps: int) -> None:
    dist.init_process_group("gloo")
    waiting = dist.new_group(backend="gloo", timeout=datetime.timedelta(minutes=PAUSE_MINUTES))
    with paused(waiting):
        data = load_data()
        torch.manual_seed(0)
        model = torch.nn.Sequential(torch.nn.Linear(8, 16), torch.nn.Tanh(), torch.nn.Linear(16, 1))
        optimizer = torch.optim.Adam(model.parameters())
        done = 0
        if os.path.exists(path):
            state = torch.load(path)
            model.load_state_dict(state["model"])
            optimizer.load_state_dict(state["optimizer"])
            done = state["step"]
    # torchrun copies output as it appears, so the line and its end are written together.
    print("rank %d starts after step %d\n" % (dist.get_rank(), done), end="")
    parallel = torch.nn.parallel.DistributedDataParallel(model)
    for step in range(done + 1, steps + 1):
        optimizer.zero_grad()
        loss(parallel, batch(data, step)).backward()
        optimizer.step()
        report("progress")
        done = step
        stop = must_stop() or step == steps
        if stop or step % SAVE_EVERY == 0:
            with paused(waiting):
                if dist.get_rank() == 0:
                    save(path, {"model": model.state_dict(), "optimizer": optimizer.state_dict(), "step": step})
                    report("checkpoint")
        if stop:
            break
    if done >= steps:
        with paused(waiting):
            if dist.get_rank() == 0:
                evaluate(model, data)
                pathlib.Path(os.environ["STOP_FILE"]).unlink(missing_ok=True)  # Nothing is left for another run.
    dist.destroy_process_group()


if __name__ == "__main__":
    train(sys.argv[1], int(sys.argv[2]))
