"""Gives a training recipe each option that all recipes have, and expects an effect or an error that names the option."""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import signal
import subprocess
import time
import tomllib

import pytest
from program import BIN, find_below, metrics, require, reserve_port, rhea, scratch, tensors, write_texts
from replica_job import start_lighthouse
from tiny_base import CHATML, make_base

pytestmark = pytest.mark.timing

SGD, VALIDATE = "optimizer.name=SGD", "validation.enable=true"
MUON = "optimizer.name=Muon"
SPIKY = "training.steps=140 optimizer.lr=1e-9"  # fills the window of the outlier guard
# Each changes the weights or the metrics. Options before the last one are given to the control run too.
CHANGES_TRAINING = f"""
dataset.path=other/texts.jsonl
dataset.path=texts.jsonl,other/texts.jsonl dataset.weights=1,9
dataset.path=book.txt dataset.document_start=fox
dataset.packing=best_fit
dataset.packing=greedy
dataset.packing=none
dataset.packing=best_fit dataset.overlong=truncate
dataset.add_bos=false
dataset.add_eos=false
dataset.shuffle=false
dataset.streaming=true
dataset.path=book.txt dataset.epochs=1
dataset.path=other/texts.jsonl training.steps=99 dataset.epochs=-1 dataset.small_dataset_epochs=30
training.local_batch_size=1
training.global_batch_size=4
training.seq_len=48
training.steps=3
training.max_tokens=200
training.max_seconds=1e-6
training.max_flops=1
checkpoint.interval_minutes=1e-9
training.target_loss=100
training.max_norm=0
training.norm_type=inf
dataset.path=alike.jsonl dataset.packing=best_fit training.share_prefixes=false
training.mixed_precision_param=bfloat16
training.dtype=bfloat16
optimizer.name=AdamW8bit
{SGD}
{SGD} optimizer.momentum=0.9
optimizer.lr=0.01
optimizer.beta1=0.5
optimizer.beta2=0.5
optimizer.eps=0.1
optimizer.weight_decay=5
optimizer.decay_parameters=matrices
optimizer.embedding_lr_ratio=3
{MUON}
{MUON} optimizer.muon_lr_ratio=3
{MUON} optimizer.muon_momentum=0.5
{MUON} optimizer.muon_ns_steps=2
{MUON} optimizer.muon_adjust_lr=original
{MUON} optimizer.muon_dtype=bfloat16
{SPIKY} optimizer.skip_loss_zscore=0.01
{SPIKY} optimizer.skip_grad_norm_zscore=0.01
lr_scheduler.warmup_steps=3
lr_scheduler.warmup_steps=3 lr_scheduler.warmup_from_zero=true
lr_scheduler.total_steps=50
lr_scheduler.decay_ratio=0.3
lr_scheduler.decay_type=sqrt
lr_scheduler.min_lr_factor=0.5
{VALIDATE}
{VALIDATE} validation.path=other/texts.jsonl
{VALIDATE} validation.share=0.3
{VALIDATE} validation.share=0.3 validation.max_examples=2
{VALIDATE} validation.freq=2
{VALIDATE} validation.freq=2 validation.max_overhead=0.001
{VALIDATE} validation.steps=1
{VALIDATE} validation.steps=1 validation.local_batch_size=1
debug.seed=1
checkpoint.enable=false
checkpoint.last_save_model_only=true
checkpoint.initial_load_path=start
checkpoint.initial_load_path=start checkpoint.initial_load_model_only=false
checkpoint.initial_load_path=start checkpoint.initial_load_model_only=false checkpoint.exclude_from_loading=optimizer
"""
# Each cannot be honored here. The error has to name the key or the value.
REJECTED = f"""
job.device=cuda
job.recipe=nothing
tokenizer.path=nothing
tokenizer.path= tokenizer.vocab_size=99999
dataset.split=nothing
dataset.subset=nothing
dataset.format=preference
dataset.text_key=nothing
dataset.column_map=output=nothing
dataset.prompt_template=nothing
dataset.chat_template=nothing
dataset.chat_date=2001-01-01
dataset.chat_template_kwargs=nothing
dataset.system_prompt=nothing
dataset.tools=nothing
dataset.columns=nothing
dataset.weight_column=nothing
dataset.inputs=nothing
dataset.outputs=nothing
dataset.output_kinds=a=prose
dataset.empty_rows=skip
dataset.response_form=lines
dataset.constrain_copies=false
dataset.thinking=true
dataset.train_on=last
optimizer.loraplus_lr_ratio=4
parallelism.data_parallel_replicate_degree=3
parallelism.data_parallel_shard_degree=3
parallelism.tensor_parallel_degree=3
parallelism.pipeline_parallel_degree=3
parallelism.context_parallel_degree=3
parallelism.expert_parallel_degree=3
checkpoint.load_step=3
{VALIDATE} validation.split=nothing
optimizer.expert_bias_rate=0.1
training.local_batch_size=1000000 training.check_memory=true
profiling.enable_profiling=true profiling.profiler_warmup=50
"""
# These are given together. Each leaves a file, or a text in the output.
FILES = {
    "dataset.cache_folder=own_cache": "../own_cache/*",
    "checkpoint.folder=saved checkpoint.interval=2": "**/saved/step-4",
    "metrics.enable_tensorboard=true metrics.save_tb_folder=board": "**/board/**/events*",
    "profiling.enable_profiling=true profiling.save_traces_folder=traces profiling.profile_freq=5": "**/traces/iteration_5/*",
}
TEXTS = {
    "job.print_config=true job.description=remember": 'description = "remember"',
    "profiling.summary=true": "GB/s",
    "profiling.profiler_active=2": "last 2 steps",
}
CHANGES_STDOUT = ["metrics.final_plot=true", "metrics.final_sample_tokens=5"]
TRACE = "profiling.enable_profiling=true profiling.profile_freq=5"
OWN_SECTIONS = {"model", "adapter", "result", "eval", "dpo", "distill", "grpo", "fault_tolerance"}  # that not all recipes have
CHATS = "model.path=untied training.seq_len=128 validation.local_batch_size=6"
# The recipes that read chats get these lines in place of those that end with the same keys.
CHANGES_CHATS = """
training.steps=40 dataset.path=other/texts.jsonl dataset.epochs=1
dataset.chat_template=dated.jinja dataset.chat_date=2001-01-01
dataset.system_prompt=Hello
dataset.chat_template=dated.jinja dataset.thinking=true
dataset.train_on=all
dataset.overlong=split
dataset.format=text
"""
# What the fine-tuning recipes need in place of plain text's settings.
FINETUNING = {
    "finetune": "",
    "distill": "distill.teacher=teacher",
    "dpo": f"dataset.format=preference dataset.packing=best_fit dataset.overlong=truncate {CHATS}",
    "grpo": f"""dataset.format=prompt dataset.packing=none dataset.overlong=drop training.global_batch_size=-1 {CHATS}
        grpo.rewards=program grpo.reward_command=./length.sh grpo.group_size=6 grpo.max_new_tokens=6""",
}
FSDP = "--nproc=2 parallelism.data_parallel_shard_degree=2 training.global_batch_size=8"
PIPELINE = "--nproc=2 parallelism.pipeline_parallel_degree=2"


