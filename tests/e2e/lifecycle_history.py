"""The events of a lifecycle history, and what each may lead to."""

import contextlib
import json
import re
import shutil
import signal
import time

import lifecycle_checks as checks
import pytest
from lifecycle_project import COMMON, FAULT_TOLERANT, OUTSIDE_SPECIAL_TOKENS, STEP_LINE, read_until
from program import saved_indexes
from tiny_base import contents

REJECTED = 2
RESTART_DATA = "checkpoint.exclude_from_loading=data"


def files_of(run):
    """Even a rejected command renames a checkpoint that a kill left complete under its temporary name."""
    return {re.sub(r"(step-\d+)\.tmp-[^/]*", r"\1", str(path)): data for path, data in contents(run).items()}


class History:
    def __init__(self, project):
        self.project = project
        self.random = project.random
        self.use_new_folder()

    def use_new_folder(self):
        self.run = self.project.folder / self.project.new_name("run")
        self.starts = []  # the inputs of each accepted start since step 0
        self.trained_on = None
        self.finished_with = None

    def is_current(self):
        return self.finished_with == self.project.inputs() and checks.has_results(self.run)

    @contextlib.contextmanager
    def settings(self):
        """Yields the overrides of a training command, with a new lighthouse if the recipe needs one."""
        overrides = [f"{key}={value}" for key, value in self.project.settings.items()]
        if self.project.recipe != FAULT_TOLERANT:
            yield overrides
            return
        options = ["--min_replicas=1", "--bind=localhost:0", "--quorum_tick_ms=5", "--heartbeat_timeout_ms=60000"]
        options.append("--join_timeout_ms=5000")  # after which a joiner learns that it is too late
        with self.project.start("lighthouse", *options, takes_signals=True) as lighthouse:
            port = re.search(r"listening at \S*:(\d+)", read_until(lighthouse, "listening at"))[1]
            yield [*overrides, f"fault_tolerance.lighthouse=http://localhost:{port}", "fault_tolerance.group_size=2"]

    def command(self, run):
        return ["run", self.project.program, f"job.dump_folder={run.name}"]

    def start_training(self, *more, resumes=False, kill_after=None):
        """Returns the message of a rejection, which needs a checkpoint of other inputs and must change nothing."""
        if not saved_indexes(self.run):
            self.starts = []
        inputs = self.project.inputs()
        may_reject = any(earlier != inputs for earlier in self.starts) and not self.is_current()
        command = ["resume", self.run.name] if resumes and self.starts else self.command(self.run)
        before = files_of(self.run)
        with self.settings() as settings:
            statuses = (0, REJECTED) if may_reject else (0,)
            status, output = self.project.rhea(*command, *settings, *more, statuses=statuses, kill_after=kill_after)
        if status == REJECTED:
            assert files_of(self.run) == before, f"a rejected command changed the run:\n{output}"
            return output[output.index("ERROR") :]
        self.starts.append(inputs)
        self.finished_with = inputs if status == 0 else None
        if STEP_LINE.search(output):
            self.trained_on = self.project.training_inputs()
        if status == 0:
            self.check_finished_run(output, was_used=bool(before))
        return ""

    def check_finished_run(self, output, was_used):
        assert self.trained_on == self.project.training_inputs(), f"status 0, but a change was not trained on:\n{output[-600:]}"
        assert checks.has_results(self.run), output
        if not (self.run / "eval/results.json").exists():
            assert len(set(self.starts)) > 1 and " WARN " in output, f"no scores:\n{output}"
            return
        checks.check_scores_are_current(self.project, self.run)
        if was_used and len(set(self.starts)) == 1 and STEP_LINE.search(output):
            checks.check_same_weights(self.run, self.train_in_empty_folder())

    def train_in_empty_folder(self):
        fresh = self.project.folder / self.project.new_name("fresh")
        with self.settings() as settings:
            self.project.rhea(*self.command(fresh), *settings)
        return fresh

    def has_scores(self):
        return checks.has_results(self.run) and (self.run / "eval/results.json").exists()

    def opens_by_folder(self):
        """A run that was killed while it trained further does not."""
        if not self.has_scores():
            return False
        return max(saved_indexes(self.run), default=0) <= json.loads((self.run / "result.json").read_text())["step"]

    def check_written_weights(self):
        if self.has_scores():
            checks.check_score(self.project, self.run, checks.written_models(self.run)[0])

    def check_form(self, model):
        checks.check_score(self.project, self.run, model)
        checks.check_prompts(self.project, self.run, model)
        if self.project.is_table:
            checks.check_rows(self.project, self.run, model)

    def train(self, **options):
        """Follows the advice of each rejection, and takes a new folder if nothing helps."""
        more = []
        rejection = self.start_training(**options)
        if RESTART_DATA in rejection:
            more = [RESTART_DATA]
            rejection = self.start_training(*more, **options)
        if "dataset.epochs" in rejection:
            self.extend()
            rejection = self.start_training(*more, **options)
        if rejection:
            self.use_new_folder()
            self.start_training(**options)
        self.check_written_weights()

    def resume(self):
        self.train(resumes=True)

    def kill(self):
        self.train(kill_after=self.random.randint(2, 13 if "dataset.epochs" in self.project.settings else 30))

    def join_late(self, patience):
        """Returns whether the second replica of a new job got its state from the first."""
        project = self.project
        first = project.folder / project.new_name("first")
        self.use_new_folder()
        with self.settings() as settings, project.start(*self.command(first), *settings, takes_signals=True) as leader:
            read_until(leader, STEP_LINE, self.random.randint(1, 5))
            leader.send_signal(signal.SIGSTOP)  # or it would finish while the other loads
            with project.start(*self.command(self.run), *settings, "fault_tolerance.replica_id=1") as joiner:
                while not (self.run / "config.toml").exists() and joiner.poll() is None:
                    time.sleep(0.01)
                time.sleep(patience)  # to reach the lighthouse
                for _ in range(20):
                    leader.send_signal(signal.SIGCONT)
                    time.sleep(0.005)
                    leader.send_signal(signal.SIGSTOP)
                    time.sleep(patience / 20)
                leader.send_signal(signal.SIGCONT)
                status, output = project.wait(joiner, statuses=(0, 2))
                assert status == 0 or "the job has finished" in output, output
            project.wait(leader)
        return status == 0 and "got the state" in output

    def heal(self):
        """Starts a new job, which a second replica joins late. The history continues in the folder of that replica."""
        project = self.project
        assert any(self.join_late(patience) for patience in (0.3, 0.6, 1, 2, 4)), "the second replica never healed"
        self.finished_with = project.inputs()
        self.starts = [self.finished_with]
        self.trained_on = project.training_inputs()
        # Two replicas sum gradients in another order than one. A single step moves a weight by up to 2e-3.
        checks.check_same_weights(self.run, self.train_in_empty_folder(), tolerance=5e-4)
        self.check_written_weights()

    def edit_training_data(self):
        examples = self.project.examples["train.jsonl"]
        added = self.project.new_examples(range(len(examples), len(examples) + 8), "abcd")
        replaced = self.project.new_examples(range(len(examples)), "wxyz")
        self.project.write_examples("train.jsonl", self.random.choice([examples | added, added | examples, replaced, replaced]))

    def edit_validation_data(self):
        self.project.write_examples("valid.jsonl", self.project.new_examples(range(900, 910), "cdwx"))

    def change_learning_rate(self):
        self.project.settings["optimizer.lr"] /= 2

    def change_reward(self):
        letters = "".join(self.random.sample("abcdefghijklmnopqrstuvwxyz0123456789", 18))
        self.project.settings["grpo.regex"] = f"[{letters}]{OUTSIDE_SPECIAL_TOKENS}"

    def extend(self):
        self.project.settings.pop("eval.find_length", None)
        reached = [index["values"]["data"]["epoch"] for index in saved_indexes(self.run).values()]
        self.project.settings["dataset.epochs"] = 1 + max([self.project.settings.get("dataset.epochs", 1), *reached])

    def copy(self):
        copy = self.project.folder / self.project.new_name("copy")
        command, function = self.random.choice([("cp -r", shutil.copytree), ("mv", shutil.move)])
        self.project.log.append(f"{command} {self.run.name} {copy.name}")
        function(self.run, copy)
        self.run = copy

    def evaluate(self):
        if self.opens_by_folder() and self.is_current():
            metric = "reward" if self.project.recipe == "grpo" else "loss"
            published = pytest.approx(checks.scores_in(self.run / "eval")[metric], rel=checks.LOSS_TOLERANCE)
            assert checks.evaluate(self.project, self.run)[metric] == published, "rhea eval RUN disagrees with the run"

    def export(self):
        if self.opens_by_folder():
            exported = self.project.new_name("export", "" if self.project.has_pictures else ".gguf")
            self.project.rhea("export", self.run, exported, "--type=F32")
            self.check_form(exported)

    def predict(self):
        if self.opens_by_folder():
            for model in self.run, *checks.written_models(self.run):
                self.check_form(model)

    def serve(self):
        if self.opens_by_folder():
            checks.check_served_responses(self.project, self.run)

    def start_child(self):
        """Starts a run from this one, on other answers and without its prompt settings. It all but keeps the weights."""
        project = self.project
        if not self.opens_by_folder():
            return
        examples = project.new_examples(range(500, 530), "mnop").items()
        if project.child_recipe == "dpo":
            records = [{"prompt": prompt, "chosen": response, "rejected": "no"} for prompt, response in examples]
        else:
            records = [project.record(*example) for example in examples]
        child = project.folder / project.new_name("child")
        settings = COMMON | {"model.path": self.run.name, "dataset.path": project.write_file(records), "job.dump_folder": child}
        settings |= {"training.seq_len": 256, "training.steps": 1, "optimizer.lr": 1e-12, "result.dtype": "auto"}
        if project.has_tools:
            settings["training.seq_len"] = project.settings["training.seq_len"]
        if project.child_recipe == "dpo":
            del settings["eval.max_new_tokens"]
        elif project.is_table:
            settings |= {name: project.settings[name] for name in ("dataset.inputs", "dataset.outputs")}
        project.rhea(project.child_recipe, *(f"{key}={value}" for key, value in settings.items()))
        if project.is_table:
            checks.check_labels_are_kept(self.run, child)
        checks.check_prompts(project, self.run, child)
