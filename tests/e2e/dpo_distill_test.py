"""rhea dpo and rhea distill on a tiny model. tests/parity/trl_losses_test.py compares their losses with TRL's."""

import json
import math
import pathlib
import random
import re
import shutil
import signal
import subprocess
import time

import pytest
from program import BIN, LONG, logged_step, losses, metrics, require, rhea, tensors, wait_until_step
from tiny_base import exported, make_base, prepare, require_error, settings

pytestmark = pytest.mark.scalable

WITHOUT_BF16 = {"ATEN_CPU_CAPABILITY": "avx2", "MKL_ENABLE_INSTRUCTIONS": "AVX2", "ONEDNN_MAX_CPU_ISA": "AVX2"}
SPLITS = {
    "whole": "training.local_batch_size=4",
    "microbatches": "training.local_batch_size=1",
    "ddp": "--nproc=2 training.local_batch_size=2",
    "fsdp": "--nproc=2 parallelism.data_parallel_shard_degree=2",
    "tensor": "--nproc=2 parallelism.tensor_parallel_degree=2",
    "context": "--nproc=2 parallelism.context_parallel_degree=2",
    "pipeline": "--nproc=2 parallelism.pipeline_parallel_degree=2",
}


def write_pairs(folder, extra=()):
    pairs = [
        {"prompt": f"Is {7 ** (i % 9) + i} fine?", "chosen": "Yes, sure." + "!" * (i % 4), "rejected": "No." + "?" * (i % 7)}
        for i in range(31)
    ]
    pathlib.Path(f"{folder}/pairs.jsonl").write_text("".join(json.dumps(pair) + "\n" for pair in [*pairs, *extra]))


def set_up(folder):
    prepare(folder)
    make_base(f"{folder}/teacher", seed=1)
    write_pairs(folder)


def arguments(recipe, folder, run, *overrides):
    own = (
        [f"dataset.path={folder}/pairs.jsonl", "training.seq_len=256"]
        if recipe == "dpo"
        else [f"distill.teacher={folder}/teacher"]
    )
    return [recipe, *settings(folder, *own, f"job.dump_folder={folder}/{run}", "optimizer.lr=3e-3", *overrides)]


def train(recipe, folder, run, *overrides, **options):
    return rhea(*arguments(recipe, folder, run, *overrides), **options)


def logged_values(run):
    names = ("loss", "grad_norm", "train_reward_margin", "train_kl", "validation_loss")
    scores = json.loads(pathlib.Path(run, "eval/results.json").read_text())["models"][-1]["metrics"]
    logged = [line[name] for line in metrics(run) for name in names if name in line]
    return [*logged, scores.get("kl", scores.get("chosen_loss"))["value"]]


def results_do_not_depend_on_the_split(folder):
    """The last step of the epoch has rows of padding, so that some ranks have no item."""
    set_up(folder)
    common = "training.global_batch_size=4 dataset.epochs=1 training.steps=99 optimizer.name=SGD validation.share=0.2".split()
    cases = [  # the recipe, its settings, and the splits that CI tries
        ("dpo", "adapter.dropout=0.1", ["microbatches", "ddp"]),
        ("dpo", "dpo.loss=ipo parallelism.frozen_weights=shard", ["pipeline"]),
        ("dpo", "dpo.loss=orpo adapter.kind=none", ["microbatches", "fsdp"]),
        ("distill", "adapter.kind=none", ["fsdp"]),
        ("distill", "distill.loss=reverse_kl", ["tensor"]),
    ]
    for number, (recipe, own, in_ci) in enumerate(cases):
        unsupported = ["tensor", "context", "pipeline"] if "dropout" in own else ["pipeline"] if recipe == "distill" else []
        values = {}
        for name in [name for name in SPLITS if name not in unsupported] if LONG else ["whole", *in_ci]:
            run = f"{number}-{name}"
            train(
                recipe,
                folder,
                run,
                *common,
                "eval.freq=2",
                *own.split(),
                *SPLITS[name].split(),
                f"dataset.cache_folder={folder}/{run}-cache",
            )
            values[name] = logged_values(f"{folder}/{run}")
            errors = [abs(a - b) / max(1, abs(a)) for a, b in zip(values["whole"], values[name], strict=True)]
            require(len(errors) >= 7 and max(errors) < 2e-5, f"{recipe} {own}: {values}")  # fp32 sums in another order


