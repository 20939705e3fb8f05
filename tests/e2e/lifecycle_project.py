"""The user's side of a lifecycle history: random data and settings, and commands that are logged as they run."""

import contextlib
import fcntl
import itertools
import json
import os
import platform
import random
import re
import shlex
import subprocess
import threading

from grpo_setup import write_records
from program import BIN, with_fork_server
from tiny_base import DIM, TOOL_CHAT_TOKENS, make_base, tool_chat, turn_into_mixture
from tiny_vision import FAMILIES, make_vision_base, write_picture

FAULT_TOLERANT = "finetune_fault_tolerant"
HANG_SECONDS = 300
FIRST_SEED_WITH_PICTURES = 1000
FIRST_SEED_WITH_EXPERTS = 2000
FIRST_SEED_WITH_TOOLS = 3000
NEW_TOKENS = 6
STEP_LINE = re.compile(r"step: +\d+ +loss.*grad_norm")
# A column that must not reach the prompt holds this, which exceeds the model's context.
TOO_LONG = "no " * 100
# The prompt and the response. Detection would choose other columns for the last two.
COLUMNS = [("prompt", "response"), ("output", "input"), ("body", "team")]
COMMON = {
    "model.path": "base",
    "dataset.path": "train.jsonl",
    "dataset.cache_folder": "cache",
    "training.seq_len": 64,
    "training.global_batch_size": 2,
    "training.mixed_precision_param": "float32",
    "optimizer.lr": 2e-3,
    "lr_scheduler.warmup_steps": 2,
    "eval.max_new_tokens": NEW_TOKENS,
    "result.answers": 0,
    "result.dtype": "float32",
    "metrics.log_freq": 1,
    "metrics.final_plot": "false",
}
# A reward sees special tokens, which a scored response leaves out.
OUTSIDE_SPECIAL_TOKENS = r"(?![^<]*\|>)"
GRPO = {
    "grpo.rewards": "regex",
    "grpo.regex": "[a-m]" + OUTSIDE_SPECIAL_TOKENS,
    "grpo.group_size": 2,
    "grpo.max_new_tokens": NEW_TOKENS,
}


