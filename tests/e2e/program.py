"""What the end-to-end tests share: running the built programs in a scratch folder, and reading what they leave."""
import atexit
import contextlib
import errno
import functools
import glob
import json
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("RHEA_BIN", ROOT / "build" / "bin")).resolve()
# Set for the long.* tests: use full sizes and all repetitions.
LONG = os.environ.get("RHEA_LONG") == "1"

# A model and a data set that train in a second.
WORDS = "the quick brown fox jumps over a lazy dog while seven wizards box with daft jokes and quiz big vultures".split()


class Scratch(tempfile.TemporaryDirectory):
    """A process that was killed may still finish a write, so removing the folder is retried."""

    def cleanup(self):
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline:
            try:
                return super().cleanup()
            except OSError as error:
                if error.errno != errno.ENOTEMPTY:
                    raise
                time.sleep(0.05)
        return super().cleanup()


def scratch():
    return Scratch(prefix="rhea-test-")


def write_texts(folder, documents=300, seed=1):
    state = seed
    path = pathlib.Path(folder) / "texts.jsonl"
    with open(path, "w", encoding="utf-8") as file:
        for _ in range(documents):
            words = []
            state = (state * 1103515245 + 12345) % 2**31
            for _ in range(5 + state % 60):
                state = (state * 1103515245 + 12345) % 2**31
                words.append(WORDS[(state >> 8) % len(WORDS)])
            file.write(json.dumps({"text": " ".join(words)}) + "\n")
    return path


def small(folder, **overrides):
    """Overrides for a run of a second or two."""
    values = {
        "job.dump_folder": f"{folder}/run",
        "dataset.path": f"{folder}/texts.jsonl",
        "dataset.cache_folder": f"{folder}/cache",
        "model.flavor": "debugmodel_2l",
        "model.vocab_size": "300",
        "training.seq_len": "32",
        "training.local_batch_size": "2",
        "training.steps": "20",
        "training.mixed_precision_param": "float32",
        "lr_scheduler.warmup_steps": "2",
        "metrics.log_freq": "1",
        "metrics.final_plot": "false",
    }
    values.update({key.replace("__", "."): str(value) for key, value in overrides.items()})
    return [f"{key}={value}" for key, value in values.items()]


def tiny(folder, **overrides):
    """Like small(), with a model of 46,000 parameters: for tests in which the model's size does not matter."""
    return small(folder, **{"model__flavor": "debugmodel_tiny", **overrides})


def repeats(short, long):
    """Returns how often to repeat a random failure: RHEA_REPEATS, or the suite's number."""
    return int(os.environ.get("RHEA_REPEATS", long if LONG else short))


def run_pytest(*arguments, under=(), **variables):
    """Runs tests in a new process, with these environment variables, and behind the words of `under`."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")} | variables
    with scratch() as folder:
        options = [f"--basetemp={folder}/tmp", "-o", f"cache_dir={folder}/cache"]
        subprocess.run([*under, sys.executable, "-m", "pytest", *options, *arguments], cwd=ROOT, env=environment, check=True)


def as_root(test):
    """Mounting needs root, or a name space in which one is."""
    @functools.wraps(test)
    def run(**fixtures):
        if os.geteuid() == 0:
            test(**fixtures)
        else:
            run_pytest(f"{test.__code__.co_filename}::{test.__name__}", under=["unshare", "-rm"])
    return run


@contextlib.contextmanager
def small_disk(folder, size):
    """A file system of its own, of this size ("100m"), for a test that runs as_root."""
    disk = pathlib.Path(folder) / "disk"
    disk.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", disk], check=True)
    try:
        yield disk
    finally:
        subprocess.run(["umount", disk], check=True)


def fill(disk, leave):
    """All but so many bytes."""
    with open(disk / "filler", "wb") as file:
        file.write(bytes(shutil.disk_usage(disk).free - leave))


def with_fork_server(environment):
    """Returns the environment in which `rhea` forks each rank from a loaded program (tests/harness/fork_server.cpp).

    Nothing is forked under an LD_PRELOAD, unless RHEA_FORK_PRELOAD repeats it.
    """
    library, session = BIN.parent / "lib/libfork_server.so", os.environ.get("RHEA_TEST_SESSION")
    if not session or not library.exists() or environment.get("RHEA_FORK") == "0":
        return environment
    preloaded = environment.get("LD_PRELOAD", "")
    if preloaded and preloaded != environment.get("RHEA_FORK_PRELOAD"):
        return environment
    if {" ", ":"} & set(str(library)):  # LD_PRELOAD cannot name it
        return environment
    return environment | {"LD_PRELOAD": f"{preloaded} {library}".lstrip(), "RHEA_FORK_SERVERS": session}


def forked(*command, env=None, preload=None):
    """Returns subprocess's `args` and `env` for a bin/rhea-* or *_runner that is forked without `rhea`."""
    environment = os.environ | (env or {})
    forking = with_fork_server(environment)
    if forking == environment:
        return {"args": command, "env": environment | ({"LD_PRELOAD": str(preload)} if preload else {})}
    client = [sys.executable, "-IS", "-c", "import posix, sys; posix.execv(sys.argv[1], sys.argv[1:])"]
    return {"args": [*client, *command], "env": forking | ({"RHEA_FORK_PRELOAD": str(preload)} if preload else {})}