@pytest.mark.core
def the_reference_is_the_starting_model(folder):
    set_up(folder)

    def computes_reference(run, *overrides):
        log = train("dpo", folder, run, "dpo.loss=sigmoid", "eval.enable=false", *overrides).stderr
        first = losses(f"{folder}/{run}")[1][0]
        require(abs(first - math.log(2)) < 1e-5, f"{run}: the first loss is {first}, so the reference is another model")
        return ": 0 computed" not in log

    require(computes_reference("whole", "lr_scheduler.total_steps=4"), "the first run computed no reference")
    require(not computes_reference("halves", "lr_scheduler.total_steps=4", "training.steps=2"), "the cache was not used")
    (cache,) = pathlib.Path(folder).glob("cache/reference-*")
    cache.write_bytes(cache.read_bytes()[:8] + bytes(8) + cache.read_bytes()[16:])
    rhea("resume", f"{folder}/halves", "training.steps=4")
    require(tensors(f"{folder}/halves/adapter") == tensors(f"{folder}/whole/adapter"), "a resumed run has another reference")

    shutil.copytree(f"{folder}/whole/adapter", f"{folder}/adapter")
    require(computes_reference("further", f"model.path={folder}/adapter"), "an adapter got the reference of its base")
    for path, change in (("adapter/adapter_config.json", {"lora_alpha": 64}), ("base/config.json", {"rope_theta": 50})):
        file = pathlib.Path(folder) / path
        file.write_text(json.dumps(json.loads(file.read_text()) | change))
        require(computes_reference(f"changed-{file.parent.name}", f"model.path={file.parent}"), f"a stale cache after {change}")


def unusable_pairs_are_counted(folder):
    set_up(folder)
    write_pairs(
        folder,
        [
            {"prompt": "a", "chosen": "same", "rejected": "same"},
            {"prompt": "long " * 40, "chosen": "a", "rejected": "b"},
            {"prompt": "a", "chosen": "same " * 40 + "a", "rejected": "same " * 40 + "b"},
            {"prompt": "a", "chosen": "good " * 60, "rejected": "bad"},
        ],
    )
    _, *options = arguments("dpo", folder, "run", "validation.enable=false", "dataset.epochs=1", "training.steps=99")
    counts = "35 pairs; 1 left out because both responses are identical; {} left out because they do not fit training.seq_len=256"
    shown = rhea("data", "inspect", "job.recipe=dpo", *options, "dataset.overlong=truncate").stdout
    require(counts.format(2) + "; 1 truncated" in shown and "-- rejected" in shown, shown)
    log = rhea("dpo", *options, "dataset.overlong=truncate").stderr
    require(counts.format(2) in log and "reference log-probs of 64 sequences" in log, log)
    log = rhea("validate", "dpo.loss=ipo", *options, f"job.dump_folder={folder}/new").stderr
    require(counts.format(3) in log and "truncated" not in log, log)
    require_error(train("dpo", folder, "short", "training.seq_len=16", check=False), "no pair is left")


def runs_learn_and_open_in_other_commands(folder):
    set_up(folder)
    for recipe, metric in ("dpo", "reward_accuracy"), ("distill", "kl"):
        run = pathlib.Path(folder) / recipe
        train(
            recipe,
            folder,
            recipe,
            "training.steps=20",
            "validation.share=0.3",
            "eval.freq=5",
            "eval.keep_best=true",
            "result.answers=2",
            "result.answer_tokens=4",
            "training.mixed_precision_param=bfloat16",
        )
        results = json.loads((run / "eval/results.json").read_text())
        before, after = (model["metrics"][metric]["value"] for model in results["models"])
        require(results["primary"] == metric and (after == 1 if recipe == "dpo" else after < 0.8 * before), f"{results}")
        history = [json.loads(line) for line in (run / "eval/history.jsonl").read_text().splitlines()]
        order = [metric, "reward_margin"] if recipe == "dpo" else [metric]
        best = (max if recipe == "dpo" else min)(history, key=lambda entry: [entry["metrics"][x]["value"] for x in order])
        require(results["step"] == best["step"], f"the result is from step {results['step']}: {history}")
        require(f"validation_mean_{metric}" in metrics(run)[-1], "validation uses another objective")
        rhea("report", run, "--output", run / "report.html")
        page = (run / "report.html").read_text()
        require(f"training: {metric}" in page and "nats per token" not in page, "the report lacks the recipe's curves")
        require(len(exported(folder, run)) == 20, "the export is incomplete")
        rhea("chat", run, "chat.max_new_tokens=2", input="Hello\n")
        require("valid" in rhea("validate", run / "config.toml").stdout, "the run's config is not valid")


def scores_of(folder, *options):
    rhea("eval", *options, f"eval.output={folder}/out", f"dataset.cache_folder={folder}/cache")
    return json.loads(pathlib.Path(folder, "out/results.json").read_text())["models"]


def eval_reads_pairs_as_the_dpo_run_did(folder):
    """Also for the fine-tune that it started from, whose own format would differ."""
    set_up(folder)
    rhea("finetune", *settings(folder))
    train("dpo", folder, "tuned", f"model.path={folder}/run", "dataset.format=preference_text")
    common = [f"{folder}/run", f"{folder}/tuned", f"dataset.path={folder}/pairs.jsonl"]
    require(scores_of(folder, *common) == scores_of(folder, *common, "dataset.format=preference_text"), "formats are mixed")


