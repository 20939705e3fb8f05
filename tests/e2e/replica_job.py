"""A job of replica groups, for tests that kill, stop and cut off some of them."""
import atexit
import contextlib
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import time
import urllib.request

from program import BIN, require, reserve_port, tensors, tiny

LIMIT = 120
STOPPED = 75  # the status after a signal
LONG = os.environ.get("RHEA_LONG") == "1"  # repeat every failure many times
# c10d looks up the host name of every connection. Sending no DNS queries keeps the tests independent of the name server.
os.environ["RES_OPTIONS"] = "attempts:0"


def start_lighthouse(log, *options, prefix=()):
    """The process and its port."""
    with open(log, "w") as file:  # not a pipe: nobody would read it
        process = subprocess.Popen([*prefix, BIN / "rhea", "lighthouse", "--status_port=0", *options], stderr=file)
    atexit.register(process.kill)
    while not (found := re.search(r"listening at \S*:(\d+)", pathlib.Path(log).read_text())):
        require(process.poll() is None, pathlib.Path(log).read_text())
        time.sleep(0.005)
    return process, found[1]


@contextlib.contextmanager
def lighthouse_for(min_replicas):
    """Yields the settings of a job of two replicas. The lighthouse logs to the working directory."""
    options = [f"--min_replicas={min_replicas}", "--bind=127.0.0.1:0", "--join_timeout_ms=100"]
    process, port = start_lighthouse("lighthouse.log", *options)
    try:
        yield [f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "fault_tolerance.group_size=2"]
    finally:
        process.kill()
        process.wait()