def rhea(*arguments, check=True, timeout=300, env=None, cwd=None, input=None):
    environment = with_fork_server({"OMP_NUM_THREADS": "2", **os.environ, **(env or {})})
    result = subprocess.run([BIN / "rhea", *map(str, arguments)], capture_output=True, text=True, timeout=timeout, env=environment, cwd=cwd, input=input)
    if check and result.returncode != 0:
        sys.exit(f"rhea {' '.join(map(str, arguments))}\nended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result


def rhea_predict(*arguments, check=True, **options):
    """Accepts unanswered rows, for which the status must be 1."""
    result = rhea("predict", *arguments, check=False, **options)
    require(not check or result.returncode == int(" rows have no response" in result.stderr), f"{result.returncode}: {result.stderr}")
    return result


def find_below(folder, pattern):
    """As Path.rglob(), but for the folder of a running job: rglob() fails on a temporary folder that is removed during its search."""
    return [pathlib.Path(folder, name) for name in glob.glob(f"**/{pattern}", root_dir=folder, recursive=True)]


def metrics(run):
    with open(pathlib.Path(run) / "metrics.jsonl", encoding="utf-8") as file:
        return [json.loads(line) for line in file.read().split("\n")[:-1]]  # a running job may be within the last line


def losses(run):
    return {line["step"]: (line["loss"], line["grad_norm"], line["lr"]) for line in metrics(run) if "loss" in line}


def saved_indexes(run):
    """Returns step -> index of each checkpoint that a resume takes, which includes one that was killed before its rename."""
    indexes = {}
    for path in pathlib.Path(run).glob("checkpoint/step-*/index.json"):
        if name := re.fullmatch(r"step-(\d+)(\.tmp-.*)?", path.parent.name):
            with contextlib.suppress(json.JSONDecodeError):  # killed while writing it
                indexes[int(name[1])] = json.loads(path.read_bytes())
    return indexes


def logged_step(run):
    """Returns the last step in metrics.jsonl, which a running job may be appending to; 0 if there is none."""
    try:
        lines = (pathlib.Path(run) / "metrics.jsonl").read_text(encoding="utf-8").split("\n")[:-1]
    except FileNotFoundError:
        return 0
    return json.loads(lines[-1])["step"] if lines else 0


def reserve_port():
    """Returns a port that stays reserved until this process exits; see reserve_port() in rhea/core/socket.h."""
    if socket.has_dualstack_ipv6():
        reservation = socket.socket(socket.AF_INET6)
        reservation.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    else:
        reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)  # llama-server may set only this one
    reservation.bind(("", 0))
    atexit.register(reservation.close)
    return reservation.getsockname()[1]


def wait_until(condition, explain=str, timeout=120, pause=0.05):
    """Polls the condition. After the timeout, fails with what `explain` returns."""
    deadline = time.monotonic() + timeout
    while not condition():
        assert time.monotonic() < deadline, f"still waiting after {timeout} s\n{explain()[-4000:]}"
        time.sleep(pause)


def wait_until_step(process, run, step, timeout=120):
    """Waits until the process has logged this step of the run."""
    deadline = time.time() + timeout
    while logged_step(run) < step and process.poll() is None and time.time() < deadline:
        time.sleep(0.002)
    if logged_step(run) < step:
        process.kill()
        sys.exit(f"{run} reached step {logged_step(run)} instead of {step}; exit status {process.wait()}")


def signal_after_step(command, step, number):
    """Returns the exit status. The log's pipe holds about 30 lines, so even on a busy machine the run gets no further than that."""
    with subprocess.Popen(command, stderr=subprocess.PIPE, bufsize=0, pipesize=4096) as process:
        log = ""
        while not re.search(rf"step: +{step}\b", log):
            line = process.stderr.readline()
            assert line, f"the run ended before step {step}:\n{log}"
            log += line.decode(errors="replace")
        process.send_signal(number)
        process.stderr.read()
        return process.wait()


def tensors(checkpoint):
    """Name -> bytes of every tensor in a checkpoint folder. Shards are concatenated in rank order."""
    found = {}
    for path in sorted(pathlib.Path(checkpoint).glob("*.safetensors")):
        data = path.read_bytes()
        (length,) = struct.unpack("<Q", data[:8])
        for name, entry in json.loads(data[8 : 8 + length]).items():
            if name != "__metadata__":
                begin, end = entry["data_offsets"]
                key = path.name.split("-")[0] + ":" + name
                found[key] = found.get(key, b"") + data[8 + length + begin : 8 + length + end]
    return found


def require(condition, message):
    if not condition:
        sys.exit(message)