def key_of(option):
    return option.split("=")[0]


class Recipe:
    def __init__(self, name):
        self.name, self.numbers, self.tested = name, itertools.count(), {"job.dump_folder"}
        self.tested.add("validation.split_by")  # needs repeated prompts: leakage_test.py
        self.tested.add("training.merge_microbatches")  # needs a GPU: gpu_test.py
        self.tested.add("job.fail_if_unfinished")  # needs a signal: preemption_test.py
        self.tested |= {"dataset.read_pictures", "dataset.picture_folder"}  # picture_advice_test.py
        self.tested.add("dataset.streaming_window_mb")  # streaming_test.py
        self.tested |= {"metrics.enable_wandb", "metrics.enable_mlflow"}  # every recipe has a RunLog: trackers_test.py
        self.options = """dataset.path=texts.jsonl dataset.cache_folder=cache dataset.format=text dataset.packing=concat
            dataset.overlong=split dataset.epochs=0 tokenizer.path=base training.seq_len=64 training.local_batch_size=2
            training.steps=6 training.mixed_precision_param=float32 training.max_norm=0.01 optimizer.weight_decay=0.1
            lr_scheduler.warmup_steps=1 validation.enable=false validation.share=0.1 metrics.log_freq=1
            metrics.final_plot=false""".split()
        finetune = ["model.path=base", "adapter.kind=none", "result.answers=0"]
        pretrain = ["model.flavor=debugmodel_tiny", "model.vocab_size=300"]
        self.options += finetune + FINETUNING[name].split() if name in FINETUNING else pretrain
        self.options += ["fault_tolerance.sync_steps=1"] if name == "pretrain_diloco" else []
        self.reads_chats = name in ("dpo", "grpo")
        self.run = functools.cache(self.start)

    @contextlib.contextmanager
    def job(self, groups=1):
        """Yields the arguments of a new run, and its folder. A fault-tolerant recipe gets a lighthouse."""
        folder, lighthouse, group = pathlib.Path(f"run{next(self.numbers)}"), None, []
        if self.name.startswith("pretrain_"):
            lighthouse, port = start_lighthouse("lighthouse.log", f"--min_replicas={groups}", "--bind=localhost:0")
            group = [f"fault_tolerance.group_size={groups}", f"fault_tolerance.lighthouse=http://localhost:{port}"]
        try:
            yield ["run", self.name, *self.options, *group, f"job.dump_folder={folder}"], folder
        finally:
            if lighthouse:
                lighthouse.kill()
                lighthouse.wait()

    def start(self, *options, env=None):
        with self.job() as (arguments, folder):
            return rhea(*arguments, *options, check=False, env={"CUDA_VISIBLE_DEVICES": "", **(env or {})}), folder

    def expect(self, line, observe=None):
        """Requires that the last option changes what `observe` sees, or that the run is rejected."""
        options = line.split()
        self.tested.add(key_of(options[-1]))
        result, folder = self.run(*options)
        if result.returncode != 0 or observe is None:
            words = [key_of(option) for option in options] + ([] if observe else [options[-1].split("=")[-1]])
            require(result.returncode in (1, 2) and any(word in result.stderr for word in words), f"{line}:\n{result.stderr}")
            return
        require(observe(result, folder) != observe(*self.run(*options[:-1])), f"{self.name} ignores {options[-1]}")


