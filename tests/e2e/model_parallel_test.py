"""Tensor, pipeline and context parallelism in the recipes: resuming across layouts, fine-tuning, failures and planning."""

import math
import os
import re
import shutil
import signal
import subprocess
import time

import numpy as np
import pytest
import tiny_base
from program import BIN, LONG, losses, metrics, require, rhea, tensors, tiny, wait_until_step
from replica_job import Job
from safetensors.numpy import load_file
from sharded_test import require_close

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

KEYS = {"dp": "data_parallel_replicate", "fsdp": "data_parallel_shard", "tp": "tensor_parallel", "pp": "pipeline_parallel",
        "cp": "context_parallel", "ep": "expert_parallel"}  # fmt: skip
ONE_THREAD = {"OMP_NUM_THREADS": "1"}
SAVED, STEPS = 3, 6


def options_of(layout):
    """Returns the launcher's option and the settings for a layout such as "fsdp2 tp2"."""
    degrees = {name: int(degree) for name, degree in re.findall(r"([a-z]+)(\d+)", layout)}
    return [f"--nproc={math.prod(degrees.values())}", *(f"parallelism.{KEYS[name]}_degree={n}" for name, n in degrees.items())]


def pretrain(folder, run, layout, *overrides, **options):
    settings = tiny(folder, job__dump_folder=run, model__vocab_size=301, optimizer__lr=0.005, training__local_batch_size=1)
    settings += f"training.global_batch_size=4 lr_scheduler.total_steps={STEPS} checkpoint.enable=true".split()
    return rhea(
        "run", "pretrain", *settings, *options_of(layout), f"training.steps={STEPS}", *overrides, env=ONE_THREAD, **options
    )


def validation_losses(run):
    return [line["validation_loss"] for line in metrics(run) if "validation_loss" in line]


def any_layout_resumes_in_any_other(folder):
    """Equal losses show that every example is seen once, in its step."""
    layouts = ["", "tp2", "pp2", "cp2", "fsdp2 tp2 pp2", "dp2"]
    for family in ("llama3", "gpt2") if LONG else ("gpt2",):  # GPT-2's embedding is tied
        model = f"model.name={family}"
        pretrain(folder, f"{folder}/{family}", "", model)
        for number, first in enumerate(layouts):
            begun = f"{folder}/{family} {first}."
            pretrain(folder, begun, first, model, f"training.steps={SAVED}")
            for second in layouts if LONG else [layouts[number - 1]]:
                run = shutil.copytree(begun, f"{begun} {second}")
                pretrain(folder, run, second, model)
                require_close(losses(run), losses(f"{folder}/{family}"), f"{first}, then {second}")


def experts_resume_and_finetune(folder):
    model = "model.name=qwen3_moe"
    said = pretrain(folder, f"{folder}/alone", "", model).stderr
    require("prefix sharing is off" in said, said)
    for steps, layout in (2, "ep2"), (4, ""), (STEPS, "dp2 ep2"):
        pretrain(folder, f"{folder}/split", layout, model, f"training.steps={steps}")
    require_close(losses(f"{folder}/split"), losses(f"{folder}/alone"), "expert parallelism")
    rhea("export", f"{folder}/alone", f"{folder}/base")
    rhea("export", f"{folder}/alone", f"{folder}/base.gguf", "--type", "Q8_0")
    text = [f"dataset.path={folder}/texts.jsonl", "training.seq_len=32", "eval.enable=false", "validation.steps=1"]
    finetunes_agree(folder, ["ep2"], *text, f"model.path={folder}/base.gguf")
    finetunes_agree(folder, ["ep2"], *text, "adapter.kind=none")
    tiny_base.require_error(rhea("validate", *tiny(folder), *options_of("ep2"), check=False), "it has no experts")


def biases_of(checkpoint):
    return {name: values for name, values in tensors(checkpoint).items() if "choice.bias" in name}


def test_deepseek_resumes_in_other_layouts(folder):
    model = "model.name=deepseek_v3"
    pretrain(folder, f"{folder}/alone", "", model)
    for steps, layout in (2, "ep2 tp2"), (4, "pp2 cp2"), (STEPS, "ep2 cp2"):
        pretrain(folder, f"{folder}/split", layout, model, f"training.steps={steps}")
    require_close(losses(f"{folder}/split"), losses(f"{folder}/alone"), "DeepSeek")
    split, alone = (biases_of(f"{folder}/{run}/checkpoint/step-{STEPS}") for run in ("split", "alone"))
    require(len(alone) == 2 and split == alone, f"the biases differ: {split} and {alone}")


