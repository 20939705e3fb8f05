"""The runs that earlier commits stored in tests/data/versions open, evaluate, export, start a child and resume.

RUNS lists them. What they predict and score is compared with released.json, which record.py wrote with the programs of 981eec62.
What they reach when they resume is compared with the expected.json in each archive, which its own commit wrote.
"""

import contextlib
import csv
import dataclasses
import enum
import functools
import json
import lzma
import math
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import openpyxl
import pytest
import with_teacher
from program import BIN, ROOT, logged_step, losses, metrics, scratch, tensors, with_fork_server, write_texts
from safetensors.numpy import load_file
from tiny_base import read_lines, require_error, warnings_of
from with_teacher import TEACHER

VERSIONS = ROOT / "tests/data/versions"
RELEASED = VERSIONS / "released.json"
# Runs record the absolute paths of their inputs. This folder exists on every Debian system and holds no checkout.
MOUNT_POINT = "/var/local"
TRACKER_PYTHON = ROOT / ".venv/trackers/bin/python"
# The archives leave out the programs of own recipes.
PROGRAMS = {
    "3d9d9048": {"own_state": "own_state_runner"},
    "12c692da": {"cache/flow": "flow_runner", "cache/own_head": "own_head_runner"},
    "981eec62": {"cache/embedding": "example_embedding"},
}
SAMPLE = "sample.jsonl"  # chats that every reader has read alike
SAMPLE_ROWS = [{"prompt": "the fox", "completion": "jumps over"}, {"prompt": "seven wizards", "completion": "box with a dog"}]
NO_PREDICTIONS = {"prompt", "completion", "id", "request", "text", "image", "prediction_note"}  # among the columns of an output
HELD_OUT = "held out"
ONE_STEP = ["training.steps=1", "validation.enable=false", "result.answers=0", "training.mixed_precision_param=float32"]
HAS_INT8 = "avx2" in pathlib.Path("/proc/cpuinfo").read_text()


def read_json(path):
    return json.loads(path.read_text())


def near(value, tolerance=2e-3):
    """Compares nested floats loosely: another CPU sums in another order, and a calibration is rounded to three decimals."""
    if isinstance(value, dict):
        return {name: near(each, tolerance) for name, each in value.items()}
    if isinstance(value, list):
        return [near(each, tolerance) for each in value]
    return pytest.approx(value, rel=tolerance, abs=tolerance) if isinstance(value, float) else value


@functools.cache
def uncompressed(archive):
    return lzma.decompress((VERSIONS / f"{archive if '/' in archive else archive + '/runs'}.tar.xz").read_bytes())


class Workspace:
    """A folder that Rhea sees at MOUNT_POINT. All commands enter one private mount namespace, so they can share fork servers."""

    def __init__(self, folder, namespace):
        self.folder = folder
        self.enter = ["nsenter", f"--target={namespace}", "--user", "--mount", "--preserve-credentials", "--wd"]
        self.enter += ["env", f"XDG_CACHE_HOME={MOUNT_POINT}/user_cache", f"PYTHONPATH={BIN.parents[1] / 'packaging'}"]

    def __truediv__(self, path):
        return self.folder / path

    def open(self, archive):
        """Replaces the folder's content by COMMIT/runs.tar.xz, or by COMMIT/NAME.tar.xz."""
        subprocess.run(["find", self.folder, "-mindepth", "1", "-delete"], check=True)
        subprocess.run(["tar", "-x", "-C", self.folder], input=uncompressed(archive), check=True)
        (self / SAMPLE).write_text("".join(json.dumps(row) + "\n" for row in SAMPLE_ROWS))
        if archive.startswith("e799f44"):
            write_texts(self.folder)  # which this archive leaves out
        for path in [*self.folder.glob("*/*replies*"), *self.folder.glob("replies/*")]:
            os.utime(path)  # the archives have no dates, and saved replies expire

    def install_programs(self, archive):
        (self / "cache").mkdir(exist_ok=True)
        for path, program in PROGRAMS.get(archive, {}).items():
            shutil.copy(BIN / program, self / path)

    def expected(self, name):
        return read_json(self / "expected.json")[name]

    def run(self, *command, check=True):
        result = subprocess.run([*self.enter, *command], capture_output=True, text=True, timeout=300, check=False)
        if check and result.returncode != 0:
            pytest.fail(f"{command} ended with {result.returncode}:\n{result.stderr}")
        return result

    def rhea(self, *arguments, check=True):
        library = with_fork_server(dict(os.environ)).get("LD_PRELOAD", "")
        servers = f"RHEA_FORK_SERVERS={self.folder.parent}"
        return self.run(f"LD_PRELOAD={library}", servers, BIN / "rhea", *arguments, check=check)

    def python(self, code):
        offline = ["WANDB_MODE=offline", "WANDB_ERROR_REPORTING=false", f"WANDB_CONFIG_DIR={MOUNT_POINT}/cache"]
        return self.run(*offline, f"RHEA_TRACKER_PYTHON={TRACKER_PYTHON}", sys.executable, "-c", f"import rhea_llm\n{code}")

    def asked_of_teacher(self, *command):
        return json.loads(self.run("unshare", "-n", sys.executable, with_teacher.__file__, "finish", *command).stdout)

    def generate(self, model):
        options = ["generate.temperature=0", "generate.max_new_tokens=8", "generate.dtype=float32"]
        return self.rhea("generate", model, "the quick", *options).stdout

    def predict(self, model, file):
        """Returns the columns of responses, labels and confidences."""
        (self / "predicted.csv").unlink(missing_ok=True)
        short = ["predict.max_new_tokens=6"] if file == SAMPLE or "pictures" in file else []
        self.rhea("predict", model, f"dataset.path={file}", "--output", "predicted.csv", "predict.dtype=float32", *short)
        with (self / "predicted.csv").open(newline="", errors="replace") as output:
            columns = {name: cells for name, *cells in zip(*csv.reader(output), strict=True) if name not in NO_PREDICTIONS}
        return {name: list(map(float, cells)) if name.endswith("confidence") else cells for name, cells in columns.items()}

    def evaluate(self, model, *settings):
        self.rhea("eval", model, "eval.dtype=float32", "eval.with_base=false", "eval.output=scores", *settings)
        return read_json(self / "scores/results.json")

    def resume(self, name, *settings):
        """Returns the log."""
        replicas = sorted(f"{name}/{path.name}" for path in (self / name).glob("replica-*"))
        if not replicas:
            return self.rhea("resume", name, *settings).stderr
        with lighthouse() as address, ThreadPoolExecutor(len(replicas)) as pool:
            return list(pool.map(lambda replica: self.rhea("resume", replica, address, *settings).stderr, replicas))[0]