def two_pairs_prove_nothing(folder):
    """The same change in both has no variance, which a t-test would call significant."""
    set_up(folder)
    pairs = pathlib.Path(f"{folder}/pairs.jsonl")
    pairs.write_text("".join(pairs.read_text().splitlines(keepends=True)[:2]))
    train("dpo", folder, "run", f"validation.path={pairs}")
    change = json.loads(pathlib.Path(f"{folder}/run/eval/results.json").read_text())["comparisons"][0]
    require(change["difference"] == 0.5 and change["within_noise"], f"{change}")


def a_common_system_prompt_is_kept(folder):
    set_up(folder)
    prompt = [{"role": "system", "content": "Be kind."}, {"role": "user", "content": "Hi"}]
    good, bad = ([{"role": "assistant", "content": text}] for text in ("Hello!", "No."))
    pairs = [{"prompt": prompt, "chosen": good, "rejected": bad}, {"chosen": prompt + good, "rejected": prompt + bad}]
    pathlib.Path(f"{folder}/pairs.jsonl").write_text("".join(json.dumps(pair) + "\n" for pair in pairs))
    train("dpo", folder, "run", "training.steps=1", "validation.enable=false")
    require("Be kind." in pathlib.Path(f"{folder}/run/adapter/rhea.json").read_text(), "chat would not use the system prompt")


def any_model_can_teach(folder):
    """The student itself is a perfect teacher, and its quantized copy a nearly perfect one."""
    set_up(folder)
    rhea("export", f"{folder}/base", f"{folder}/base.gguf", "--type", "Q8_0")
    for teacher, least, most in ("base", -1e-6, 1e-6), ("base.gguf", 1e-6, 1e-2):
        train(
            "distill",
            folder,
            f"from-{teacher}",
            f"distill.teacher={folder}/{teacher}",
            "training.steps=1",
            "validation.enable=false",
        )
        first = losses(f"{folder}/from-{teacher}")[1][0]
        require(least < first < most, f"the KL divergence from {teacher} is {first}")


def the_memory_plan_includes_the_teacher(folder):
    set_up(folder)
    config = json.loads(pathlib.Path(f"{folder}/teacher/config.json").read_text())
    pathlib.Path(f"{folder}/teacher/config.json").write_text(json.dumps(config | {"intermediate_size": 10**7}))
    _, *options = arguments("distill", folder, "run")
    plan = rhea("validate", *options, "--memory", "8").stdout
    require("weights 3.58" in plan, f"2 layers of 3 x 32 x 10^7 16-bit weights take 3.58 GiB:\n{plan}")
    require_error(rhea("validate", *options, "--memory", "2", check=False), "this run needs")


def the_memory_plan_includes_unsharded_models(folder):
    """80 layers of 3 x 32 x 10^6 16-bit weights take 14.3 GiB, of which a rank's shard is a 64th."""
    set_up(folder)
    config = json.loads(pathlib.Path(f"{folder}/base/config.json").read_text())
    config |= {"intermediate_size": 10**6, "num_hidden_layers": 80}
    pathlib.Path(f"{folder}/base/config.json").write_text(json.dumps(config))

    def peak(recipe, *overrides):
        layout = ["--world=64", "--memory=999", "parallelism.data_parallel_shard_degree=64", "parallelism.frozen_weights=shard"]
        small = ["training.seq_len=8", "training.global_batch_size=64", "validation.enable=false", "adapter.targets=q_proj"]
        plan = rhea("validate", f"job.recipe={recipe}", f"model.path={folder}/base", *layout, *small, *overrides).stdout
        return float(re.search(r"([\d.]+) GiB at most", plan)[1])

    full = ["adapter.kind=none", "adapter.targets=", "activation_checkpoint.mode=full"]
    require(peak("dpo") < 7, "DPO's reference shares the shards")
    on_gpu = [*full, "job.device=cuda"]
    require(peak("dpo", *on_gpu) < 7 and peak("dpo", *on_gpu, "parallelism.frozen_weights=replicate") > 14.3, "DPO's reference")
    sampling = "grpo.max_new_tokens=4"
    require(14.3 < peak("grpo", sampling) < peak("grpo", sampling, "grpo.beta=0.1") < 28.6, "GRPO's models are not planned")
    require(peak("grpo", sampling, "parallelism.inference_weights=shard") < 7, "lockstep gathers no model")


