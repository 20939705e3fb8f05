"""The acceptance test of a GPU, which ./run_tests.sh --gpu starts: compares it with the CPU, and times a LoRA step.

It ends with a table, and writes a report without the user's paths and names.
"""

import argparse
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import sys
import traceback

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / name) for name in ("e2e", "parity", "null_cuda")]
os.environ.update(HF_HUB_OFFLINE="1", HF_HUB_DISABLE_PROGRESS_BARS="1", TRANSFORMERS_VERBOSITY="error")

import cases  # noqa: E402
from devices import CPU, GPU, MOCK, mock_device  # noqa: E402
from diagnosis import Cause, Diagnosis  # noqa: E402
from inputs import Inputs  # noqa: E402
from lora_speed import compare_speed  # noqa: E402
from privacy import anonymous  # noqa: E402
from program import rhea, scratch  # noqa: E402
from side import CaseError, Side  # noqa: E402


class Comparison:
    def __init__(self, case, inputs):
        self.case, self.inputs = case, inputs
        self.name, self.gpus, self.alternative, self.device_key = case.name, case.gpus, case.alternative, case.device_key
        self.expected = {}  # by settings

    def on_cpu(self, settings):
        if tuple(settings) not in self.expected:
            self.expected[tuple(settings)] = self.case.run(Side(CPU, self.inputs, settings))
        return self.expected[tuple(settings)]

    def attempt(self, device, settings):
        expected = self.on_cpu(settings)
        side = Side(device, self.inputs, settings)
        try:
            error = cases.compare(self.case, self.case.run(side), expected)
        except CaseError as failure:
            raise CaseError(failure.reason, side.logs()) from None
        return f"differs from the CPU by {error:.0e}, of {self.case.tolerance:.0e} allowed"


class Doctor:
    """Compares each kernel with the CPU."""

    name, gpus, alternative, device_key = "rhea doctor --gpu", 1, "", "job.device"

    def __init__(self, inputs):
        self.inputs = inputs
        self.report = ""  # of the first attempt

    def on_cpu(self, _settings):
        """The doctor does that itself."""

    def attempt(self, device, _settings):
        side = Side(device, self.inputs)
        try:
            side.rhea("doctor", "--gpu")
        except CaseError as failure:
            failed = re.findall(r"FAILED (.*?)  ", side.logs())
            reason = f"{len(failed)} checks failed, first of all {failed[0]}" if failed else failure.reason
            raise CaseError(reason, side.logs()) from None
        finally:
            self.report = self.report or side.logs()
        return f"{self.report.count('  ok ')} checks of kernels"


@dataclasses.dataclass
class Row:
    name: str
    status: str
    detail: str
    cause: Cause | None = None
    output: str = ""

    def __str__(self):
        return f"  {self.status:8} {self.name:34} {self.cause.part if self.cause else self.detail}"


def run_check(check, device, gpus, diagnosis):
    if check.gpus > gpus:
        return Row(check.name, "not run", f"it needs {check.gpus} GPUs")
    try:
        check.on_cpu([])
    except CaseError as failure:
        return Row(check.name, "FAILED", f"on the CPU, so nothing was compared: {failure.reason}", output=failure.output)
    try:
        return Row(check.name, "ok", check.attempt(device, []))
    except CaseError as failure:
        return Row(check.name, "FAILED", failure.reason, diagnosis.cause_of(check, failure.reason), failure.output)


def guarded(name, make_row):
    """An error in this script or in a Python package must not cost the report."""
    try:
        return make_row()
    except (Exception, SystemExit) as error:
        reason = getattr(error, "reason", None) or repr(error)
        return Row(name, "FAILED", str(reason).splitlines()[0], output=getattr(error, "output", None) or traceback.format_exc())


def show_progress(done, count, name):
    if sys.stderr.isatty():
        print(f"\r\033[K{done} of {count}: {name}" if name else "\r\033[K", end="", file=sys.stderr, flush=True)
    elif name:
        print(f"{done} of {count}: {name}", file=sys.stderr, flush=True)


