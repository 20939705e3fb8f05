"""The comparisons of a GPU with the CPU: each recipe of `rhea ls`, each model family, and each default that differs on a GPU.

A case is a function of a Side that returns named numbers or texts. recipes_test.py runs the cases on the mock,
null_cuda/recipes_test.py on the null runtime, and acceptance.py on the real device.
"""

import collections.abc
import dataclasses
import functools
import math
import re

import grpo_setup
import tiny_vision
from inputs import family_types
from program import BIN, rhea
from side import CaseError, scores_in
from tiny_base import read_lines

# Relative, over a few steps. In fp32, sums have another order. The 16-bit dtypes round each value by up to 2^-9.
FP32, HALF = 1e-3, 8e-2
AUTO = "training.mixed_precision_param=auto"
FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]
STEPS = ["training.steps=4", "lr_scheduler.warmup_steps=1", "optimizer.lr=3e-3", "training.global_batch_size=4"]
SCORED = ["validation.share=0.2", "eval.max_new_tokens=4", "result.answers=0"]


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    run: collections.abc.Callable
    tolerance: float = FP32
    gpus: int = 1
    alternative: str = ""  # a setting with which a run does without what the case tests

    @property
    def device_key(self):
        command = self.name.split()[0]
        return f"{command}.device" if command in ("serve", "eval", "generate", "chat", "predict") else "job.device"


def pretraining(inputs):
    model = ["model.flavor=debugmodel_tiny", "model.vocab_size=300", "training.seq_len=32", "training.local_batch_size=2"]
    return [f"dataset.path={inputs.texts}", *model, *STEPS, "metrics.final_sample_tokens=4"]


def finetuning(inputs):
    return [f"model.path={inputs.base}", f"dataset.path={inputs.chats}", "training.seq_len=128", *STEPS, *SCORED]


def dpo(inputs):
    return [*finetuning(inputs), f"dataset.path={inputs.pairs}", "training.seq_len=256"]


def distillation(inputs):
    return [*finetuning(inputs), f"distill.teacher={inputs.teacher}"]


def grpo(inputs):
    own = [each for each in grpo_setup.settings(inputs.policy) if not each.startswith(("job.", "validation."))]
    return [*own, "validation.share=0.1", "grpo.beta=0.1"]


def flow(inputs):
    model = ["flow.single_blocks=1", "flow.samples_per_class=1", "training.local_batch_size=2", "validation.share=0.1"]
    return [f"flow.data={inputs.images}", *model, *STEPS, "optimizer.lr=3e-4"]


def run_of(recipe, settings, *more, gpu=()):
    """Only the GPU's side gets the settings in `gpu`."""
    return lambda side: side.train(recipe, *settings(side.inputs), *more, *side.on_gpu(*gpu))


def replicas_of(recipe, settings, *more):
    return lambda side: side.train_replicas(recipe, *settings(side.inputs), *more)


def copy_of(recipe, settings, built):
    """`rhea run` compiles the copy, unless the build of the tests has this recipe already."""

    def run(side):
        program = BIN / built
        if side.inputs.compiles_recipes:
            program = side.inputs.folder / f"my_{recipe}.cpp"
            if not program.exists():
                rhea("cp", recipe, program)
        return side.train(program, *settings(side.inputs))

    return run


def classify(side):
    inputs = side.inputs
    model = [f"model.path={inputs.base}", f"job.device={side.device.name}"]
    side.rhea("classifier", *model, f"dataset.path={inputs.table}", "job.dump_folder=run")
    return predict(side, model="run", data=inputs.table)


def inference(side, command, dtype="float32"):
    dtypes = [f"{command}.dtype=float32", *side.on_gpu(f"{command}.dtype={dtype}")]
    return [f"{command}.device={side.device.name}", *dtypes, *(each for each in side.settings if each.startswith(command))]


def evaluate(side, dtype="float32"):
    data = [f"dataset.path={side.inputs.chats}", "eval.max_examples=8", "eval.max_new_tokens=4", "eval.output=scores"]
    side.rhea("eval", side.inputs.base, *data, *inference(side, "eval", dtype))
    return scores_in(side.folder / "scores")


def generate(side, model=None):
    greedy = ["generate.temperature=0", "generate.max_new_tokens=8"]
    return {"text": side.rhea("generate", model or side.inputs.base, "Is it fine?", *greedy, *inference(side, "generate"))}


def chat(side):
    greedy = ["chat.temperature=0", "chat.max_new_tokens=8"]
    return {"text": side.rhea("chat", side.inputs.base, *greedy, *inference(side, "chat"), text="Hello\nAnd now?\n")}


def predict(side, model=None, data=None):
    files = [f"dataset.path={data or side.inputs.chats}", "predict.output=out.jsonl", "predict.max_new_tokens=4"]
    side.rhea("predict", model or side.inputs.base, *files, *inference(side, "predict"))
    rows = read_lines(side.folder / "out.jsonl")
    return {f"{name} of row {number}": value for number, row in enumerate(rows) for name, value in row.items()}