def int16_references_round_as_the_policy_does(folder):
    """Before the first update, the policy is its reference."""
    set_up(folder)
    for kind in "lora", "none":
        train(
            "dpo",
            folder,
            kind,
            f"adapter.kind={kind}",
            "training.mixed_precision_param=auto",
            "training.steps=1",
            "adapter.train_tokens=none",
            "optimizer.lr=1e-30",
            env=WITHOUT_BF16,
        )
        margin = json.loads(pathlib.Path(folder, kind, "eval/results.json").read_text())["models"][1]["metrics"]["reward_margin"]
        require(abs(margin["value"]) < 1e-5, f"{kind}: {margin}")
    margin = metrics(f"{folder}/none")[0]["train_reward_margin"]
    require(abs(margin) < 1e-5, f"the reference of a full fine-tune rounds to int16: {margin}")


def wrong_use_is_rejected(folder):
    set_up(folder)
    tokenizer = make_base(f"{folder}/foreign") / "tokenizer.json"
    tokenizer.write_text(tokenizer.read_text().replace("<|unused_3|>", "<|other|>"))
    train("dpo", folder, "used", "training.steps=1", "validation.enable=false")
    for recipe, override, message in [
        ("dpo", "dataset.format=chat", "rhea dpo trains on pairs"),
        ("dpo", f"dataset.path={folder}/chats.jsonl", 'no field "chosen"'),
        ("dpo", "dataset.packing=concat", "would cut pairs apart"),
        ("dpo", "dpo.simpo_gamma=1", "has no effect with dpo.loss=sigmoid"),
        ("dpo", "job.recipe=finetune", "but this is the dpo recipe"),
        ("dpo", f"checkpoint.initial_load_path={folder}/used", "would not change DPO's reference model"),
        ("distill", "distill.teacher=", "distill.teacher is not set"),
        ("distill", f"distill.teacher={folder}/foreign", 'token 6 is "<|other|>" for the teacher and "<|unused_3|>"'),
        ("distill", "parallelism.pipeline_parallel_degree=2", "rhea distill cannot be used with"),
        ("distill", "dataset.format=preference", "use rhea dpo"),
        ("distill", f"job.dump_folder={folder}/used", "holds a run of the dpo recipe"),
    ]:
        require_error(train(recipe, folder, "run", override, check=False), message)
    for recipe, has_pipeline in ("dpo", True), ("distill", False):
        plan = rhea("validate", f"job.recipe={recipe}", "--world=2", *arguments(recipe, folder, "planned")[1:]).stdout
        require(bool(re.search(r"\n +1 +1 +1 +2 +1 ", plan)) == has_pipeline, plan)
    train("distill", folder, "taught", "training.steps=2", "validation.enable=false")
    make_base(f"{folder}/teacher", seed=2)
    require_error(train("distill", folder, "taught", "validation.enable=false", check=False), "other weights than when this run")
    scoring = ["eval", f"{folder}/base", f"dataset.cache_folder={folder}/cache", f"eval.output={folder}/eval"]
    require_error(
        rhea(*scoring, f"dataset.path={folder}/chats.jsonl", f"eval.teacher={folder}/foreign", check=False), "another tokenizer"
    )
    require_error(
        rhea(*scoring, f"dataset.path={folder}/pairs.jsonl", f"eval.teacher={folder}/base", check=False), "kind preference"
    )


def killed_runs_end_with_the_same_weights(folder):
    """Every other restart has lost the cached reference."""
    set_up(folder)
    kills = 10 if LONG else 2
    random.seed(1)
    for recipe in "dpo", "distill":
        overrides = [
            f"lr_scheduler.total_steps={10 * kills}",
            "lr_scheduler.min_lr_factor=0.5",
            "adapter.dropout=0.1" if recipe == "dpo" else "adapter.kind=none",
            "eval.enable=false",
        ]
        endless, run = arguments(recipe, folder, recipe, *overrides, "training.steps=1000000"), f"{folder}/{recipe}"
        for kill in range(kills):
            for cache in pathlib.Path(folder).glob("cache/reference-*") if kill % 2 else []:
                cache.unlink()
            saving = [] if kill % 2 else ["checkpoint.async_mode=disabled"]
            process = subprocess.Popen([BIN / "rhea", *endless, *saving], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            wait_until_step(process, run, logged_step(run) + 5)
            time.sleep(random.uniform(0, 0.005))
            process.kill()
            require(process.wait() == -signal.SIGKILL, f"{recipe} ended before kill {kill + 1}")
        steps = logged_step(run) + 5
        for name in (recipe, f"{recipe}-whole"):
            train(recipe, folder, name, *overrides, f"training.steps={steps}")
        ours, theirs = (tensors(f"{path}/checkpoint/step-{steps}") for path in (run, f"{run}-whole"))
        require(
            len(ours) > 20 and ours == theirs and losses(run) == losses(f"{run}-whole"),
            f"{recipe}: other bits after {kills} kills",
        )
