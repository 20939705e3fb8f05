"""Times a tiny LoRA step on two hosts 200 ms apart: Rhea's DDP and replicas, beside PyTorch's DDP on as many weights.

The hosts are network namespaces, joined by TUN devices whose packets this script delays. It needs root. Usage: MODEL CHATS
"""

import contextlib
import fcntl
import itertools
import json
import os
import pathlib
import queue
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time

RHEA = os.environ.get("RHEA", str(pathlib.Path(__file__).resolve().parents[1] / "build/bin/rhea"))
HOSTS = [f"rhea{os.getpid()}-{number}" for number in range(2)]
ONE_WAY_SECONDS = 0.1
STEPS = 14
PYTORCH = f"""
import json, pathlib, time, torch, safetensors.torch
torch.distributed.init_process_group("gloo")
weights = sum(map(torch.numel, safetensors.torch.load_file("ddp/adapter/adapter_model.safetensors").values()))
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(weights, 1, bias=False))
lines = []
for _ in range({STEPS}):
    model(torch.ones(weights)).sum().backward()
    lines.append(json.dumps(dict(time=time.time())))
pathlib.Path(f"pytorch-{{torch.distributed.get_rank()}}.jsonl").write_text("\\n".join(lines))
"""


def add_host(number: int, stack: contextlib.ExitStack) -> int:
    """Returns the other end of its network interface."""
    tunsetiff, tun_without_header = 0x400454CA, 0x1001
    host = HOSTS[number]
    subprocess.run(["ip", "netns", "add", host], check=True)
    stack.callback(subprocess.run, ["ip", "netns", "delete", host], check=True)
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, tunsetiff, struct.pack("16sH22x", host.encode(), tun_without_header))
    subprocess.run(["ip", "link", "set", host, "netns", host], check=True)
    for line in f"link set {host} name eth0 mtu 60000 up", "link set lo up", f"address add 10.79.0.{number + 1}/24 dev eth0":
        subprocess.run(["ip", "-n", host, *line.split()], check=True)
    return device


def relay(source: int, target: int) -> None:
    packets: queue.SimpleQueue[tuple[bytes, float]] = queue.SimpleQueue()

    def deliver() -> None:
        with contextlib.suppress(OSError):  # the hosts are gone
            while True:
                packet, due = packets.get()
                time.sleep(max(0, due - time.monotonic()))
                os.write(target, packet)

    threading.Thread(target=deliver, daemon=True).start()
    with contextlib.suppress(OSError):
        while True:
            packets.put((os.read(source, 1 << 16), time.monotonic() + ONE_WAY_SECONDS))


def start(number: int, command: list[str], ranks: int = 1) -> subprocess.Popen[bytes]:
    job = {"RANK": str(number), "WORLD_SIZE": str(ranks), "MASTER_ADDR": "10.79.0.1", "MASTER_PORT": "29500"}
    environment = os.environ | job | {"GLOO_SOCKET_IFNAME": "eth0", "OMP_NUM_THREADS": "1", "RES_OPTIONS": "attempts:0"}
    return subprocess.Popen(["ip", "netns", "exec", HOSTS[number], *command], env=environment, stdout=sys.stderr)


def step_seconds(processes: list[subprocess.Popen[bytes]], metrics: str) -> float:
    if max(abs(process.wait()) for process in processes):
        sys.exit("a process has failed")
    times = [json.loads(line)["time"] for line in pathlib.Path(metrics).read_text().splitlines()]
    return float(statistics.median(later - earlier for earlier, later in itertools.pairwise(times[2:])))


def main() -> None:
    model, chats = map(os.path.abspath, sys.argv[1:])
    settings = [
        f"model.path={model}",
        f"dataset.path={chats}",
        f"training.steps={STEPS}",
        "training.seq_len=64",
        "dataset.epochs=0",
    ]
    settings += ["validation.enable=false", "result.answers=0"]
    replica = [RHEA, "run", "finetune_fault_tolerant", *settings, "fault_tolerance.lighthouse=http://10.79.0.1:29510"]
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), contextlib.ExitStack() as stack:
        for ends in itertools.permutations([add_host(number, stack) for number in range(2)]):
            threading.Thread(target=relay, args=ends, daemon=True).start()
        ddp = step_seconds(
            [start(i, [RHEA, "finetune", *settings, "job.dump_folder=ddp"], 2) for i in range(2)], "ddp/metrics.jsonl"
        )
        pytorch = step_seconds([start(i, [sys.executable, "-c", PYTORCH], 2) for i in range(2)], "pytorch-0.jsonl")
        os.environ.setdefault("RHEA_JOB_TOKEN", "benchmark")
        stack.callback(start(0, [RHEA, "lighthouse", "--min_replicas=2", "--bind=10.79.0.1:29510"]).kill)
        started = [start(i, [*replica, f"fault_tolerance.replica_id={i}", f"job.dump_folder={i}"]) for i in range(2)]
        replicas = step_seconds(started, "0/metrics.jsonl")
    print(f"PyTorch {pytorch:.2f} s per step; Rhea's DDP {ddp / pytorch:.2f} times, replicas {replicas / pytorch:.2f} times")


if __name__ == "__main__":
    main()
