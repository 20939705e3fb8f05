"""Helpers that the export tests share."""

import json
import pathlib
import sys
import urllib.error
import urllib.request

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("e2e", "parity")]
from program import ROOT, require, rhea, scratch  # noqa: E402, F401

DATE = "2031-02-28"
ONE_THREAD = {"OMP_NUM_THREADS": "1"}


def require_equal(found, expected, what):
    require(found == expected, f"{what}:\n  found    {found!r}\n  expected {expected!r}")


def post(url, **body):
    """Sends JSON to a server on loopback."""
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=600) as reply:
            return json.load(reply)
    except urllib.error.HTTPError as error:
        sys.exit(f"{url}: {error.read().decode()}")


def chat(*turns, system=None):
    """Returns alternating user and assistant messages."""
    messages = [{"role": "system", "content": system}] if system else []
    return messages + [{"role": ("user", "assistant")[i % 2], "content": text} for i, text in enumerate(turns)]


def finetune(model, chats, run, *overrides, steps=1):
    data = run.with_suffix(".jsonl")
    data.write_text("".join(json.dumps({"messages": messages}) + "\n" for messages in chats))
    return rhea(
        "finetune",
        f"model.path={model}",
        f"dataset.path={data}",
        f"job.dump_folder={run}",
        "dataset.format=chat",
        f"dataset.cache_folder={run}-cache",
        f"dataset.chat_date={DATE}",
        "dataset.train_on=last",
        "dataset.epochs=1000",
        f"training.steps={steps}",
        "training.seq_len=384",
        "training.local_batch_size=1",
        "optimizer.lr=1e-2",
        "training.mixed_precision_param=float32",
        "lr_scheduler.warmup_steps=0",
        "validation.enable=false",
        "metrics.final_plot=false",
        *overrides,
        env=ONE_THREAD,
    )


def export(model, destination, check=True):
    return rhea("export", model, destination, "--type", "F32", check=check, env=ONE_THREAD)