def serve(side):
    """The requests see so many tokens together that decoding reads the KV cache in place."""
    model = side.inputs.family_model("llama")
    prompts = [f"{number} " + "fine " * 60 for number in range(8)]
    with side.serving(model, *inference(side, "serve")) as server:
        reply = server.call("/v1/completions", {"prompt": prompts, "max_tokens": 12, "temperature": 0, "logprobs": 0})
    return {f"log-probability {choice['index']}": sum(choice["logprobs"]["token_logprobs"]) for choice in reply["choices"]}


RECIPES = {
    "pretrain": run_of("pretrain", pretraining),
    "finetune": run_of("finetune", finetuning),
    "dpo": run_of("dpo", dpo),
    "distill": run_of("distill", distillation),
    "grpo": run_of("grpo", grpo),
    "classifier": classify,
    "finetune_fault_tolerant": replicas_of("finetune_fault_tolerant", finetuning),
    "dpo_fault_tolerant": replicas_of("dpo_fault_tolerant", dpo),
    "distill_fault_tolerant": replicas_of("distill_fault_tolerant", distillation),
    "grpo_fault_tolerant": replicas_of("grpo_fault_tolerant", grpo),
    "pretrain_fault_tolerant": replicas_of("pretrain_fault_tolerant", pretraining),
    "pretrain_torchft": replicas_of("pretrain_torchft", pretraining),
    "pretrain_diloco": replicas_of("pretrain_diloco", pretraining, "fault_tolerance.sync_steps=2"),
    "serve": serve,
    "eval": evaluate,
    "generate": generate,
    "chat": chat,
    "predict": predict,
    "llama": copy_of("llama", pretraining, built="example_llama"),
    "flow": copy_of("flow", flow, built="flow_runner"),
}


def listed_recipes():
    """Returns those that `rhea ls` lists, and those that it offers to copy."""
    listing = rhea("ls").stdout.partition("\nconfigurations")[0]
    return re.findall(r"^  (\w+)", listing, re.MULTILINE) + re.findall(r"rhea cp ([a-z_]+) ", listing)


def run_recipe(name, side):
    if name not in RECIPES:
        raise CaseError(f"RECIPES in tests/gpu/cases.py lacks {name}")
    return RECIPES[name](side)


def run_family(model_type, side):
    """SGD does not enlarge the rounding of small gradients."""
    model = f"model.path={side.inputs.family_model(model_type)}"
    return side.train("finetune", *finetuning(side.inputs), model, "optimizer.name=SGD") | generate(side, "run")


def run_pictures(family, side):
    data = [f"model.path={side.inputs.vision_model(family)}", f"dataset.path={side.inputs.pictures}", *tiny_vision.COLUMNS]
    return side.train("finetune", *data, "training.seq_len=256", *STEPS, *SCORED)


def run_experts(side):
    """Grouped matmuls need 16 bits. All weights train, so that the experts get gradients."""
    model = f"model.path={side.inputs.family_model('qwen3_moe')}"
    return side.train("finetune", *finetuning(side.inputs), model, "adapter.kind=none", "optimizer.name=SGD", *side.on_gpu(AUTO))


def run_expert_adapters(side):
    model = f"model.path={side.inputs.family_model('qwen3_moe')}"
    options = [model, "adapter.targets=all-linear,experts", "model.quantize=q8_0", "optimizer.name=SGD"]
    return side.train("finetune", *finetuning(side.inputs), *options, *side.on_gpu(AUTO))


def run_mxfp4(side):
    """In 16 bits, the sinks are added to FlashAttention. The system prompt is a shared prefix."""
    options = [f"model.path={side.inputs.mxfp4_model}", "adapter.targets=all-linear,experts", "dataset.system_prompt=Be brief."]
    return side.train("finetune", *finetuning(side.inputs), *options, "optimizer.name=SGD", *side.on_gpu(AUTO))


def resume(side):
    settings = [*finetuning(side.inputs), "adapter.kind=none"]
    side.train("finetune", *settings, "training.steps=2")
    return side.train("finetune", *settings)


def recipe_cases():
    tolerances = {"classifier": HALF}  # it has no setting for its dtype
    return [Case(name, functools.partial(run_recipe, name), tolerances.get(name, FP32)) for name in listed_recipes()]


def family_cases():
    return [Case(f"family {name}", functools.partial(run_family, name)) for name in family_types()]


def in_16_bits(name, recipe, settings, *more):
    run = run_of(recipe, settings, *more, gpu=[AUTO])
    return Case(name, run, HALF, alternative="training.mixed_precision_param=float32")