def training(result, folder):
    if result.returncode != 0:  # a control run, which the last option makes valid
        return None
    lines = metrics(next(folder.rglob("metrics.jsonl")).parent)
    weights = [tensors(path) for path in sorted(folder.rglob("checkpoint/step-*"))]
    return weights, [(line["step"], line.get("loss"), line.get("validation_loss")) for line in lines]


def traced_operators(_, folder):
    events = json.loads(min(folder.rglob("*trace.json")).read_text())["traceEvents"]
    return sum(event["name"].startswith("aten::") for event in events)


def check_bookkeeping(recipe):
    options = " ".join([*FILES, *TEXTS, "checkpoint.keep_latest_k=2"]).split()
    result, folder = recipe.run(*options)
    for option, pattern in FILES.items():
        require(any(folder.glob(pattern)), f"{recipe.name} ignores {option}:\n{result.stderr}")
    for option, text in TEXTS.items():
        require(text in result.stdout + result.stderr, f"{recipe.name} ignores {option}")
    require(not any(folder.rglob("step-2")), f"{recipe.name} ignores checkpoint.keep_latest_k")
    recipe.tested.update(map(key_of, options))
    for option in CHANGES_STDOUT:
        recipe.expect(option, lambda result, _: result.stdout.count("\n"))
    recipe.expect("metrics.log_freq=4", lambda result, _: result.stderr.count("grad_norm:"))
    recipe.expect("metrics.progress_bar=on", lambda result, _: "\x1b" in result.stdout + result.stderr)
    selective = f"{TRACE} activation_checkpoint.mode=selective"
    recipe.expect(selective, traced_operators)
    recipe.expect(f"{selective} activation_checkpoint.selective_ac_option=1", traced_operators)
    # An asynchronous save first copies the tensors.
    recipe.expect(f"{TRACE} profiling.profiler_active=2 checkpoint.interval=4 checkpoint.async_mode=disabled", traced_operators)


def check_fsdp(recipe):
    for option in "training.accumulate_unsharded=true", "parallelism.fsdp_reshard_after_forward=never":
        if recipe.name == "pretrain_torchft":  # its groups have one rank
            recipe.expect(option, lambda result, _: "has no effect" in result.stderr)
        else:
            recipe.expect(f"{FSDP} {TRACE} {option}", traced_operators)


def check_collectives(recipe):
    if recipe.name == "pretrain_torchft":  # its groups have one rank
        recipe.expect("comm.collectives=native", lambda result, _: "comm.collectives" in result.stderr)
    else:
        recipe.expect(f"{FSDP} {TRACE} comm.collectives=native", traced_operators)


