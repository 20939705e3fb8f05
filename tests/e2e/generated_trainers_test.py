"""Whatever a recipe does through the public API gives the result of one process, or throws at that call.

trainers/ builds a small trainer from each seed. A plain libtorch loop is the oracle for its run in one process, and that run is
the oracle for the other layouts.

SEED                  the first seed
RHEA_REPEATS          how many; by default as many as fit into 45 seconds, and 500 in the long suite
RHEA_LAYOUTS          "all", or some of trainer_layouts.KINDS with commas; by default each seed draws two
RHEA_HABITS           overrides the seed, to narrow a failure down: "sam=no,load=kept", or "plain,sam=yes" for that habit alone
RHEA_TRAINERS_RUNNER  the program, if it is not that of RHEA_BIN
RHEA_HANG_SECONDS     after which a run counts as hanging
"""

import collections
import os
import shutil
import time

import numpy as np
import program
import pytest
from trainer_layouts import KINDS, Job, TrainerError, draw_kinds, run_kind

pytestmark = [pytest.mark.scalable, pytest.mark.timeout(0)]  # each run has a limit of its own

SECONDS = 45
# Rounding to fp32 is 6e-8 of a number. It adds up over sums of up to 131,200 terms and 15 steps, whose small rates do not
# magnify it. The mildest fault, one weight decay too many, changes a weight by 1e-3 of its value.
NUMBER_TOLERANCE = 5e-5  # relative
WEIGHT_TOLERANCE = 1e-5  # absolute, for weights of about 0.3


class Report:
    """What one process has recorded: see trainers/records.h."""

    def __init__(self, path):
        self.path = path
        self.numbers, self.notes, self.sizes = [], collections.defaultdict(list), collections.defaultdict(dict)
        for line in path.read_text().splitlines():
            kind, name, rest = line.split(" ", 2)
            if kind == "note":
                self.notes[name].append(rest)
            elif kind == "number":
                self.numbers.append(((name, int(rest.split()[0])), float(rest.split()[1])))
            else:
                self.sizes[name][rest.split()[0]] = int(rest.split()[1])

    def tensors(self, kind):
        sizes = self.sizes[kind]
        values = np.fromfile(self.path.with_suffix(f".{kind}"), dtype=np.float32)
        return dict(zip(sizes, np.split(values, np.cumsum(list(sizes.values()))[:-1]), strict=True))


class Result:
    """All that the processes of a job have reported. A number may come from several of them."""

    def __init__(self, job):
        self.reports = {path.stem: Report(path) for path in job.folder.glob("*.records")}
        self.final = [self.reports[name] for name in job.finished]
        self.numbers = collections.defaultdict(list)
        for report in self.reports.values():
            for key, value in report.numbers:
                self.numbers[key].append(value)
        for path in job.folder.glob("run/**/metrics.jsonl"):
            for line in program.metrics(path.parent):
                for name, value in line.items():
                    self.numbers[name, line["step"]].append(value)


def has_clear_best(oracle):
    """If two validations tie within rounding, either may win."""
    losses = sorted(value for (name, _), value in oracle.numbers if name == "validation_loss")
    return len(losses) < 2 or losses[1] - losses[0] > 2 * NUMBER_TOLERANCE * losses[0]


def differing_numbers(result, reference, keys):
    for name, step in keys:
        wanted, found = reference.numbers[name, step][0], result.numbers[name, step]
        if not found:
            yield f"{name} of step {step} is missing"
        elif any(value != pytest.approx(wanted, rel=NUMBER_TOLERANCE) for value in found):
            yield f"{name} of step {step} is {sorted(set(found), key=str)}, not {wanted}"


def differing_weights(result, reference):
    for kind in reference.final[0].sizes:
        wanted = reference.final[0].tensors(kind)
        for report in result.final:
            found = report.tensors(kind)
            errors = {name: float(np.abs(found[name] - values).max()) for name, values in wanted.items()}
            if wrong := [f"{name} by {error:.1e}" for name, error in errors.items() if not error <= WEIGHT_TOLERANCE]:
                yield f"the final {kind} of {report.path.stem} differ in {len(wrong)} of {len(errors)}: {', '.join(wrong[:4])}"
                break