def feature_cases():
    eight_bits = ["adapter.kind=none", "training.dtype=bfloat16", "optimizer.name=AdamW8bit"]
    one_at_a_time = ["training.local_batch_size=1", "training.merge_microbatches=true"]
    return [
        in_16_bits("pretrain in 16 bits", "pretrain", pretraining, "activation_checkpoint.mode=full"),
        in_16_bits("finetune in 16 bits", "finetune", finetuning, "dataset.system_prompt=Be brief."),
        in_16_bits("dpo in 16 bits", "dpo", dpo, "optimizer.lr=1e-5"),
        in_16_bits("distill in 16 bits", "distill", distillation),
        Case("experts in 16 bits", run_experts, HALF, alternative="training.mixed_precision_param=float32"),
        Case("experts with QLoRA", run_expert_adapters, HALF, alternative="adapter.targets=all-linear"),
        Case("gpt-oss in MXFP4", run_mxfp4, HALF, alternative="training.mixed_precision_param=float32"),
        Case("eval in 16 bits", functools.partial(evaluate, dtype="auto"), HALF, alternative="eval.dtype=float32"),
        Case("full fine-tune", run_of("finetune", finetuning, "adapter.kind=none"), alternative="adapter.kind=lora"),
        Case("QAT", run_of("finetune", finetuning, "model.qat=q8_0"), HALF, alternative="model.qat=none"),
        Case("Muon", run_of("pretrain", pretraining, "optimizer.name=Muon"), HALF, alternative="optimizer.name=AdamW"),
        Case("resume", resume),
        Case("AdamW8bit", run_of("finetune", finetuning, *eight_bits), HALF, alternative="optimizer.name=AdamW"),
        Case("QLoRA", run_of("finetune", finetuning, "model.quantize=q4_0"), alternative="model.quantize=none"),
        Case(
            "DoRA with dropout",
            run_of("finetune", finetuning, "adapter.kind=dora", "adapter.dropout=0.2"),
            alternative="adapter.kind=lora",
        ),
        Case(
            "merged microbatches", run_of("finetune", finetuning, *one_at_a_time), alternative="training.merge_microbatches=false"
        ),
        Case(
            "replay", run_of("finetune", finetuning, "adapter.replay=1", "training.seq_len=256"), alternative="adapter.replay=0"
        ),
        *(Case(f"pictures, {family}", functools.partial(run_pictures, family)) for family in tiny_vision.FAMILIES),
    ]


def two_gpu_cases():
    def on_two(name, recipe, settings, layout, *more, alternative=""):
        run = run_of(recipe, settings, "training.local_batch_size=1", *more, gpu=layout)
        return Case(name, run, gpus=2, alternative=alternative)

    def sharded_frozen(name, recipe, settings, *more):
        return on_two(
            f"sharded frozen weights, {name}", recipe, settings, FSDP, *more, alternative="parallelism.frozen_weights=replicate"
        )

    splits, gathered = ["tensor", "pipeline", "context"], "parallelism.inference_weights=replicate"
    return [
        on_two("DDP", "pretrain", pretraining, ["--nproc=2"]),
        on_two("FSDP", "finetune", finetuning, FSDP, "adapter.kind=none"),
        dataclasses.replace(
            on_two("FSDP in 16 bits", "finetune", finetuning, [*FSDP, AUTO], "adapter.kind=none"), tolerance=HALF
        ),
        *(
            on_two(f"{kind} parallelism", "pretrain", pretraining, ["--nproc=2", f"parallelism.{kind}_parallel_degree=2"])
            for kind in splits
        ),
        *(
            on_two(
                f"DeepSeek, {kind} parallelism",
                "pretrain",
                pretraining,
                ["--nproc=2", f"parallelism.{kind}_parallel_degree=2"],
                "model.name=deepseek_v3",
            )
            for kind in [*splits, "expert"]
        ),
        sharded_frozen("finetune", "finetune", finetuning, "model.quantize=q8_0"),
        sharded_frozen("replay", "finetune", finetuning, "adapter.replay=1", "training.seq_len=256"),
        sharded_frozen("dpo", "dpo", dpo),
        sharded_frozen("distill", "distill", distillation),
        sharded_frozen("grpo", "grpo", grpo),
        on_two("grpo in lockstep", "grpo", grpo, [*FSDP, "parallelism.inference_weights=shard"], alternative=gathered),
        on_two("tensor-parallel grpo", "grpo", grpo, ["--nproc=2", "parallelism.tensor_parallel_degree=2"]),
    ]


def all_cases():
    return recipe_cases() + feature_cases() + two_gpu_cases() + family_cases()


def difference(found, expected):
    """Is relative, except for numbers near 0, such as the loss of GRPO."""
    if isinstance(found, float) and isinstance(expected, float):
        error = abs(found - expected) / max(abs(expected), 0.1)
        return math.inf if math.isnan(error) else error
    return 0.0 if found == expected else math.inf


def overflowed_norms(case, found):
    """In fp16, steps are skipped until the loss scale fits. At least one gradient must remain to be compared."""
    norms = {name: value for name, value in found.items() if name.startswith("grad_norm")}
    skipped = {name for name, value in norms.items() if value is None}
    return skipped if case.tolerance == HALF and len(skipped) < len(norms) else set()


def compare(case, found, expected):
    """Returns the largest difference. Throws CaseError if it is too large."""
    if not expected or found.keys() != expected.keys():
        raise CaseError(f"the GPU's run has {sorted(found)}, and the CPU's {sorted(expected)}")
    skipped = overflowed_norms(case, found)
    errors = {name: difference(found[name], value) for name, value in expected.items() if name not in skipped}
    for name, error in errors.items():
        if error > case.tolerance:
            raise CaseError(f"the {name} is {found[name]!r}, and on the CPU {expected[name]!r}")
    return max(errors.values())
