"""One side of a comparison: starts the commands of a case on a device, each in a process of its own, and reads their results."""

import contextlib
import itertools
import json
import pathlib
import re
import subprocess
import tempfile
import time

from program import metrics
from replica_job import start_lighthouse
from server import Server

TIMEOUT = 900
# A run continues after these, on other kernels than the ones that it was to test.
FALLBACK = re.compile(r"^.*(failed the self-check|do not use grouped matmuls|go through Gloo and host memory).*$", re.MULTILINE)
LOGGED = ("loss", "grad_norm", "validation_loss", "train_reward")


class CaseError(Exception):
    def __init__(self, reason, output=""):
        super().__init__(f"{reason}\n{output}")
        self.reason, self.output = reason, output


def scores_in(folder):
    """Returns the losses in a results.json. Its other scores jump when a greedy response changes."""
    path = pathlib.Path(folder, "results.json")
    models = json.loads(path.read_text())["models"] if path.exists() else []
    return {
        f"{name} of model {number}": score["value"]
        for number, model in enumerate(models)
        for name, score in model["metrics"].items()
        if name.endswith("loss")
    }


def values_of_run(run):
    (logs,) = pathlib.Path(run).rglob("metrics.jsonl")
    logged = {f"{name} of step {line['step']}": line[name] for line in metrics(logs.parent) for name in LOGGED if name in line}
    return logged | scores_in(logs.parent / "eval")


class Side:
    def __init__(self, device, inputs, settings=()):
        """Each command that trains or infers gets `settings` last."""
        self.device, self.inputs, self.settings = device, inputs, list(settings)
        self.numbers = itertools.count()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix=f"{device.name}-", dir=inputs.folder))

    def on_gpu(self, *settings):
        """Returns nothing on the CPU, whose side of a comparison is one process in fp32."""
        return list(settings) if self.device.name == "cuda" else []

    @contextlib.contextmanager
    def started(self, *arguments):
        """Yields the process and its log. Afterwards, it must end with status 0 and without having fallen back."""
        environment = self.device.environment() | {"XDG_CACHE_HOME": str(self.inputs.folder / f"cache-{self.device.name}")}
        command = [self.device.program, *map(str, arguments)]
        log = self.folder / f"{next(self.numbers)}.log"
        with open(log, "w") as errors, open(log.with_suffix(".out"), "w") as printed:
            process = subprocess.Popen(
                command, cwd=self.folder, env=environment, stdin=subprocess.PIPE, stdout=printed, stderr=errors, text=True
            )
        try:
            yield process, log
            process.communicate(timeout=TIMEOUT)
        except subprocess.TimeoutExpired:
            raise CaseError(f"it did not end within {TIMEOUT} s") from None
        except (SystemExit, OSError) as error:  # of the server's client
            self.require_success(process.poll() or 0, log)
            raise CaseError(str(error).splitlines()[0]) from None
        finally:
            process.kill()
            process.wait()
        self.require_success(process.returncode, log)

    @staticmethod
    def require_success(status, log):
        output = log.read_text(errors="replace")
        if fallback := FALLBACK.search(output):
            raise CaseError(re.sub("^.*(WARN|ERROR) +", "", fallback[0]), output)
        if status != 0:
            errors = re.findall(r"ERROR +(.*)", output)
            raise CaseError(errors[0] if errors else f"it ended with status {status}", output)

    def logs(self):
        return "".join(path.read_text(errors="replace") for path in sorted(self.folder.glob("[0-9].*")))

    def rhea(self, *arguments, text=""):
        """Returns what the command prints, without its log."""
        with self.started(*arguments) as (process, log):
            process.stdin.write(text)
        return log.with_suffix(".out").read_text(errors="replace")

    def training_command(self, recipe, run, settings):
        common = [f"job.device={self.device.name}", f"job.dump_folder={run}", "metrics.log_freq=1", "metrics.final_plot=false"]
        return ["run", recipe, *common, "training.mixed_precision_param=float32", *settings, *self.settings]

    def train(self, recipe, *settings):
        self.rhea(*self.training_command(recipe, "run", settings))
        return values_of_run(self.folder / "run")

    def train_replicas(self, recipe, *settings):
        """The timeouts are so long that a busy machine cannot look like a failure."""
        options = ["--min_replicas=2", "--bind=127.0.0.1:0", "--heartbeat_timeout_ms=120000"]
        lighthouse, port = start_lighthouse(self.folder / "lighthouse.log", *options)
        job = [*settings, f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "fault_tolerance.group_size=2"]
        with contextlib.ExitStack() as stack:
            stack.callback(lighthouse.kill)
            replicas = []
            for number in range(2):
                command = self.training_command(recipe, f"job-{number}", [*job, f"fault_tolerance.replica_id={number}"])
                replicas.append(stack.enter_context(self.started(*command)))
            self.wait_for_replicas(replicas)
        return values_of_run(self.folder / "job-1")

    def wait_for_replicas(self, replicas):
        """If one fails, the other would wait for a quorum."""
        deadline = time.monotonic() + TIMEOUT
        while None in (statuses := [process.poll() for process, _ in replicas]) and not any(statuses):
            if time.monotonic() > deadline:
                raise CaseError(f"the replicas did not end within {TIMEOUT} s")
            time.sleep(0.05)
        for status, (_, log) in zip(statuses, replicas, strict=True):
            self.require_success(status or 0, log)

    @contextlib.contextmanager
    def serving(self, *settings):
        with self.started("serve", f"serve.device={self.device.name}", "serve.port=0", *settings) as (process, log):
            yield Server(process, log)
            process.terminate()