def rank_environments(ranks):
    """Returns the variables of each rank of one replica that starts without a launcher."""
    shared = {"WORLD_SIZE": str(ranks), "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(reserve_port())}
    return [{"RANK": str(rank), "LOCAL_RANK": str(rank), **shared} for rank in range(ranks)]


def written_at(path):
    """None while a run that starts at step 0 has moved the earlier file aside."""
    try:
        return path.stat().st_mtime_ns
    except FileNotFoundError:
        return None


class Job:
    """A lighthouse and its groups, in a folder."""

    host, port = "localhost", 0  # of the lighthouse
    recipe = "pretrain_fault_tolerant"
    lighthouse_options = []
    restarts_lighthouse = False  # which then needs a reserved port, and listens before its first quorum
    prefixes = {}  # of the commands that start a group (its number) or the lighthouse (None)

    def __init__(self, folder, name, groups, steps=10**6, min_replicas=1, ranks=1, started=None, **overrides):
        """Starts the first `started` groups, by default all."""
        self.folder, self.groups, self.processes = pathlib.Path(folder) / name, groups, []
        self.launcher = [f"--nproc={ranks}"] if ranks > 1 else []
        atexit.register(self.end)
        self.min_replicas = min_replicas
        self.start_lighthouse()
        self.arguments = tiny(folder, fault_tolerance__group_size=groups,
                               fault_tolerance__lighthouse=f"http://{self.host}:{self.port}", job__dump_folder=self.folder, **{"training__steps": steps, "checkpoint__enable": "true", "checkpoint__interval": 10**6, **overrides})
        self.processes = [self.start(number) for number in range(groups if started is None else started)]

    def start_lighthouse(self):
        if self.host not in ("localhost", "127.0.0.1"):
            os.environ.setdefault("RHEA_JOB_TOKEN", "a secret")
        """At the port that it had before."""
        if self.restarts_lighthouse:
            self.port = self.port or reserve_port()
        self.lighthouse, self.port = start_lighthouse(f"{self.folder}-lighthouse.log", f"--min_replicas={self.min_replicas}", f"--bind={self.host}:{self.port}", *self.lighthouse_options, prefix=self.prefixes.get(None, []))

    def page(self):
        """Returns the URL of the lighthouse's status page."""
        log = pathlib.Path(f"{self.folder}-lighthouse.log")
        self.wait_for(lambda: "status page: " in log.read_text(), "the status page")
        return re.search(r"status page: (\S+)", log.read_text())[1]

    def status(self):
        token = re.search(rb"\0RHEA_JOB_TOKEN=([^\0]*)", b"\0" + pathlib.Path(f"/proc/{self.lighthouse.pid}/environ").read_bytes())
        headers = {"Authorization": b"Bearer " + token[1]} if token else {}
        with urllib.request.urlopen(urllib.request.Request(self.page() + "status.json", headers=headers)) as answer:
            return json.load(answer)

    def start(self, number, *overrides, **environment):
        log = open(f"{self.folder}-{number}.log", "a")  # noqa: SIM115: the process has it
        return subprocess.Popen([*self.prefixes.get(number, []), BIN / "rhea", "run", self.recipe, *self.launcher, *self.arguments, f"fault_tolerance.replica_id={number}", *overrides],
                                stdout=log, stderr=log, env=dict(os.environ, OMP_NUM_THREADS="1", **environment))

    def kill(self, number):
        self.processes[number].kill()
        self.processes[number].wait()

    def restart(self, number):
        """Suspends the other groups while the process loads, so that they neither take its CPU nor run far ahead."""
        others = [process for process in self.processes if process.poll() is None]
        config = self.run(number) / "config.toml"
        written, deadline = written_at(config), time.time() + 2  # well below the heartbeat timeout
        for process in others:
            process.send_signal(signal.SIGSTOP)
        self.processes[number] = self.start(number)
        while written_at(config) in (None, written) and time.time() < deadline:
            time.sleep(0.01)
        for process in others:
            process.send_signal(signal.SIGCONT)

    def wait_for_steps(self, numbers=None, steps=3):
        """Waits until these groups, by default all, are past the latest step. Each step compares all their weights."""
        numbers = numbers or range(len(self.processes))
        goal = max(map(self.step, range(self.groups))) + steps
        self.wait_for(lambda: min(map(self.step, numbers)) >= goal, f"step {goal} on groups {list(numbers)}", numbers)

    def heal(self, number):
        """Lets the others train without a group that has ended, then restarts it and waits until it trains with them."""
        self.wait_for_steps([other for other in range(self.groups) if other != number], steps=2)
        self.restart(number)
        self.wait_for_steps(steps=2)

    def require_equal_weights(self):
        for number in range(self.groups):
            require("checksum mismatch" not in self.log(number), f"group {number} reports a mismatch:\n{self.tail(number)}")

    def ranks(self, number):
        """Returns the process ids of a group that has a launcher."""
        pid = self.processes[number].pid
        return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]

    def kill_one_rank(self, number):
        """Returns how the whole group ended."""
        os.kill(random.choice(self.ranks(number)), signal.SIGKILL)
        return self.processes[number].wait(LIMIT)

    def end(self):
        for process in [*self.processes, self.lighthouse]:
            process.terminate() if self.launcher else process.kill()
        for process in self.processes:
            process.wait(LIMIT)

    def run(self, number):
        return self.folder / f"replica-{number}"

    def lines(self, number):
        """Returns the complete lines of metrics.jsonl, which the group may be writing."""
        try:
            return (self.run(number) / "metrics.jsonl").read_text().split("\n")[:-1]
        except FileNotFoundError:
            return []

    def logged(self, number, key="loss"):
        """Returns step -> metrics, of the lines with this key."""
        return {line["step"]: line for line in map(json.loads, self.lines(number)) if key in line}

    def step(self, number):
        lines = self.lines(number)
        return json.loads(lines[-1])["step"] if lines else 0

    def wait_for(self, condition, what, alive=None):
        """Fails if one of the groups in `alive`, by default all, fails meanwhile."""
        deadline = time.time() + LIMIT
        while not condition():
            for number in alive or range(len(self.processes)):
                process = self.processes[number]
                require(process.poll() in (None, 0, STOPPED), f"group {number} ended with {process.returncode}:\n{self.tail(number)}")
            if time.time() > deadline:
                require(False, f"{what}: not within {LIMIT} s:\n" + "\n".join(map(self.tail, range(len(self.processes)))))
            time.sleep(0.03)

    def log(self, number):
        return pathlib.Path(f"{self.folder}-{number}.log").read_text()

    def tail(self, number):
        """For messages."""
        return self.log(number)[-3000:]

    def checkpoints(self):
        """Complete ones of all groups, the latest last."""
        steps = [index.parent for index in self.folder.glob("checkpoint/step-*/index.json") if index.parent.name[5:].isdigit()]
        return sorted(steps, key=lambda step: int(step.name[5:]))

    def wait_for_exits(self, status=0):
        self.wait_for(lambda: all(process.poll() == status for process in self.processes), "the end")

    def finish(self, status=0):
        """The weights, which are those of all groups: they compare them."""
        self.wait_for_exits(status)
        self.lighthouse.terminate()
        self.lighthouse.wait()
        self.require_equal_weights()
        return tensors(self.checkpoints()[-1])


class RestartingJob(Job):
    restarts_lighthouse = True
