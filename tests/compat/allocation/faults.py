"""Faults that are planted in the output of Muster's commands, to show that the comparison notices them in every case.

Each function returns the altered observation, or None if the fault does not touch the case."""
import re

CRASH = {"exit": 139, "out": "", "err": "Segmentation fault\n"}


def step_crashes(seen):
    return {**seen, "step": CRASH} if "step" in seen else None


def submission_crashes(_):
    return {"submit": CRASH}


def task_gets_missing_gpu(seen):
    command = "step" if "step" in seen else "submit"
    out, count = re.subn(r"CUDA_VISIBLE_DEVICES=.*", "CUDA_VISIBLE_DEVICES=9", seen[command]["out"], count=1)
    return {**seen, command: {**seen[command], "out": out}} if count else None


FAULTS = [step_crashes, submission_crashes, task_gets_missing_gpu]