def test_mixtures_finetune_in_every_layout(folder):
    pretrain(folder, f"{folder}/base", "", "model.name=deepseek_v3")
    text = [f"dataset.path={folder}/texts.jsonl", "training.seq_len=32", "eval.enable=false", "validation.steps=1"]
    adapters = ["adapter.targets=all-linear,experts", "result.merged_model=true"]
    finetunes_agree(folder, ["tp2", "pp2 cp2", "ep2 tp2"], *text, *adapters)
    finetunes_agree(folder, ["tp2 pp2"], *text, "adapter.kind=none", "result.dtype=float32")
    rhea("export", f"{folder}/base", f"{folder}/published", "--type", "F32")
    before, after = (load_file(f"{folder}/{name}/model.safetensors") for name in ("published", "run/model"))
    bias = "model.layers.1.mlp.gate.e_score_correction_bias"
    require(before[bias].any() and np.array_equal(before[bias], after[bias]), "fine-tuning has moved the bias")
    refused = tiny_base.finetune(folder, *text, "optimizer.expert_bias_rate=0.1", f"job.dump_folder={folder}/no", check=False)
    tiny_base.require_error(refused, "only in pre-training")


def resuming_is_bitwise(folder):
    layout = "tp2 pp2"
    pretrain(folder, f"{folder}/straight", layout)
    for steps in SAVED, STEPS:
        pretrain(folder, f"{folder}/resumed", layout, f"training.steps={steps}")
    straight, resumed = (tensors(f"{folder}/{name}/checkpoint/step-{STEPS}") for name in ("straight", "resumed"))
    require(straight == resumed, "the resumed run has other weights")


def muon_validation_and_samples_work(folder):
    options = """optimizer.name=Muon validation.enable=true validation.freq=2 validation.share=0.1 validation.local_batch_size=2
        metrics.final_sample_tokens=8 training.norm_type=inf training.max_norm=0.01""".split()
    sample = pretrain(folder, f"{folder}/alone", "", *options).stdout.partition("a sample")[2]
    for layout in ["fsdp2 tp2", "pp2 cp2"]:
        run = f"{folder}/{layout}"
        said = pretrain(folder, run, layout, *options).stdout
        require_close(losses(run), losses(f"{folder}/alone"), layout)
        require(np.allclose(validation_losses(run), validation_losses(f"{folder}/alone"), rtol=1e-5), f"{layout}: {metrics(run)}")
        require(sample and said.endswith(sample), f"{layout} wrote {said} instead of {sample}")


def finetunes_agree(folder, layouts, *overrides):
    common = ["training.global_batch_size=4", "training.local_batch_size=1", "validation.share=0.2", "optimizer.eps=1e-4"]
    results = []
    for layout in ["", *layouts]:
        run = f"{folder}/run"
        shutil.rmtree(run, ignore_errors=True)
        said = tiny_base.finetune(folder, *common, *options_of(layout), *overrides, env=ONE_THREAD).stdout
        scores = [line for line in said.splitlines() if "perplexity" in line]
        results.append((losses(run), tiny_base.exported(folder, run), scores))
        require_close(results[-1][0], results[0][0], f"{layout} {overrides}")
        for name, wanted in results[0][1].items():
            require(np.allclose(results[-1][1][name], wanted, atol=2e-5), f"{layout} {overrides}: {name} differs")
        require(scores == results[0][2], f"{layout} {overrides}: {scores} instead of {results[0][2]}")


def lora_agrees(folder):
    tiny_base.prepare(folder, untrained="alike")  # so that the chat tokens' rows are trained too
    finetunes_agree(folder, ["tp2", "pp2 cp2"], "result.merged_model=true")


def full_finetuning_agrees(folder):
    tiny_base.prepare(folder, tied=False)
    finetunes_agree(folder, ["tp2 pp2", "fsdp2 cp2"], "adapter.kind=none")


def frozen_weights_can_be_sharded(folder):
    tiny_base.prepare(folder)
    sharded = ["parallelism.frozen_weights=shard", "result.merged_model=true"]
    finetunes_agree(folder, ["fsdp2", "tp2 pp2"], *sharded, "activation_checkpoint.mode=full")
    rhea("export", f"{folder}/base", f"{folder}/base.gguf", "--type", "Q8_0")
    quantized = f"model.path={folder}/base.gguf"
    finetunes_agree(folder, ["fsdp2 pp2"], *sharded, quantized, "eval.enable=false")
    refused = tiny_base.finetune(folder, quantized, *options_of("tp2"), f"job.dump_folder={folder}/refused", check=False)
    tiny_base.require_error(refused, "inside a quantized block")