class Project:
    def __init__(self, folder, seed):
        self.folder = folder
        self.random = random.Random(seed)
        self.log = [f"cd {folder}"]
        self.numbers = itertools.count(1)
        self.has_pictures = FIRST_SEED_WITH_PICTURES <= seed < FIRST_SEED_WITH_EXPERTS
        self.has_tools = seed >= FIRST_SEED_WITH_TOOLS
        self.recipe = self.random.choice(["finetune"] * 3 + ([] if self.has_pictures else ["grpo", FAULT_TOLERANT]))
        self.columns = self.random.choice(COLUMNS)
        self.settings = COMMON | self.choose_data_settings() | self.choose_training_settings()
        self.is_table = seed % 4 == 3 and self.recipe != "grpo" and not self.has_pictures and not self.has_tools
        if self.is_table:
            self.use_table_settings("lines" if seed % 8 == 3 else "json")
        if self.recipe == "grpo" and seed % 2:
            self.settings |= {"grpo.group_size": 3, "grpo.probe_size": 2}
        if seed % 3 == 2:
            self.settings["model.add_tokens"] = "fine"
        if seed % 5 < 2 and self.recipe != "grpo" and self.settings.keys().isdisjoint({"adapter.kind", "dataset.system_prompt"}):
            self.settings["adapter.replay"] = 0.5  # a system prompt would leave no room for a general chat
        self.repeats_prompts = seed % 5 == 1
        self.program = self.recipe
        if self.recipe == "finetune" and seed % 3 == 1:
            self.program = BIN / "own_key_runner"
            self.settings["mine.unused"] = 1
        self.child_recipe = "dpo" if seed // 4 % 2 else "finetune"
        self.examples = {}
        # Wide enough to infer in int16. Healing is compared with another layout, which needs fp32.
        self.is_wide = seed % 7 == 5 and self.recipe != FAULT_TOLERANT
        if self.is_wide:
            has_int8 = self.recipe != "grpo" and "adapter.kind" not in self.settings and platform.machine() == "x86_64"
            self.settings["training.mixed_precision_param"] = "int8" if has_int8 else "auto"
        if self.has_pictures:
            self.use_pictures(FAMILIES[seed % 2])
        elif self.has_tools:
            self.use_tools()
        else:
            make_base(folder / "base", tied=False, dim=256 if self.is_wide else DIM)
        if FIRST_SEED_WITH_EXPERTS <= seed < FIRST_SEED_WITH_TOOLS:
            self.use_experts()
        self.write_examples("train.jsonl", self.new_examples(range(40), "abcd"))
        self.write_examples("valid.jsonl", self.new_examples(range(900, 910), "abcd"))

    def choose_data_settings(self):
        settings = self.random.choice([{"validation.path": "valid.jsonl"}, {"validation.share": 0.3}])
        if self.columns != COLUMNS[0]:
            settings["dataset.column_map"] = "prompt={},response={}".format(*self.columns)
        if self.random.random() < 0.3:
            settings["dataset.system_prompt"] = "Spell."
        if self.random.random() < 0.4 and self.recipe != "grpo":
            settings["dataset.weight_column"] = "w"
        return settings

    def choose_training_settings(self):
        settings = self.random.choices([{"result.merged_model": "true"}, {"adapter.kind": "none"}], [3, 1])[0]
        settings["checkpoint.interval"] = self.random.choice([6, 1000])
        lengths = [{"dataset.epochs": 1}, {"dataset.epochs": 1, "eval.freq": 4, "eval.keep_best": "true"}]
        if self.recipe == "grpo":
            return settings | GRPO | self.random.choice(lengths)
        return settings | self.random.choice([*lengths, {"eval.find_length": "true"}])

    def use_table_settings(self, response_form):
        self.settings.pop("dataset.column_map", None)
        self.settings |= {"dataset.inputs": "q", "dataset.outputs": "k,n", "training.seq_len": 160}
        self.settings["dataset.response_form"] = response_form
        if "dataset.epochs" in self.settings:
            self.settings["dataset.epochs"] = 2

    def use_pictures(self, family):
        self.settings.pop("adapter.replay", None)
        self.settings["training.seq_len"] = 128
        self.child_recipe = "finetune"
        make_vision_base(self.folder / "base", family, dim=256 if self.is_wide else DIM)

    def use_tools(self):
        self.settings.pop("dataset.column_map", None)
        self.settings |= {"dataset.chat_template": "with_tools", "training.seq_len": TOOL_CHAT_TOKENS}
        make_base(self.folder / "base", tied=False, dim=256 if self.is_wide else DIM, context=TOOL_CHAT_TOKENS)

    def use_experts(self):
        if "adapter.kind" not in self.settings:
            self.settings["adapter.targets"] = "all-linear,experts"
        turn_into_mixture(self.folder / "base")

    def picture_field(self, prompt):
        """Each prompt has its own picture."""
        if not self.has_pictures:
            return {}
        number = int(re.search(r"\d+", prompt)[0])
        return {"image": write_picture(self.folder / f"pictures/{number}.png", seed=number)}

    def new_examples(self, numbers, alphabet):
        """Returns {prompt: response}. Responses are random, so that the held-out loss has a minimum."""
        if self.is_table:
            return {f"Is {n} fine?": json.dumps({"k": alphabet, "n": n if n % 3 else None}) for n in numbers}
        return {f"Is {number} fine?": "".join(self.random.choices(alphabet, k=5)) for number in numbers}

    def record(self, prompt, response):
        if self.has_tools:
            return tool_chat(prompt, response)
        if self.is_table:
            return {"q": prompt} | ({"k": response} if response == TOO_LONG else json.loads(response))
        decoy = {"question": TOO_LONG} if "body" in self.columns else {}
        return decoy | dict(zip(self.columns, (prompt, response), strict=True)) | self.picture_field(prompt)

    def write_examples(self, name, examples):
        self.examples[name] = examples
        records = [self.record(*example) for example in examples.items()]
        if name == "train.jsonl":
            records = [record | {"w": 1 + index % 3} for index, record in enumerate(records)]
            records += records[::5] * self.repeats_prompts
        version = self.write_file(records)
        (self.folder / name).write_bytes((self.folder / version).read_bytes())
        self.log.append(f"cp {version} {name}")

    def write_file(self, records):
        name = self.new_name("rows", ".jsonl")
        write_records(self.folder / name, records)
        return name

    def new_name(self, stem, suffix=""):
        return f"{stem}-{next(self.numbers)}{suffix}"

    def inputs(self):
        return json.dumps([self.settings, self.examples])

    def training_inputs(self):
        """Returns the inputs whose change must train other weights."""
        return json.dumps([self.settings["optimizer.lr"], self.settings.get("grpo.regex"), self.examples["train.jsonl"]])

    @contextlib.contextmanager
    def start(self, *arguments, takes_signals=False):
        self.log.append(shlex.join(["rhea", *map(str, arguments)]))
        environment = dict(os.environ) if takes_signals else with_fork_server(dict(os.environ))
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "errors": "replace"}
        with subprocess.Popen([BIN / "rhea", *arguments], cwd=self.folder, env=environment, **streams) as process:
            watchdog = threading.Timer(HANG_SECONDS, process.kill)
            watchdog.start()
            try:
                yield process
            finally:
                watchdog.cancel()
                process.kill()

    def rhea(self, *arguments, statuses=(0,), kill_after=None):
        """Returns the status and the output. `kill_after` counts training steps."""
        with self.start(*arguments) as process:
            output = ""
            if kill_after:
                fcntl.fcntl(process.stdout, fcntl.F_SETPIPE_SZ, 4096)  # limits how far the run gets ahead
                output = read_until(process, STEP_LINE, kill_after)
                if len(STEP_LINE.findall(output)) == kill_after:
                    process.kill()
                    statuses = (*statuses, -9)
            return self.wait(process, output, statuses)

    def wait(self, process, output="", statuses=(0,)):
        output += process.stdout.read()
        status = process.wait()
        self.log[-1] += f"  # status {status}, {len(STEP_LINE.findall(output))} steps"
        assert status in statuses, f"{'a hang' if status == -9 else f'status {status}'}:\n{output[-1500:]}"
        return status, output


def read_until(process, pattern, count=1):
    """Returns the output up to the count-th matching line, or all of it."""
    output = ""
    while count > 0 and (line := process.stdout.readline()):
        output += line
        count -= bool(re.search(pattern, line))
    return output