@contextlib.contextmanager
def mounted_workspace():
    with scratch() as name:
        folder = pathlib.Path(name, "runs")
        folder.mkdir()
        script = f'mount --bind "$0" {MOUNT_POINT} && cd {MOUNT_POINT} && echo mounted && exec cat'
        command = ["unshare", "-rm", "sh", "-c", script, folder]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as cat:
            assert cat.stdout.readline(), "cannot mount in a private namespace"
            yield Workspace(folder, cat.pid)


@contextlib.contextmanager
def lighthouse():
    """Starts a lighthouse for two replicas on loopback, and yields the override that names it."""
    command = [BIN / "rhea", "lighthouse", "--bind=127.0.0.1:0", "--status_port=0", "--min_replicas=2"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        try:
            port = next(found[1] for line in process.stderr if (found := re.search(r"listening at \S*:(\d+)", line)))
            yield f"fault_tolerance.lighthouse=http://127.0.0.1:{port}"
        finally:
            process.kill()


def history(run):
    return {line["step"]: line for line in read_lines(run / "eval/history.jsonl")}


def labels(columns):
    return {name: cells for name, cells in columns.items() if "confidence" not in name and name not in NO_PREDICTIONS}


def damage(path):
    data = bytearray(path.read_bytes())
    data[len(data) * 3 // 4] ^= 1
    path.write_bytes(data)


# The checks of the column `also`. Each runs up to its `yield` before the resume, and gets the log there.


def keeps_files(*patterns):
    def check(workspace, _name):
        def files():
            return [{path: (path.stat().st_ino, path.read_bytes()) for path in workspace.folder.glob(each)} for each in patterns]

        before = files()
        yield
        assert all(before) and files() == before

    return check


def selects(best_step):
    def check(workspace, name):
        """The stored evaluations stay, and still compete with the new ones."""
        run = workspace / name
        evaluations, adapter = history(run), tensors(run / "adapter")
        yield
        assert sorted(history(run)) == [0, 2, 4, 6, 8]
        assert [history(run)[step] for step in (2, 4)] == [evaluations[step] for step in (2, 4)]
        assert [path.name for path in (run / "best").iterdir()] == [f"step-{best_step}"]
        assert (tensors(run / "adapter") == adapter) == (best_step <= 4)
        assert not list(run.rglob("*.earlier"))

    return check


def reuses_reference(workspace, _name):
    (cache,) = workspace.folder.glob("dpo_cache/reference-*")
    assert re.search(rf"\b0 computed, .*{cache.name}", (yield))


def ends_as_recorded(workspace, name):
    run, expected = workspace / name, workspace.expected(name)
    yield
    results = read_json(run / "eval/results.json")
    assert (sorted(history(run)), results["step"]) == (expected["evaluated"], expected["selected"])
    assert [example["prompt"] for example in read_lines(run / "eval/examples.jsonl")] == expected["held_out"]
    assert results["models"][-1]["metrics"][results["primary"]]["value"] == near(expected["scores"][results["primary"]])
    if rows := expected.get("predictions"):
        assert labels(workspace.predict(name, "new.csv")) == labels({key: [row[key] for row in rows] for key in rows[0]})


def ends_as_well_as_the_whole_table(workspace, name):
    yield
    found, whole = ([entry["metrics"]["loss"]["value"] for entry in history(workspace / run).values()] for run in (name, "table"))
    assert min(found) < 1.05 * min(whole)
    found = workspace.predict(name, "new.csv")
    assert "confidence_kind" not in found  # which marks a raw confidence


def finds_its_length(workspace, name):
    run, expected = workspace / name, workspace.expected(name)
    yield
    assert sorted(history(run)) == expected["steps"]["checked"]
    assert read_json(run / "eval/results.json")["step"] == expected["steps"]["selected"]
    assert workspace.generate(name) == expected["text"]


def keeps_registered_state(workspace, name):
    yield
    saved = [load_file(path) for path in (workspace / name).glob("checkpoint/step-8/*.safetensors")]
    state = {key: tensor.tolist() for each in saved for key, tensor in each.items() if "recipe:" in key}
    assert state == near(workspace.expected(name)["state"], 1e-4)


def draws_the_same_examples(workspace, name):
    run, expected = workspace / name, workspace.expected(name)
    assert "chosen anew" not in (yield)
    found = [{key: line[key] for key in recorded} for line, recorded in zip(metrics(run), expected["lines"], strict=True)]
    assert found == near(expected["lines"], 2e-4)
    assert [path.name for path in (run / "best").iterdir()] == expected["best"]


def verifies_results(workspace, name):
    damage(workspace / name / "adapter/adapter_model.safetensors")
    yield
    assert [path.name for path in (workspace / name).glob("changed-1/adapter/*")] == ["notes.txt"]
    assert (workspace / name / "earlier-1/adapter/adapter_model.safetensors").exists()


def verifies_shards(workspace, name):
    yield
    (shard,) = workspace.folder.glob("shards/*.bin")
    damage(shard)
    require_error(workspace.rhea("resume", name, "training.steps=9", check=False), shard.name)


def verifies_own_columns(workspace, name):
    yield
    data = workspace / "labelled.jsonl"
    data.write_text(data.read_text().replace('"label": 1', '"label": 22'))
    require_error(workspace.rhea("resume", name, "training.steps=9", check=False), "dataset.columns")


def keeps_replay(workspace, name):
    """Deciding anew would turn replay off, because the base is no assistant."""
    yield
    assert float((workspace / name / "checkpoint/step-8/replay_weight.txt").read_text()) == 3


class Resume(enum.Enum):
    EXACT = "reaches the recorded losses"
    CONTINUES = "trains on by today's algorithm, with the recorded learning rates"
    REREAD = "continues on data that today's reader tokenizes differently, and says so"
    RESCORED = "scores its weights again by today's rules, which then decide its length"
    FINISHED = "has nothing left to do, and changes nothing"
    NONE = "cannot train on"


EXACT, CONTINUES, REREAD, RESCORED, FINISHED, NONE = Resume


@dataclasses.dataclass(frozen=True)
class Run:
    archive: str
    name: str
    resume: Resume
    predicts: str = SAMPLE  # the file that it answers. Empty: it has no chat template
    scores: str = SAMPLE  # the file that it is evaluated on, or HELD_OUT. Empty: it is no language model
    metric: str = "loss"
    exports: tuple[str, ...] = ("merged",)
    child: str = SAMPLE  # the file that a child trains on. Empty: none is started
    confidence: float = 2e-3  # by how much a confidence may differ from that of 981eec62
    settings: tuple[str, ...] = ("training.steps=8",)  # of the resume
    command: str = ""  # that resumes instead of `rhea resume`. Such a row only resumes
    tolerance: float = 1e-4  # of the losses, relative. Another CPU sums in another order
    exact_until: float = math.inf  # the step after which that rounding has added up, or has changed a sampled token
    also: tuple[Callable, ...] = ()

    @property
    def id(self):
        return f"{self.archive}/{self.name}" + ("-by-command" if self.command else "")

    @property
    def fills_table(self):
        return self.predicts.endswith(".csv")


BOTH = ("merged", "merged.gguf")
PRETRAINED = {"predicts": "", "scores": "texts.jsonl", "child": "texts.jsonl"}
TABLE = {"predicts": "new.csv", "scores": HELD_OUT, "metric": "json_match", "child": "requests.csv"}
CLASSIFIER = {"predicts": "new_labels.csv", "scores": "labels.csv", "metric": "accuracy", "child": ""}
PICTURES = {"predicts": "pictures.csv", "scores": HELD_OUT, "child": "pictures.csv", "tolerance": 1e-3}
PAIRS = {"scores": HELD_OUT, "metric": "chosen_loss", "tolerance": 1e-3}  # DPO subtracts nearly equal sums
REWARDED = {"scores": HELD_OUT, "metric": "reward", "tolerance": 1e-3}
CHATS = {"scores": HELD_OUT, "tolerance": 1e-3}
TO_ITS_END = {"settings": (), "tolerance": 2e-3}  # rounding errors grow with the steps
INDEXED = {"scores": "", "settings": (), "tolerance": 2e-4, "also": (draws_the_same_examples,)}
OLD_TABLE = TABLE | {"confidence": 0.02}  # 981eec62 computed their raw confidence in an older way
KEEPS_PICTURES = (keeps_files("user_cache/rhea/pictures/features/*/*"),)

# The commands that began some runs. All else is a default, which a run keeps when a later release changes it.
FIRST = "dataset.cache_folder=cache training.mixed_precision_param=float32 metrics.log_freq=1 adapter.rank=4"
FIRST_TABLE = f"""finetune {FIRST} model.path=table_base dataset.path=requests.csv validation.share=0.25 dataset.inputs=request
    dataset.outputs=intent,place,time"""
FIRST_CHILD = f"finetune {FIRST} model.path=parent dataset.path=requests.csv,more.csv dataset.epochs=1"
FIRST_DPO = f"dpo {FIRST} model.path=base dataset.path=pairs.jsonl training.seq_len=128"
FIRST_BUNDLED = f"""finetune --config finetune/smollm2_135m_lora {FIRST} adapter.rank=2 model.path=base dataset.path=chats.jsonl
    lr_scheduler.total_steps=8 lr_scheduler.warmup_steps=2 dataset.epochs=0 optimizer.lr=0.01 result.answers=0
    validation.share=0.25 eval.max_new_tokens=4 eval.general_questions=false"""

RUNS = [
    Run("e799f44/gpt2_sgd", "gpt2_sgd", EXACT, **PRETRAINED, exports=BOTH),
    Run("b81f442", "lora", EXACT, exports=BOTH),
    Run("b81f442", "full", EXACT, exports=BOTH),
    Run("b81f442", "sharded", EXACT, **PRETRAINED, exports=BOTH),
    Run("b81f442", "replicas", EXACT, **PRETRAINED, exports=BOTH),
    Run("35987b3", "lora", EXACT, scores=HELD_OUT, also=(selects(2),)),
    Run("35987b3", "dora", EXACT),
    Run("35987b3", "qlora", EXACT),
    Run("35987b3", "dpo", EXACT, **PAIRS, also=(selects(8), reuses_reference, keeps_files("dpo_cache/reference-*"))),
    Run("35987b3", "distill", EXACT, scores=HELD_OUT, also=(selects(8),)),
    Run("35987b3", "grpo", EXACT, **REWARDED, exact_until=6, also=(selects(2),)),  # then a near tie decides a sampled token
    Run("35987b3", "muon", EXACT),
    Run("35987b3", "tensor_parallel", EXACT),
    Run("35987b3", "moe", EXACT, **PRETRAINED),
    # With QAT, bf16 or int8, another order of summation can round a weight to its other neighbor.
    Run("ead3562", "qat", EXACT, child="", tolerance=2e-2),  # a child would train the unquantized weights
    Run("ead3562", "compact", EXACT, tolerance=5e-3),
    Run("ead3562", "weighted", EXACT),
    Run("ead3562", "streaming", REREAD, **PRETRAINED),
    Run("ead3562", "replicas", EXACT),
    Run("ead3562", "search", EXACT, settings=(), tolerance=1e-2, also=(finds_its_length,)),
    Run("ead3562", "python", EXACT, scores=HELD_OUT, settings=("training.steps=8", "metrics.enable_wandb=false")),
    Run("ead3562/values", "chats", REREAD, child="labels.parquet"),
    Run("ead3562/values", "pairs", REREAD),
    Run("ead3562/values", "texts", REREAD),
    Run("ead3562/values", "stream", REREAD, predicts=""),
    Run("3d9d9048", "state", EXACT, also=(keeps_registered_state,)),
    Run("3d9d9048", "sharded", EXACT),
    Run("3d9d9048", "sliced", EXACT, **PRETRAINED),
    Run("3d9d9048", "table", FINISHED, **OLD_TABLE, exports=BOTH, settings=()),
    Run("3d9d9048", "table", FINISHED, command=FIRST_TABLE, settings=()),
    Run("3d9d9048", "stopped_table", RESCORED, **OLD_TABLE, settings=(), also=(ends_as_well_as_the_whole_table,)),
    Run("3d9d9048", "stopped_table", RESCORED, command=FIRST_TABLE, settings=()),
    Run("51d3e38b", "int8", EXACT if HAS_INT8 else NONE, tolerance=5e-2, exact_until=5),  # recorded with other scales
    Run("51d3e38b", "own_shape", EXACT, **PRETRAINED),
    Run("51d3e38b", "diloco", EXACT, **PRETRAINED, tolerance=2e-3),
    Run("51d3e38b", "parent", FINISHED, **OLD_TABLE, settings=()),
    Run("51d3e38b", "table", REREAD, **OLD_TABLE, **TO_ITS_END),  # these three swapped values
    Run("51d3e38b", "child", REREAD, **OLD_TABLE, **TO_ITS_END),
    Run("51d3e38b", "child", REREAD, command=FIRST_CHILD, **TO_ITS_END),
    Run("51d3e38b", "dpo", EXACT, **TO_ITS_END, also=(ends_as_recorded,)),
    Run("51d3e38b", "dpo", EXACT, command=FIRST_DPO, **TO_ITS_END),
    Run("51d3e38b", "grpo", EXACT, **TO_ITS_END, exact_until=16, also=(ends_as_recorded,)),
    Run("dbd1301c", "added_tokens", EXACT, **CHATS, child="items.jsonl", also=(verifies_results,)),
    Run("dbd1301c", "logs", EXACT, **CHATS),
    Run("dbd1301c", "student", EXACT, **CHATS),
    Run("dbd1301c", "lines", FINISHED, **TABLE, settings=()),
    Run("dbd1301c", "stopped_lines", EXACT, **TABLE, **TO_ITS_END, also=(ends_as_recorded,)),
    Run("dbd1301c", "sheet", EXACT, **TABLE, tolerance=1e-3),
    Run("dbd1301c", "sigmoid_sft", EXACT, **PAIRS),
    Run("dbd1301c", "reader_3", REREAD),
    Run("dbd1301c", "episodes", EXACT, **REWARDED),
    Run("dbd1301c", "measured_limit", EXACT, **REWARDED),
    Run("dbd1301c", "from_cache", EXACT, **PRETRAINED),
    Run("dbd1301c", "from_shards", EXACT, **PRETRAINED, also=(verifies_shards,)),
    Run("dbd1301c", "budget", EXACT, predicts="", scores=HELD_OUT, settings=(), tolerance=1e-2, exact_until=40),
    Run("12c692da", "flow", EXACT, **INDEXED),
    Run("12c692da", "flow_fsdp", EXACT, **INDEXED),
    Run("12c692da", "flow_fsdp", EXACT, **INDEXED, command="resume flow_fsdp --nproc=1 parallelism.data_parallel_shard_degree=1"),
    Run("12c692da", "classifier", NONE, **CLASSIFIER),
    Run("12c692da", "smolvlm", EXACT, **PICTURES, also=KEEPS_PICTURES),
    Run("12c692da", "qwen", EXACT, **PICTURES, also=KEEPS_PICTURES),
    Run("12c692da", "turns", EXACT, **CHATS, child="turns.jsonl"),
    Run("12c692da", "continued", EXACT, **CHATS),
    Run("12c692da", "bundled", EXACT, **CHATS),
    Run("12c692da", "bundled", EXACT, **CHATS, command=FIRST_BUNDLED),
    Run("12c692da", "replay", CONTINUES, **CHATS, settings=("training.steps=8", "adapter.replay=-1"), also=(keeps_replay,)),
    Run("12c692da", "head", EXACT, tolerance=1e-3, also=(verifies_own_columns,)),
    Run("12c692da", "unrewarded", NONE),
    Run("12c692da", "dpo", EXACT, tolerance=1e-3),
    Run("12c692da", "distill", EXACT, tolerance=1e-3),
    Run("12c692da", "grpo", EXACT, tolerance=1e-3),
    Run("12c692da/experts", "qlora", EXACT, tolerance=1e-3),
    Run("981eec62", "chats", EXACT, **CHATS, exports=BOTH, child="turns.jsonl"),
    Run("981eec62", "full", EXACT, **CHATS, exports=BOTH, child="turns.jsonl"),
    Run("981eec62", "reader_2", EXACT, **CHATS, child="turns.jsonl"),
    Run("981eec62", "unchecked", EXACT, **CHATS),
    Run("981eec62", "stopped", EXACT, settings=(), tolerance=1e-2),
    Run("981eec62", "table", EXACT, **TABLE, exports=BOTH, tolerance=1e-3),
    Run("981eec62", "classifier", NONE, **CLASSIFIER),
    Run("981eec62", "pictures", EXACT, **PICTURES),
    Run("981eec62", "dpo", EXACT, **PAIRS, exports=BOTH),
    Run("981eec62", "grpo", EXACT, **REWARDED),
    Run("981eec62", "mixture", EXACT, **CHATS, exports=BOTH),
    Run("981eec62", "gpt_oss", EXACT, tolerance=1e-3),
    Run("981eec62", "deepseek", EXACT, **PRETRAINED, exports=BOTH, tolerance=1e-3),
    Run("981eec62", "stream", EXACT, **PRETRAINED, tolerance=1e-3),
    Run("981eec62", "shards", EXACT, **CHATS, exports=BOTH),
    Run("981eec62", "replicas", EXACT, tolerance=1e-3),
    Run("981eec62", "own", EXACT, tolerance=1e-3),
    Run("981eec62", "embedding", EXACT, tolerance=1e-3),
]
MODELS = [run for run in RUNS if run.scores and not run.command]
RESUMED_BY_RELEASE = {"12c692da/continued", "981eec62/table"}  # their archives have no losses, so released.json does
TUNED_ON_TEXT = {"ead3562/values/texts", "981eec62/embedding"}  # 981eec62 generated without the BOS token that they trained with


def folder_of(workspace, run):
    """Replicas log to folders of their own."""
    return f"{run.name}/replica-0" if (workspace / run.name / "replica-0").exists() else run.name


def model_of(workspace, run):
    """A run that was stopped opens only by the name of its checkpoint."""
    folder = run.name if (workspace / run.name / "checkpoint").exists() else folder_of(workspace, run)
    if run.settings or run.resume is FINISHED:
        return folder
    return f"{folder}/checkpoint/step-{logged_step(workspace / folder)}"


def answer(workspace, run, model):
    return workspace.predict(model, run.predicts) if run.fills_table else workspace.generate(model)


def observe(workspace, run):
    """Returns the run's entry of released.json."""
    model = model_of(workspace, run)
    settings = ["eval.max_examples=16"] if run.scores == HELD_OUT else [f"dataset.path={run.scores}", "eval.max_examples=6"]
    if run.metric == "reward":
        # The release stopped at the run's own limit. Without the key, a response that is cut off now gets more room.
        limit = tomllib.loads((workspace / model / "config.toml").read_text())["grpo"]["max_new_tokens"]
        settings += ["eval.reward=true", f"eval.max_new_tokens={limit}"]
    elif run.predicts and run.metric.endswith("loss"):
        settings.append("eval.max_new_tokens=4")
    results = workspace.evaluate(model, *settings)
    found = {"examples": results["examples"], "score": results["models"][-1]["metrics"][run.metric]["value"]}
    if run.predicts:
        result = next((f"{model}/{part}" for part in ("adapter", "model") if (workspace / model / part).exists()), model)
        found["rows"] = workspace.predict(result, run.predicts)
    return found if run.fills_table else found | {"text": workspace.generate(model)}


def recorded_losses(workspace, run):
    """Returns step -> [loss, gradient norm, learning rate], from each of the forms that the archives have."""
    name = run.name
    if run.id in RESUMED_BY_RELEASE:
        recorded = read_json(RELEASED)[run.id]
    elif name == "gpt2_sgd":
        recorded = read_json(workspace / name / "losses_to_step_8.json")
    elif name == "stopped_table":
        recorded = losses(workspace / "table")  # the same run, uninterrupted
    else:
        recorded = workspace.expected(name)
    if "lines" in recorded:
        return {line["step"]: [line["loss"], line["grad_norm"], line["lr"]] for line in recorded["lines"] if "loss" in line}
    recorded = recorded.get("losses", recorded)
    steps = recorded.items() if isinstance(recorded, dict) else enumerate(recorded, 1)
    return {int(step): list(map(float, values)) for step, values in steps}


@pytest.fixture(scope="module")
def workspace():
    with mounted_workspace() as mounted:
        yield mounted


def test_the_table_lists_every_stored_run():
    stored = set()
    for path in VERSIONS.glob("*/*.tar.xz"):
        archive = f"{path.parent.name}/{path.name.removesuffix('.tar.xz')}".removesuffix("/runs")
        files = subprocess.run(["tar", "-t"], input=uncompressed(archive), capture_output=True, check=True).stdout.decode()
        stored |= {f"{archive}/{name}" for name in re.findall(r"(?m)^(?:\./)?(\w+)/(?:replica-0/)?config\.toml$", files)}
    # The runs `initial` only gave others their first weights, and diloco_options_test.py resumes the last.
    others = {name for name in stored if name.endswith("/initial")} | {"3d9d9048/diloco/run"}
    assert stored - others == {run.id for run in RUNS if not run.command}
    assert read_json(RELEASED).keys() == {run.id for run in MODELS}


@pytest.mark.parametrize("run", MODELS, ids=lambda run: run.id)
def test_a_run_opens_as_in_the_release(workspace, run):
    workspace.open(run.archive)
    released, found, model = read_json(RELEASED)[run.id], observe(workspace, run), model_of(workspace, run)
    released.pop("losses", None)
    assert found.pop("score") == near(released.pop("score"), 2e-4)
    expected = found["rows" if run.fills_table else "text"]
    if run.fills_table:  # more fields may have a confidence now. A new column confidence_kind would mean a lost calibration
        found["rows"] = {name: cells for name, cells in expected.items() if name in released["rows"] or "_confidence" not in name}
    if run.id in TUNED_ON_TEXT:
        del found["text"], released["text"]
    assert found == near(released, run.confidence)

    if run.fills_table:
        assert answer(workspace, run, model) == near(expected)  # the run, as its adapter or model alone
    for export in run.exports:
        workspace.rhea("export", model, export, "--type=F32", *(["--with-training-rows"] if run.name == "classifier" else []))
        assert answer(workspace, run, export) == near(expected), export
    workspace.rhea("report", run.name, "--output", "report.html")
    assert pathlib.Path(folder_of(workspace, run)).name in (workspace / "report.html").read_text()

    if run.child:
        still = [*ONE_STEP, "optimizer.lr=1e-12", "job.dump_folder=next"]  # so it must answer as its parent does
        workspace.rhea("finetune", f"model.path={model}", f"dataset.path={run.child}", *still)
        if run.predicts:
            assert labels(workspace.predict("next", run.predicts)) == labels(found["rows"])
        else:
            assert workspace.generate("next") == expected


@pytest.mark.parametrize("run", [run for run in RUNS if run.resume is not NONE], ids=lambda run: run.id)
def test_a_run_resumes(workspace, run):
    workspace.open(run.archive)
    workspace.install_programs(run.archive)
    folder = workspace / folder_of(workspace, run)
    stopped_at, before, adapter = logged_step(folder), losses(folder), tensors(folder / "adapter")
    checks = [check(workspace, run.name) for check in run.also]
    for check in checks:
        next(check)
    if run.command:
        log = workspace.rhea(*run.command.split(), *run.settings, f"job.dump_folder={run.name}").stderr
    else:
        log = workspace.resume(run.name, *run.settings)
    found = losses(folder)
    if run.resume is FINISHED:
        assert adapter and (found, tensors(folder / "adapter")) == (before, adapter)
        assert not list(folder.rglob("*earlier*"))
        return

    assert f"after step {stopped_at}" in log
    recorded = recorded_losses(workspace, run)
    assert len(found) > len(before)
    if run.resume is RESCORED:
        found = {step: found[step] for step in before}
    else:
        assert found.keys() == recorded.keys()
    for step, values in found.items():
        if step <= (run.exact_until if run.resume is EXACT else stopped_at):
            # GRPO's loss is a sum of terms of size 1 that nearly cancel.
            assert values == pytest.approx(recorded[step], rel=run.tolerance, abs=1e-5), f"step {step}"
        assert all(map(math.isfinite, values)) and values[2] == pytest.approx(recorded[step][2], rel=1e-5), f"step {step}"
    assert run.settings or bool(list(folder.rglob("*earlier*"))) == (run.resume is RESCORED)
    assert ("same point of its epoch" in log) == (run.resume is REREAD)
    for check in checks:
        with contextlib.suppress(StopIteration):
            check.send(log)


# Stored data other than the weights and the progress of a run.


def test_unfinished_predictions_in_a_former_layout_are_completed(workspace):
    workspace.open("ead3562")
    settings = ["predict.max_new_tokens=3", "predict.batch_size=2", "predict.dtype=float32"]
    log = workspace.rhea("predict", "base", "dataset.path=questions.jsonl", "--output", "answers.jsonl", *settings).stderr
    assert "predicted again" in log
    expected = [json.loads(line) for line in workspace.expected("predict")["rows"].splitlines()]
    assert [{name: row[name] for name in expected[0]} for row in read_lines(workspace / "answers.jsonl")] == expected


def test_an_unfinished_workbook_in_a_former_layout_is_completed(workspace):
    workspace.open("3d9d9048")
    settings = ["predict.batch_size=2", "predict.dtype=float32"]
    log = workspace.rhea("predict", "table", "dataset.path=new.xlsx", "--output", "filled.xlsx", *settings).stderr
    assert "predicted again" in log
    sheet = openpyxl.load_workbook(workspace / "filled.xlsx").active
    rows = [[f"{cell.value} as {cell.number_format}" if cell.is_date else cell.value for cell in row] for row in sheet]
    expected = workspace.expected("workbook")["rows"]
    columns = [rows[0].index(name) for name in expected[0]]
    assert [[row[column] for column in columns] for row in rows] == near(expected, OLD_TABLE["confidence"])
    assert not (workspace / "filled.xlsx.unfinished").exists()


@pytest.mark.parametrize(
    ("archive", "file", "output", "missing"),
    [
        ("dbd1301c", "asked.jsonl", "answers.jsonl", ["late", "last"]),
        ("12c692da", "asked.jsonl", "finished.jsonl", ["empty"]),  # the mock's reply to it is always a failure
        ("12c692da", "many.jsonl", "killed.jsonl", ["empty", "late", "last"]),
        ("981eec62", "many.jsonl", "killed.jsonl", ["empty", "late", "last"]),
    ],
)
def test_a_prediction_asks_only_for_missing_replies(workspace, archive, file, output, missing):
    workspace.open(archive)
    command = ["predict", TEACHER, f"dataset.path={file}", "predict.batch_size=1", "--output", output]
    assert workspace.asked_of_teacher(BIN / "rhea", *command) == missing
    answers = [row["messages"][-1]["content"] for row in read_lines(workspace / file)]
    found = [row["response"] or "Re: empty" for row in read_lines(workspace / output)]
    assert found == answers


def test_evaluations_and_python_find_their_saved_replies(workspace):
    evaluation = [BIN / "rhea", "eval", TEACHER, "dataset.path=asked.jsonl", "dataset.cache_folder=replies", "eval.output=hosted"]
    workspace.open("dbd1301c")
    assert workspace.asked_of_teacher(*evaluation, "eval.batch_size=1") == ["late", "last"]
    assert read_json(workspace / "hosted/results.json")["models"][-1]["metrics"]["exact_match"]["value"] == 1
    workspace.open("12c692da")
    assert workspace.asked_of_teacher(*evaluation) == ["empty"]
    code = f"import rhea_llm; assert rhea_llm.predict({TEACHER!r}, ['first', 'empty'])[0] == 'Re: first'"
    assert workspace.asked_of_teacher(sys.executable, "-c", code) == ["empty"]


def test_a_run_from_python_continues_its_tracked_run(workspace):
    workspace.open("ead3562")
    expected = workspace.expected("python")
    code = "run = rhea_llm.Run('python'); print(run.scores['tuned']['loss']); run.resume(training={'steps': 8})"
    assert float(workspace.python(code).stdout.splitlines()[0]) == expected["score"]
    newest = max(workspace.folder.glob("python/wandb/offline-run-*/*.wandb"))
    records = json.loads(subprocess.check_output([TRACKER_PYTHON, ROOT / "tests/python/wandb_records.py", newest]))
    assert {"ids": sorted(set(records["ids"])), "steps": [row["_step"] for row in records["history"]]} == expected["sent"]


def test_python_and_the_report_show_stored_results(workspace):
    def report(source):
        workspace.rhea("report", source, "--output", f"{source}.html")
        return (workspace / f"{source}.html").read_text()

    workspace.open("35987b3")
    for source, results in ("evaluation", "evaluation/results.json"), ("lora", "lora/eval/results.json"):
        scores = [f"{model['metrics']['loss']['value']:.3f}" for model in read_json(workspace / results)["models"]]
        page = report(source)
        assert [shown for shown in ["Q" * 30, *scores] if shown not in page] == []

    workspace.open("3d9d9048")
    wrong = [columns["request"] for columns, _, _, correct, *_ in workspace.expected("table") if not correct]
    assert workspace.python("for row in rhea_llm.Run('table').errors: print(row['request'])").stdout.splitlines() == wrong
    assert wrong[0] in report("table")

    workspace.open("12c692da")
    code = "run = rhea_llm.Run('turns'); import json; print(json.dumps([run.ending, run.warnings, run.verdict, run.summary]))"
    *outcome, summary = json.loads(workspace.python(code).stdout)
    expected = workspace.expected("turns")["python"]
    assert [*outcome, {name: summary[name] for name in expected[-1]}] == expected
    assert summary["headline"] in report("turns")
    findings = workspace.evaluate("continued", "eval.with_base=true", "eval.max_new_tokens=4")["summary"]["findings"]
    assert any("other data" in finding["text"] for finding in findings)


def test_a_module_exports_and_keeps_its_best_weights(workspace):
    workspace.open("981eec62")
    released = tensors(workspace.folder)  # flow.safetensors
    workspace.open("12c692da")
    workspace.install_programs("12c692da")
    workspace.rhea("export", "flow/checkpoint/step-16", "flow.safetensors", "--type=BF16")
    assert released and tensors(workspace.folder) == released
    for name in "flow", "flow_fsdp":
        (best,) = (f"{name}/best/{path.name}" for path in (workspace / name).glob("best/step-*"))
        child = ["--config", "flow/config.toml", f"checkpoint.initial_load_path={best}", f"job.dump_folder=next_{name}"]
        assert f"started from {best}" in workspace.rhea("run", "cache/flow", *child, "training.steps=1").stderr
        assert f"lowest validation loss, from {best}" in workspace.resume(name, "optimizer.lr=100", "training.steps=18")


def test_a_classifier_knows_its_rows_and_finds_its_states(workspace):
    workspace.open("12c692da")
    require_error(workspace.rhea("export", "classifier", "merged", check=False), "holds 9 of the training rows")
    command = ["classifier", "model.path=long_base", "dataset.path=labels.csv", "dataset.cache_folder=states"]
    command += ["classifier.prompt_file=labels.csv", "classifier.prompt_rows=9"]
    assert "nothing to do" in workspace.rhea(*command, "job.dump_folder=classifier").stderr
    states = {path: path.stat().st_ino for path in workspace.folder.glob("states/states-*/*.safetensors")}
    workspace.rhea(*command, "job.dump_folder=again")
    assert states and {path: path.stat().st_ino for path in workspace.folder.glob("states/states-*/*.safetensors")} == states
    assert workspace.predict("again", "new_labels.csv") == near(read_json(RELEASED)["12c692da/classifier"]["rows"])


def test_children_inherit_what_only_a_result_records(workspace):
    workspace.open("51d3e38b")
    workspace.rhea("export", "parent", "merged")
    workspace.rhea("finetune", "model.path=merged", "dataset.path=more.csv", *ONE_STEP, "job.dump_folder=next")
    kinds = read_json(workspace / "next/table_schema.json")["kinds"]
    assert {name for name, rule in kinds.items() if rule["declared"]} == {"tags", "fee", "code", "reply"}

    workspace.open("12c692da")
    for name, image_tokens in ("smolvlm", 20), ("qwen", 16):
        shutil.copytree(workspace / name / "adapter", workspace / f"{name}-copy")  # without its run
        results = workspace.evaluate(f"{name}-copy", "dataset.path=new_pictures.csv", "eval.max_new_tokens=4")
        assert results["models"][-1]["metrics"]["loss"]["value"] == near(workspace.expected(name)["adapter"]["losses"][-1], 2e-4)
        settings = [f"model.path={name}-copy", "dataset.path=pictures.csv", f"job.dump_folder=next_{name}"]
        workspace.rhea("finetune", *settings, *ONE_STEP)
        child, parent = (read_json(workspace / run / "adapter/preprocessor_config.json") for run in (f"next_{name}", name))
        assert (child["size"], child["rhea_image_tokens"]) == (parent["size"], image_tokens)
    workspace.install_programs("12c692da")
    own = ["run", "cache/own_head", "model.path=head", "dataset.path=labelled.jsonl", "dataset.columns=label"]
    assert "is not loaded" in workspace.rhea(*own, *ONE_STEP).stderr  # the parameter of the parent's recipe


def test_grpo_counts_its_stored_steps_without_signal(workspace):
    workspace.open("12c692da")
    require_error(workspace.rhea("resume", "unrewarded", "training.steps=20", check=False), "null")
    assert logged_step(workspace / "unrewarded") == workspace.expected("unrewarded")


def test_drafts_with_reasoning_and_tools_train_the_same_tokens(workspace):
    workspace.open("981eec62")
    settings = """model.path=long_base dataset.path=drafts.csv dataset.chat_template=t.jinja validation.enable=false
        training.seq_len=256 dataset.cache_folder=cache dataset.packing=none dataset.shuffle=false --rows 2 --tokens 256"""
    text = workspace.rhea("data", "inspect", *settings.split()).stdout
    assert [row.partition("\n")[2] for row in text.split("\n-- ")[1:]] == workspace.expected("drafts")


@pytest.mark.parametrize("confidence", ["false", "true"])
def test_predictions_with_blank_rows_train(workspace, confidence):
    workspace.open("981eec62")
    (workspace / "q.csv").write_text("id,question\n,\n1,Boots?\n,\n2,Open?\n")
    settings = ['predict.schema={"const": 7}', f"predict.confidence={confidence}"]
    workspace.rhea("predict", "base", "dataset.path=q.csv", "--output", "a.jsonl", *settings)
    result = workspace.rhea("finetune", "model.path=base", "dataset.path=a.jsonl", *ONE_STEP, "job.dump_folder=next")
    assert "2 of 4" in warnings_of(result, "the row is empty")[0]


def test_validate_rejects_a_stored_run_only_in_a_folder_that_was_named(workspace):
    workspace.open("981eec62")
    shutil.copytree(workspace / "chats", workspace / "outputs", dirs_exist_ok=True)
    command = ["validate", "job.recipe=finetune", "model.path=long_base", "dataset.path=turns.jsonl", "adapter.rank=4"]
    assert warnings_of(workspace.rhea(*command), "holds another run")
    require_error(workspace.rhea(*command, "job.dump_folder=outputs", check=False), "adapter.rank")
    require_error(workspace.rhea(*command, "adapter.targets=nothing", check=False), "nothing")
    require_error(workspace.rhea(*command, "job.dump_folder=chats.jsonl/run", check=False), "not a writable folder")