def check_pipeline(recipe):
    """Each setting reaches the split into stages, where it is impossible for two layers. Without a pipeline it is warned of."""
    for option in "layers_per_stage=1", "first_stage_less_layers=9", "last_stage_less_layers=9":
        recipe.tested.add(f"parallelism.pipeline_parallel_{key_of(option)}")
        result, _ = recipe.run(*PIPELINE.split(), f"parallelism.pipeline_parallel_{option}")
        reasons = " stages", "torchft", "rhea distill", "rhea grpo"
        require(result.returncode == 2 and any(reason in result.stderr for reason in reasons), result.stderr)
    recipe.expect("parallelism.pipeline_parallel_schedule=GPipe", lambda result, _: "have no effect" in result.stderr)
    if recipe.name in FINETUNING:
        recipe.expect(f"{FSDP} {TRACE} adapter.kind=lora parallelism.frozen_weights=shard", traced_operators)
        in_lockstep = f"{FSDP} adapter.kind=none parallelism.inference_weights=shard"
        recipe.expect(in_lockstep, lambda result, _: "one layer at a time" in result.stderr)
    else:
        for key in "frozen_weights", "inference_weights":
            recipe.expect(f"parallelism.{key}=shard", lambda result, _: "has no effect" in result.stderr)


@contextlib.contextmanager
def background(arguments, output):
    env = {name: value for name, value in os.environ.items() if name != "NO_COLOR"}
    env |= {"TERM": "xterm", "OMP_NUM_THREADS": "1", "CUDA_VISIBLE_DEVICES": ""}
    process = subprocess.Popen([BIN / "rhea", *arguments], stdout=output, stderr=output, start_new_session=True, env=env)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def happens(condition, seconds=60):
    deadline = time.time() + seconds
    while not (result := condition()) and time.time() < deadline:
        time.sleep(0.01)
    return result


def logged(folder):
    """The complete lines of metrics.jsonl, which a job may be appending to."""
    return [line for path in find_below(folder, "metrics.jsonl") for line in metrics(path.parent)]


def check_colors(recipe):
    for is_disabled in False, True:
        terminal, child = os.openpty()
        option = f"metrics.disable_color_printing={str(is_disabled).lower()}"
        with recipe.job() as (arguments, _), background([*arguments, option, "metrics.progress_bar=off"], child):
            os.close(child)
            with open(terminal, encoding="utf-8") as lines:
                step = next(line for line in lines if "grad_norm" in line)
        require(("\x1b[" in step) != is_disabled, f"{recipe.name} ignores {option}: {step!r}")
    recipe.tested.add("metrics.disable_color_printing")


def check_prefetch(recipe):
    """1,024 steps of 4,096 tokens and labels take 64 MiB."""
    batch = ["training.global_batch_size=64", "training.local_batch_size=8"]
    usual = logged(recipe.run(*batch)[1])[-1]["memory_gib"]
    with recipe.job() as (arguments, folder):
        with background([*arguments, *batch, "training.steps=2000", "dataset.prefetch=1024"], subprocess.DEVNULL):
            grew = happens(lambda: any(line["memory_gib"] > usual + 0.04 for line in logged(folder)))
    require(grew, f"{recipe.name} ignores dataset.prefetch")
    recipe.tested.add("dataset.prefetch")


def suspend_until(condition, pid):
    for _ in range(10):  # a group that is suspended between two steps leaves the other waiting for a quorum instead
        os.kill(pid, signal.SIGSTOP)
        if happens(condition, 5):
            return
        os.kill(pid, signal.SIGCONT)
        time.sleep(0.1)


def check_train_timeout(recipe):
    """Suspends one of two ranks, or of two torchft groups. The default timeout is longer than this test waits."""
    groups = 2 if recipe.name == "pretrain_torchft" else 1
    starts = [[f"fault_tolerance.replica_id={i}"] for i in range(groups)] if groups > 1 else [["--nproc=2"]]
    log = pathlib.Path("timeout.log")

    def has_timed_out():
        return "comm.train_timeout_seconds" in log.read_text()

    with recipe.job(groups) as (arguments, folder), open(log, "w") as output, contextlib.ExitStack() as stack:
        arguments += ["training.steps=100000", "training.global_batch_size=32", "comm.train_timeout_seconds=1"]
        pid = [stack.enter_context(background([*arguments, *own], output)) for own in starts][-1].pid
        require(happens(lambda: logged(folder) or has_timed_out()), log.read_text())
        with contextlib.suppress(ProcessLookupError, FileNotFoundError, IndexError):  # on a busy machine it times out by itself
            victim = pid if groups > 1 else int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[-1])
            suspend_until(has_timed_out, victim)
        happens(has_timed_out, 10)
    require(has_timed_out(), f"{recipe.name} ignores comm.train_timeout_seconds:\n{log.read_text()[-2000:]}")
    recipe.tested.add("comm.train_timeout_seconds")