def conclusion(rows, is_mock):
    failed = [row for row in rows if row.status == "FAILED"]
    lines = []
    diagnosed = [row for row in failed if row.cause]
    for part in dict.fromkeys(row.cause.part for row in diagnosed):
        affected = [row for row in diagnosed if row.cause.part == part]
        settings = " or ".join(dict.fromkeys(row.cause.setting for row in affected))
        lines += [f"What fails is {part}. To avoid it, set {settings}", f"  {affected[0].name}: {affected[0].detail}"]
    ran, left = (sum(row.status in statuses for row in rows) for statuses in (("ok", "FAILED"), ("not run",)))
    outcome = f"FAILED: {len(failed)} of {ran} checks" if failed else f"PASSED: all {ran} checks"
    place = "on a MOCK of CUDA, which says nothing about a GPU" if is_mock else "on this machine's GPU"
    return [*lines, f"{outcome} {place}" + (f"; {left} not run without a second GPU" if left else "")]


def report_of(table, rows, doctor):
    outputs = {row.detail: row for row in reversed(rows) if row.output}
    sections = [f"==== {row.name}: {row.detail}\n{row.output[-6000:]}" for row in reversed(outputs.values())]
    machine = [f"==== {doctor.name}\n{doctor.report}"] if doctor.report else []
    disabled = [f"{name}={os.environ[name]}" for name in ["RHEA_DISABLE_KERNELS"] if os.environ.get(name)]
    return "\n\n".join([rhea("--version").stdout.strip(), *disabled, table, *machine, *sections]) + "\n"


def count_gpus(device):
    described = subprocess.run([device.program, "doctor"], env=device.environment(), capture_output=True, text=True)
    found = re.search(r"GPUs +(\d+)", described.stdout)
    if not found or found[1] == "0":
        why = subprocess.run([device.program, "doctor", "--gpu"], env=device.environment(), capture_output=True, text=True)
        sys.exit(f"{why.stderr.strip()}\nFAILED: there is no GPU to test. docs/installation.md#gpus has the setup.")
    return int(found[1])


def run_checks(device, inputs, doctor, pattern):
    """Yields the rows of the table."""
    gpus, diagnosis = count_gpus(device), Diagnosis(device)
    checks = [doctor, *(Comparison(case, inputs) for case in cases.all_cases())]
    checks = [check for check in checks if re.search(pattern, check.name)]
    if not any(check.gpus <= gpus for check in checks):
        sys.exit(f"no check that can run here has a name that matches {pattern}")
    checks[:2] = reversed(checks[:2])  # the doctor takes long to repeat, so a short case finds a general fault first
    for done, check in enumerate(checks):
        show_progress(done, len(checks), check.name)
        yield guarded(check.name, lambda check=check: run_check(check, device, gpus, diagnosis))


def time_step(device, inputs, doctor, is_mock):
    free = re.search(r"free memory +([\d.]+)", doctor.report)
    return Row("LoRA step", "timed", compare_speed(Side(device, inputs), float(free[1]) if free else 0, is_mock))


def main():
    parser = argparse.ArgumentParser(prog="./run_tests.sh --gpu", description=__doc__)
    parser.add_argument("--mock", action="store_true", help="use the mock of CUDA, which tests/mock_cuda/mock_cuda.h configures")
    parser.add_argument("-R", metavar="REGEX", default="", help="run only the checks whose name matches, and time nothing")
    parser.add_argument("--report", type=pathlib.Path, default="outputs/gpu-report.txt", help="default: %(default)s")
    options = parser.parse_args()
    if options.mock and not MOCK.exists():
        sys.exit("--mock needs a build with torch's CPU build")
    try:
        re.compile(options.R)
    except re.error as error:
        parser.error(f"-R: {error}")
    options.report.parent.mkdir(parents=True, exist_ok=True)
    options.report.unlink(missing_ok=True)
    with scratch() as folder:
        device = mock_device(f"{folder}/mock") if options.mock else GPU
        inputs = Inputs(f"{folder}/inputs", compiles_recipes=True)
        doctor = Doctor(inputs)
        is_mock = MOCK.name in device.environment().get("LD_PRELOAD", "")
        rows = []
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            rows.extend(run_checks(device, inputs, doctor, options.R))
            if not options.R and all(row.status != "FAILED" for row in rows):
                show_progress(len(rows), len(rows), "timing a LoRA step")
                rows.append(guarded("LoRA step", lambda: time_step(device, inputs, doctor, is_mock)))
        except KeyboardInterrupt:
            rows.append(Row("the other checks", "FAILED", "the test was interrupted"))
        show_progress(0, 0, "")
        table = anonymous("\n".join([*map(str, rows), "", *conclusion(rows, is_mock)]), folder)
        options.report.write_text(anonymous(report_of(table, rows, doctor), folder))
    print(f"{table}\nFor a bug report, attach {options.report}")
    return int(any(row.status == "FAILED" for row in rows))


if __name__ == "__main__":
    sys.exit(main())