def differences(result, reference, oracle):
    is_clear = has_clear_best(oracle)
    keys = [key for key, _ in oracle.numbers if is_clear or not key[0].startswith("final_")]
    found = list(differing_numbers(result, reference, keys))[:3]
    return found + list(differing_weights(result, reference) if is_clear else [])


def computes_while_healing(result, healing_step):
    rejoined = [report for name, report in result.reports.items() if name.startswith("rejoined")]
    return any(name == "compute" and step < healing_step for report in rejoined for (name, step), _ in report.numbers)


class Trainer:
    def __init__(self, seed, folder, data, fixed_habits):
        self.seed, self.folder, self.fixed_habits = seed, folder, fixed_habits
        self.arguments = [f"--seed={seed}", f"--data={data}", *([f"--habits={fixed_habits}"] if fixed_habits else [])]
        self.habits, self.oracle = "unknown", None
        self.failures = []

    def run(self, kind, reference=None):
        """Returns the result, unless the run fails or differs from the reference."""
        job = Job(self.folder / kind, self.arguments)
        try:
            healing_step = run_kind(job, kind, self.seed, self.habits)
        except TrainerError as error:
            return self.fail(job, kind, [str(error)])
        finally:
            job.end()
        result = Result(job)
        problems = differences(result, reference, self.oracle) if reference else []
        if healing_step and computes_while_healing(result, healing_step):
            problems.append("the healing replica ran `compute`")
        return self.fail(job, kind, problems) if problems else result

    def fail(self, job, kind, problems):
        variables = f"SEED={self.seed} RHEA_REPEATS=1 RHEA_LAYOUTS={kind}"
        if self.fixed_habits:
            variables += f" RHEA_HABITS={self.fixed_habits}"
        lines = [f"seed {self.seed}, {kind}: {'; then '.join(job.story)}", f"habits: {self.habits}", *problems]
        lines += [f"files: {job.folder}", f"repeat: {variables} .venv/bin/pytest tests/e2e/generated_trainers_test.py"]
        self.failures.append("\n  ".join(lines))

    def check(self, kinds):
        if not (oracle := self.run("oracle")):
            return
        self.oracle = oracle.final[0]
        self.habits = self.oracle.notes["habits"][0]
        # If one process is wrong, the plain loop still tells whether the others are.
        reference = self.run("one", oracle) or oracle
        for kind in kinds:
            self.run(kind, reference)


def kinds_of(seed):
    chosen = os.environ.get("RHEA_LAYOUTS")
    if not chosen:
        return draw_kinds(seed)
    return [kind for kind in KINDS if chosen == "all" or kind in chosen.split(",")]


def seeds():
    first, deadline = int(os.environ.get("SEED", "1")), time.monotonic() + SECONDS
    is_timed = not program.LONG and "RHEA_REPEATS" not in os.environ
    for seed in range(first, first + program.repeats(short=500, long=500)):
        if is_timed and time.monotonic() > deadline:
            return
        yield seed


@pytest.fixture
def data(tmp_path):
    """A file of texts for each number of examples that a trainer may draw."""
    for documents in range(78, 87):
        program.write_texts(tmp_path, documents).rename(tmp_path / f"texts-{documents}.jsonl")
    return tmp_path


def test_every_layout_gives_the_result_of_a_plain_loop(data):
    failures, count = [], 0
    for seed in seeds():
        trainer = Trainer(seed, data / f"seed-{seed}", data, os.environ.get("RHEA_HABITS"))
        trainer.check(kinds_of(seed))
        count += 1
        failures += trainer.failures
        print(*trainer.failures or [f"seed {seed} passes: {trainer.habits}"], sep="\n", flush=True)
        if not trainer.failures:
            shutil.rmtree(trainer.folder)
    if failures:
        pytest.fail(f"{len(failures)} runs of {count} trainers fail:\n\n" + "\n\n".join(failures), pytrace=False)
