"""Counts the bytes that one of two processes sends, with headers, and what DiLoCo's savings cost in held-out loss.

It counts on the loopback interface, so run it as root in a network of its own: unshare --net python traffic.py TEXT_FILE
"""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile

RHEA = os.environ.get("RHEA", str(pathlib.Path(__file__).resolve().parents[1] / "build/bin/rhea"))
ROUNDS = 20
LEAST_TRAFFIC = ["parallelism.fsdp_reshard_after_forward=never", "training.accumulate_unsharded=true"]
BOTH_OPTIONS = ["fault_tolerance.should_quantize=true", "fault_tolerance.fragment_sync_delay=2"]


def loopback_bytes() -> int:
    return int(pathlib.Path("/proc/net/dev").read_text().partition("lo:")[2].split()[0])


def megabytes_sent(commands: list[list[str]]) -> float:
    before = loopback_bytes()
    environment = os.environ | {"OMP_NUM_THREADS": "1", "RES_OPTIONS": "attempts:0"}
    processes = [subprocess.Popen([RHEA, *command], env=environment, stdout=sys.stderr) for command in commands]
    if max(abs(process.wait()) for process in processes):
        sys.exit("a process has failed")
    return (loopback_bytes() - before) / 2e6


def measure_fsdp(settings: list[str]) -> None:
    command = ["pretrain", "--nproc=2", *settings, "parallelism.data_parallel_shard_degree=2", *LEAST_TRAFFIC]
    command += ["training.local_batch_size=1", "training.global_batch_size=8"]
    short, long = (megabytes_sent([[*command, f"training.steps={steps}"]]) for steps in (2, 6))
    print(f"FSDP, four microbatches: {(long - short) / 4:.2f} MB per step", flush=True)


def measure_diloco(name: str, settings: list[str]) -> None:
    command = ["run", "pretrain_diloco", *settings, "job.recipe=pretrain_diloco", f"job.dump_folder={name}"]
    command += [f"training.steps={ROUNDS}", "lr_scheduler.warmup_steps=2"]
    command += ["validation.enable=true", f"validation.freq={ROUNDS}"]
    with subprocess.Popen([RHEA, "lighthouse", "--min_replicas=2"]) as lighthouse, contextlib.ExitStack() as stack:
        stack.callback(lighthouse.kill)
        sent = megabytes_sent([[*command, f"fault_tolerance.replica_id={number}"] for number in range(2)])
    last = json.loads(pathlib.Path(name, "replica-0/metrics.jsonl").read_text().splitlines()[-1])
    print(f"DiLoCo, {name}: {sent / ROUNDS:.2f} MB per round, held-out loss {last['validation_loss']:.4f}", flush=True)


def main() -> None:
    settings = ["--config", "llama3/small", f"dataset.path={os.path.abspath(sys.argv[1])}", *sys.argv[2:]]
    settings += ["checkpoint.enable=false", "metrics.final_sample_tokens=0"]
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        measure_fsdp(settings)
        measure_diloco("plain", settings)
        measure_diloco("overlapped-int8", [*settings, *BOTH_OPTIONS])


if __name__ == "__main__":
    main()
