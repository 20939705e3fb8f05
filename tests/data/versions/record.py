#!/usr/bin/env python3
"""Writes the fixtures of tests/e2e/stored_runs_test.py with the programs of a release, which RHEA_BIN names.

    RHEA_BIN=RELEASE/build/bin record.py predictions
    RHEA_BIN=RELEASE/build/bin record.py runs SCRIPT

`predictions` writes released.json: what the release predicts and scores with each model in the test's table. It keeps the entries
that the file has, so a later release records only the new rows.

`runs` writes COMMIT/runs.tar.xz. The shell script SCRIPT starts in a folder with the tiny models and the data of 981eec62's
archive, and with `rhea` in its PATH. Each run that it leaves must stop after step 4 of 8: training.steps=4
lr_scheduler.total_steps=8 metrics.log_freq=1. The archive's expected.json has the losses that the release reached when it
resumed them.
"""

import json
import os
import pathlib
import re
import shutil
import sys
import tarfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "e2e"))
from program import BIN, ROOT, losses, require
from stored_runs_test import MODELS, RELEASED, RESUMED_BY_RELEASE, VERSIONS, mounted_workspace, observe, read_json


def record_predictions(workspace):
    known = read_json(RELEASED) if RELEASED.exists() else {}
    lines = []
    for run in MODELS:
        if run.id not in known:
            workspace.open(run.archive)
            known[run.id] = observe(workspace, run)
            if run.id in RESUMED_BY_RELEASE:
                workspace.resume(run.name, *run.settings)
                known[run.id]["losses"] = losses(workspace / run.name)
        lines.append(f"{json.dumps(run.id)}: {json.dumps(known[run.id])}")
    RELEASED.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def anonymous(entry):
    entry.uid = entry.gid = entry.mtime = 0
    entry.uname = entry.gname = ""
    return entry


def runs_in(folder):
    return [path for path in folder.iterdir() if (path / "config.toml").exists() or (path / "replica-0").exists()]


def record_runs(workspace, script):
    commit = re.search(r"\b[0-9a-f]{7,}\b", workspace.rhea("--version").stdout)[0]
    archive = VERSIONS / commit / "runs.tar.xz"
    require(not list(VERSIONS.glob(f"{commit[:7]}*")), f"{commit} has an archive already, and those never change")
    workspace.open("981eec62")
    for run in runs_in(workspace.folder):
        shutil.rmtree(run)
    workspace.run(f"PATH={BIN}:{os.environ['PATH']}", "sh", "-e", pathlib.Path(script).resolve())

    saved = workspace.folder.parent / "saved"
    left_out = shutil.ignore_patterns("cache", "user_cache", "*.lock")  # locks name the host
    shutil.copytree(workspace.folder, saved, ignore=left_out)
    for file in filter(pathlib.Path.is_file, saved.rglob("*")):
        paths = [os.fsencode(path) for path in (ROOT, BIN.parents[1], saved.parent)]
        require(not any(path in file.read_bytes() for path in paths), f"{file.relative_to(saved)} names a path of this machine")
    expected = {}
    for run in runs_in(workspace.folder):
        workspace.resume(run.name, "training.steps=8")
        expected[run.name] = losses(run / "replica-0" if (run / "replica-0").exists() else run)
    (saved / "expected.json").write_text(json.dumps(expected))
    archive.parent.mkdir(exist_ok=True)
    with tarfile.open(archive, "w:xz") as files:
        files.add(saved, ".", filter=anonymous)


def main(arguments):
    os.environ["OMP_NUM_THREADS"] = "1"
    with mounted_workspace() as workspace:
        match arguments:
            case ["predictions"]:
                record_predictions(workspace)
            case ["runs", script]:
                record_runs(workspace, script)
            case _:
                sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