def check_rendezvous_timeout(recipe):
    port = str(reserve_port())
    alone = {"RANK": "0", "LOCAL_RANK": "0", "WORLD_SIZE": "2", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": port}
    result, _ = recipe.start("comm.init_timeout_seconds=1", env=alone)
    require(result.returncode != 0 and "comm.init_timeout_seconds" in result.stderr, result.stderr)
    recipe.tested.add("comm.init_timeout_seconds")


def prepare_chats():
    """GRPO reads only the prompts of the pairs. A random tied model would repeat one token."""
    make_base("untied", tied=False)
    pathlib.Path("length.sh").write_text('#!/bin/sh\nwhile read -r line; do echo "${#line}"; done\n')
    os.chmod("length.sh", 0o755)
    pathlib.Path("dated.jinja").write_text("{{ strftime_now('%Y') }}{{ enable_thinking is defined }}" + CHATML)
    for path in map(pathlib.Path, ("texts.jsonl", "other/texts.jsonl", "alike.jsonl")):
        texts = [json.loads(line)["text"] for line in path.read_text().splitlines()]
        pairs = [{"prompt": text[:24], "chosen": text[-9:], "rejected": text[3 : 5 + len(text) // 4]} for text in texts]
        path.write_text("".join(json.dumps(pair) + "\n" for pair in pairs))


def check_lines(recipe):
    replaced = set()
    if recipe.name == "pretrain":
        recipe.expect("dataset.skip_steps=2", training)
    if recipe.reads_chats:
        for line in CHANGES_CHATS.strip().splitlines():
            recipe.expect(line, training)
        for option in "dataset.add_bos=false", "dataset.add_eos=false":
            recipe.expect(option, lambda result, _: "have no effect" in result.stderr)
        replaced = {key_of(line.split()[-1]) for line in CHANGES_CHATS.strip().splitlines()}
        replaced |= {"dataset.add_bos", "dataset.add_eos"}
    for lines, observe in (CHANGES_TRAINING, training), (REJECTED, None):
        for line in lines.strip().splitlines():
            option = line.split()[-1]
            if key_of(option) not in replaced and option not in FINETUNING.get(recipe.name, "").split():
                recipe.expect(line, observe)


def check_all_keys_are_listed(recipe, whole_file):
    config = tomllib.loads(next(recipe.run()[1].rglob("config.toml")).read_text())
    keys = {f"{name}.{key}" for name in config.keys() - OWN_SECTIONS for key in config[name]}
    missing = keys - recipe.tested
    require(not missing, f"add these keys to this test: {sorted(missing)}")


def prepare_recipe(name):
    write_texts(".")
    os.mkdir("other")
    write_texts("other", documents=30, seed=2)
    pathlib.Path("alike.jsonl").write_text("".join(f'{{"text": "the quick brown fox {i}"}}\n' for i in range(99)))
    pathlib.Path("book.txt").write_text("the quick brown fox jumps over a lazy dog " * 10)
    make_base("base")
    make_base("teacher", seed=1)
    recipe = Recipe(name)
    if recipe.reads_chats:
        prepare_chats()
    result, folder = recipe.run("training.steps=3")
    require(result.returncode == 0, result.stderr)
    os.symlink(next(folder.rglob("checkpoint/step-3")), "start")
    return recipe


def recipes(names, *marks):
    return [pytest.param(name, marks=[pytest.mark.named(f"options.{name}"), *marks]) for name in names.split()]


# The long suite's recipes take their common options through the same parts as finetune or pretrain_fault_tolerant.
RECIPES = recipes("pretrain finetune dpo grpo pretrain_fault_tolerant")
RECIPES += recipes("distill pretrain_diloco pretrain_torchft", pytest.mark.long)


@pytest.fixture(scope="module", params=RECIPES)
def recipe(request):
    with scratch() as folder, contextlib.chdir(folder):
        yield prepare_recipe(request.param)