def impossible_layouts_are_rejected(folder):
    for layout, words in ("tp3", "Possible degrees: 1, 2"), ("pp5", "too short for 5 pipeline stages"):
        tiny_base.require_error(rhea("validate", *tiny(folder), *options_of(layout), check=False), words)
    mixture = rhea("validate", *tiny(folder), "model.name=deepseek_v3", *options_of("ep8 tp2"), check=False)
    tiny_base.require_error(mixture, "must divide the model's 8 experts")
    tiny_base.require_error(rhea("pretrain", *tiny(folder), *options_of("cp2")[1:], check=False), "need a multiple of 2 ranks")
    tiny_base.prepare(folder)
    tiny_base.require_error(tiny_base.finetune(folder, *options_of("pp2"), "adapter.dropout=0.1", check=False), "adapter.dropout")


def validate_ranks_layouts(folder):
    said = rhea("validate", "llama3/8B", "--world=8", "--memory=30", "job.device=cuda", *options_of("fsdp8")[1:], check=False)
    rows = [line for line in said.stdout.splitlines() if re.match(r" +(\d+ +){5}", line)]
    require(len(rows) == 8 and all(math.prod(map(int, row.split()[:5])) == 8 for row in rows), said.stdout + said.stderr)
    fits = [float(row.split()[5]) <= 30 for row in rows]
    require(fits == sorted(fits, reverse=True) == ["does not fit" not in row for row in rows], said.stdout)
    bubble = rhea("validate", *tiny(folder, training__global_batch_size=8), *options_of("pp2")).stdout
    require(re.search(r"idle for [1-5]\d% of a step", bubble), bubble)


def a_killed_rank_ends_the_job(folder):
    seconds = []
    for victim in range(8) if LONG else [5]:
        run = f"{folder}/killed-{victim}"
        settings = tiny(folder, training__steps=10**6, training__global_batch_size=16, job__dump_folder=run)
        command = [BIN / "rhea", "run", "pretrain", *settings, *options_of("fsdp2 tp2 pp2")]
        job = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=os.environ | ONE_THREAD)
        wait_until_step(job, run, 2)
        os.kill(int(subprocess.check_output(["pgrep", "-P", str(job.pid)]).split()[victim]), signal.SIGKILL)
        start = time.time()
        said = job.communicate(timeout=120)[1]
        seconds.append(time.time() - start)
        require(job.returncode != 0 and f"rank {victim} was killed by signal 9" in said, said)
    print(f"  the job ended after at most {max(seconds):.2f} s")
    require(not LONG or max(seconds) < 2, f"seconds until the job ended: {seconds}")


def replica_groups_compose(folder):
    """Without failures they are plain ranks, bit for bit; and a group that loses a rank heals."""
    for kind in ("tp", "pp", "cp") if LONG else ("pp",):
        shared = {f"parallelism__{KEYS[kind]}_degree": 2, "training__global_batch_size": 8}
        plain = tiny(
            folder, job__dump_folder=f"{folder}/plain-{kind}", training__steps=STEPS, checkpoint__enable="true", **shared
        )
        rhea("run", "pretrain", "--nproc=4", *plain, env=ONE_THREAD)
        job = Job(folder, f"calm-{kind}", 2, min_replicas=2, ranks=2, steps=STEPS, **shared)
        require(job.finish() == tensors(f"{folder}/plain-{kind}/checkpoint/step-{STEPS}"), f"{kind}: other weights")
        if LONG:
            job = Job(folder, f"healing-{kind}", 2, ranks=2, **shared)
            job.wait_for_steps()
            job.kill_one_rank(1)
            job.heal(1)
            job.require_equal_weights()
            job.end()


def test_deepseek_survives_a_killed_replica(folder):
    """The weights move slowly, so that no choice of experts flips where the batch is split otherwise."""
    shared = dict(model__name="deepseek_v3", training__global_batch_size=8, optimizer__lr=1e-6, metrics__log_freq=1)
    shared |= dict(lr_scheduler__total_steps=10**6, checkpoint__interval=1, checkpoint__keep_latest_k=0)
    job = Job(folder, "killed", 2, min_replicas=2, ranks=2, parallelism__expert_parallel_degree=2, **shared)
    job.wait_for_steps()
    job.kill_one_rank(1)
    job.restart(1)
    job.wait_for_steps(steps=2)
    job.require_equal_weights()
    job.end()
    last = job.checkpoints()[-1]
    alone = tiny(folder, job__dump_folder=f"{folder}/alone", training__steps=last.name[5:], checkpoint__enable="true", **shared)
    rhea("run", "pretrain", *alone, env=ONE_THREAD)
    logged = {step: (line["loss"], line["grad_norm"], None) for step, line in job.logged(0).items() if step <= int(last.name[5:])}
    require_close(logged, losses(f"{folder}/alone"), "replicas")
    require(biases_of(last) == biases_of(f"{folder}/alone/checkpoint/{last.name}"), "the biases differ")
