"""Runs the programs on the CUDA build of libtorch with the null runtime, and checks what they launch, move and allocate."""

import contextlib
import os
import re
import tempfile

import pytest
from counts import OPTIMIZER_STEP, UPDATE
from null_runtime import GIB, Process, program, start_ranks
from program import BIN, require
from replica_job import start_lighthouse
from workloads import (
    compared_steps,
    data,
    decode_steps,
    finetuning,
    first_steps,
    generation,
    layers_of,
    long_decode_step,
    model,
    steps_by_optimizer,
    training,
    weight_bytes,
)

pytestmark = [pytest.mark.named("null_cuda"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

ATTENTION = {75: "_efficient_attention_forward", 89: "_flash_attention_forward", 90: "_flash_attention_forward"}
FSDP = "parallelism.data_parallel_shard_degree=-1"
RECOMPUTE = "activation_checkpoint.mode=full"
TINY = ["model.flavor=debugmodel_2l", "model.vocab_size=300", "training.local_batch_size=1"]


def require_at_most(what, found, limit):
    print(f"  {what}: {found:.4g} (at most {limit:.4g})", flush=True)
    require(found <= limit, f"{what} is above its budget")


def require_plan_holds(folder, label, command, ranks=1, **device):
    """Returns rank 0. The allocator frees its cache only when memory runs out, so the run must also fit the planned size."""
    processes = first_steps(folder, command, ranks, **device)
    planned = processes[0].planned_bytes()
    allocated, reserved = (max(rank.counts().peak(kind) for rank in processes) for kind in ("allocated", "reserved"))
    print(
        f"  {label}: {planned / GIB:.2f} GiB planned, {allocated / GIB:.2f} allocated, {reserved / GIB:.2f} reserved", flush=True
    )
    require(allocated <= planned <= 1.15 * allocated, f"{label}: the plan is {planned / allocated:.2f} times the peak")
    if reserved > planned:
        again = [*command, "training.check_memory=false", f"job.dump_folder={tempfile.mkdtemp(dir=folder)}/run"]
        first_steps(folder, again, ranks, steps=8, **(device | {"mib": int(planned) >> 20}))
    return processes[0]


def the_mock_has_the_contracts_of_the_real_ops(folder):
    Process(folder, [BIN / "contracts_test"]).finish()


def the_self_check_rejects_kernels_that_do_nothing(folder):
    output = Process(folder, training(folder, "pretrain", *TINY), traces=False).finish(status=1).output()
    require("cuda:0 failed the self-check" in output, output)


def doctor_compiles_and_launches_everything(folder):
    for capability in ATTENTION:
        cache = {"PYTORCH_KERNEL_CACHE_PATH": tempfile.mkdtemp(dir=folder)}
        report = Process(folder, [program(folder, "doctor"), "--gpu"], cache, capability=capability).finish().output()
        require(len(re.findall(r"ok +\w+, fused", report)) == (10 if capability == 75 else 14), report)
        require("random Llama 1B" in report and "tokens/s" in report, report)


def steps_do_less_than_transformers(folder):
    for name, kind, recomputes in ("1B", "lora", False), ("8B", "lora", True), ("1B", "full", False):
        ours, theirs = compared_steps(folder, name, kind, recomputes)
        step, baseline = ours.training_step(), theirs.training_step()
        require_at_most(f"{name} {kind}: launches", step.launches / baseline.launches, 0.6)
        require_at_most(f"{name} {kind}: bytes", step.other_bytes() / baseline.other_bytes(), 0.4)
        require_at_most(f"{name} {kind}: memory", ours.peak("allocated") / theirs.peak("allocated"), 1)


def lora_is_lean_on_each_architecture(folder):
    for capability, kernel in ATTENTION.items():
        run = require_plan_holds(folder, f"1B on {capability}", finetuning(folder, "1B"), capability=capability)
        step = run.counts().training_step()
        require(step.attention_calls() == {kernel: layers_of("1B")}, f"{capability}: {step.attention_calls()}")
        require(all(element_bytes == 2 for _, _, element_bytes in step.gemms), f"{capability}: a matmul without tensor cores")
        require_at_most("launches", step.launches, 2150)
        require_at_most("GB outside matmuls", step.other_bytes() / 1e9, 10)
        require_at_most("synchronizations", step.synchronizations, 1)


def qlora_and_dropout_are_cheap(folder):
    plain = first_steps(folder, finetuning(folder, "1B"))[0].counts().training_step()
    for option in "model.quantize=q4_0", "adapter.dropout=0.05":
        step = require_plan_holds(folder, option, finetuning(folder, "1B", option)).counts().training_step()
        require_at_most("modelled cost", step.modelled_cost() / plain.modelled_cost(), 1.3)
        require_at_most("synchronizations", step.synchronizations, 1)


@pytest.mark.parametrize("kind", ["none", "lora"])
def test_adamw8bit_adds_few_launches(folder, kind):
    plain, compact = steps_by_optimizer(folder, kind)
    require_at_most(f"{compact.launches} launches over {plain.launches}", compact.launches / plain.launches, 1.5)
    require_at_most(f"{compact.all_bytes() / 1e9:.1f} GB over AdamW's step", compact.all_bytes() / plain.all_bytes(), 1)


def shared_prefixes_save_matmuls(folder):
    for capability, kernel in ATTENTION.items():
        command = ["135M", "training.local_batch_size=2"]
        runs = [
            finetuning(folder, *command, f"training.share_prefixes={shares}", records="system") for shares in ("true", "false")
        ]
        shared, plain = (first_steps(folder, run, capability=capability)[0].counts().training_step() for run in runs)
        require(shared.attention_calls() == {kernel: layers_of("135M")}, f"{capability}: {shared.attention_calls()}")
        require_at_most("FLOPs", sum(gemm[0] for gemm in shared.gemms) / sum(gemm[0] for gemm in plain.gemms), 0.5)
        require_at_most("synchronizations", shared.synchronizations, 1)


def microbatches_grow_with_the_memory(folder):
    for mib, microbatches in (24000, 1), (10000, 2), (5000, 8):
        (run,) = first_steps(folder, finetuning(folder, "1B", "training.global_batch_size=8"), mib=mib)
        calls = run.counts().training_step().attention_calls()
        require(calls == {ATTENTION[89]: microbatches * layers_of("1B")}, f"{mib} MiB: {calls}\n{run.output()}")
        require_at_most("peak over plan", run.counts().peak("allocated") / run.planned_bytes(), 1)


def planned_runs(folder):
    """Returns label: (command, synchronizations per step, ranks and device)."""
    full, accumulate = "adapter.kind=none", ["training.local_batch_size=1", "training.global_batch_size=2"]
    teacher = f"distill.teacher={model('8B')}"
    compact = ["training.dtype=bfloat16", "optimizer.name=AdamW8bit"]
    pretrain = ["model.flavor=134M", f"tokenizer.path={model('135M')}", "training.global_batch_size=16"]
    expert_reads = layers_of("experts") + 1  # each layer's group sizes, and the routers' statistics after backward
    runs = {
        "8B": (finetuning(folder, "8B", RECOMPUTE), 1, {}),
        "8B, 8,192 tokens": (finetuning(folder, "8B", RECOMPUTE, "training.seq_len=8192"), 1, {"capability": 90}),
        "8B, sharded": (finetuning(folder, "8B", RECOMPUTE, FSDP, "training.seq_len=2048"), 1, {"ranks": 2}),
        "full": (finetuning(folder, "1B", full), 1, {}),
        "full, accumulated": (finetuning(folder, "1B", full, *accumulate), 1, {"capability": 90}),
        "full, recomputed": (finetuning(folder, "1B", full, RECOMPUTE, "training.local_batch_size=8"), 1, {"capability": 75}),
        "full, 6 bytes": (finetuning(folder, "1B", full, *compact), 2, {}),
        "full, 6 bytes on 75": (finetuning(folder, "1B", full, *compact, *accumulate), 2, {"capability": 75}),
        "8B, 6 bytes, sharded": (finetuning(folder, "8B", full, *compact, RECOMPUTE, FSDP), 2, {"ranks": 2, "mib": 40000}),
        "DoRA": (finetuning(folder, "1B", "adapter.kind=dora"), 1, {}),
        "fp32": (finetuning(folder, "1B", "training.mixed_precision_param=float32"), 1, {}),
        "Gemma": (finetuning(folder, "gemma"), 1, {}),
        "Gemma on 75": (finetuning(folder, "gemma"), 1, {"capability": 75}),
        "experts": (finetuning(folder, "experts", "training.local_batch_size=4"), 1 + expert_reads, {}),
        "convolutions": (finetuning(folder, "conv", "training.local_batch_size=4"), 1, {}),
        "delta rule": (finetuning(folder, "delta", "training.local_batch_size=4"), 1, {}),
        "dpo": (finetuning(folder, "1B", "dpo.loss=orpo", recipe="dpo", records="pairs"), 2, {}),
        "distill": (finetuning(folder, "1B", teacher, recipe="distill"), 2, {}),
        "pretrain": (training(folder, "pretrain", *pretrain), 1, {}),
        "Muon": (training(folder, "pretrain", *pretrain, "optimizer.name=Muon"), 1, {}),
        "DDP": (training(folder, "pretrain", *pretrain), 1, {"ranks": 2}),
        "FSDP": (training(folder, "pretrain", *pretrain, FSDP), 1, {"ranks": 2, "capability": 90}),
    }
    for kind in "tensor", "pipeline", "context":
        runs[kind] = training(folder, "pretrain", *pretrain, f"parallelism.{kind}_parallel_degree=2"), 1, {"ranks": 2}
    return runs


def runs_fit_their_plans(folder):
    """RUNS=LABEL;LABEL in the environment selects some."""
    for label, (command, synchronizations, device) in planned_runs(folder).items():
        if label not in os.environ.get("RUNS", label).split(";"):
            continue
        run = require_plan_holds(folder, label, command, **device)
        require("Warning:" not in run.output(), run.output())  # of libtorch
        global_sums = 2 if "ranks" in device else 0
        require_at_most("synchronizations", run.counts().training_step().synchronizations, synchronizations + global_sums)


@pytest.mark.parametrize("dimension", ["data_parallel_replicate", "data_parallel_shard", "tensor_parallel", "pipeline_parallel"])
def test_a_dense_step_uses_gloo_only_to_agree_on_its_graph(folder, dimension):
    """Once on the parameters that have gradients, and under FSDP on a forward pass, a backward pass, and their end."""
    command = training(folder, "pretrain", *TINY, f"parallelism.{dimension}_degree=2", "metrics.log_freq=10")
    counts = first_steps(folder, command, ranks=2, steps=10)[0].counts()
    exchanges = 4 if dimension == "data_parallel_shard" else 1
    assert sorted(counts.third_step().of("gloo")) == exchanges * [["recv"]] + exchanges * [["send"]]


@pytest.mark.parametrize("kind", ["lora", "none"])
def test_launches_do_not_grow_with_the_experts(folder, kind):
    launches = []
    for name in "16 experts", "experts":
        run = require_plan_holds(folder, name, finetuning(folder, name, f"adapter.kind={kind}"), capability=90)
        step = run.counts().training_step()
        launches.append(step.launches - sum(count for op, count, _ in step.ops if op in OPTIMIZER_STEP))
    require_at_most("launches with four times the experts", launches[1], launches[0])


def uneven_data_fits_the_plan(folder):
    """The plan cannot know how much of such batches is shared or unlabeled, so it is only an upper bound."""
    rollouts = ["grpo.rewards=regex", "grpo.regex=[a-z]", "grpo.beta=0.1", "grpo.max_new_tokens=4", "grpo.temperature=0.7"]
    cases = [("finetune", kind, ["training.local_batch_size=4"]) for kind in ("lines", "chats", "system")]
    cases.append(("grpo", "prompts", [*rollouts, "training.global_batch_size=2", "training.share_prefixes=false"]))
    cases.append(("grpo", "prompts", rollouts))
    for capability in 75, 89:
        for recipe, records, overrides in cases:
            commands = [finetuning(folder, "1B", *overrides, recipe=recipe, records=records) for _ in range(2)]
            with Process(folder, commands[0], capability=capability) as planning:
                planning.wait_for("GiB at most")
            first_steps(folder, commands[1], steps=8, mib=(int(planning.planned_bytes()) >> 20) + 100, capability=capability)


def fsdp_coalesces_collectives(folder):
    ranks = first_steps(folder, training(folder, "pretrain", *TINY, "model.flavor=debugmodel", FSDP), ranks=4)
    collectives, units = ranks[0].counts().training_step().collectives, 6 + 2
    require_at_most("all-gathers", collectives["AllGather"], 2 * units)
    require_at_most("reduce-scatters", collectives["ReduceScatter"], units + 1)
    require({gpu for _, gpu in ranks[3].counts().of("reserved")} == {"3"}, "rank 3 allocated on another GPU")


def the_hanging_rank_is_named(folder):
    command = training(folder, "pretrain", *TINY, FSDP, "comm.train_timeout_seconds=5")
    with start_ranks(folder, command, 3, hang_at=30) as ranks:
        for waiting in ranks[0], ranks[2]:
            status = waiting.process.wait(timeout=50)  # NCCL's watchdog would take 65 s
            require(status > 0 and "rank 1 hangs" in waiting.output(), f"{status}:\n{waiting.output()}")


def recipes_finish_and_resume(folder):
    """With validation, evaluation and results. Each resumes on another architecture."""
    recipes = {
        "finetune": ("chats", ["adapter.kind=dora", "eval.max_new_tokens=4"]),
        "dpo": ("pairs", []),
        "distill": ("chats", [f"distill.teacher={model('135M')}", "eval.max_new_tokens=4"]),
        "grpo": ("prompts", ["grpo.rewards=regex", "grpo.regex=[a-z]", "grpo.beta=0.1", "grpo.max_new_tokens=4"]),
    }
    whole = ["validation.enable=true", "validation.share=0.02", "checkpoint.enable=true"]
    commands = {"pretrain": training(folder, "pretrain", *TINY, *whole)}
    for recipe, (records, own) in recipes.items():
        commands[recipe] = finetuning(folder, "135M", *whole, *own, recipe=recipe, records=records)
    for recipe, command in commands.items():
        for steps, capability in (2, 89), (3, 90):
            run = Process(
                folder, [*command, f"job.dump_folder={folder}/{recipe}", f"training.steps={steps}"], capability=capability
            )
            trained = re.findall(r"INFO +step: +(\d+) +loss", run.finish().output())
        require(trained == ["3"], run.output())
    step = generation(folder, f"{folder}/finetune").finish().counts().forward_passes(layers_of("135M"))[-1]
    require_at_most("synchronizations per token with DoRA", step.synchronizations, 2)


def replicas_train_together(folder):
    for recipe in "pretrain_fault_tolerant", "pretrain_diloco", "pretrain_torchft":
        lighthouse, port = start_lighthouse(f"{folder}/lighthouse.log", "--min_replicas=2", "--bind=127.0.0.1:0")
        job = [f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "fault_tolerance.group_size=2", "training.steps=3"]
        command = training(folder, recipe, *TINY, *job)
        with contextlib.ExitStack() as stack:
            stack.callback(lighthouse.kill)
            replicas = [stack.enter_context(Process(folder, [*command, f"fault_tolerance.replica_id={i}"])) for i in range(2)]
            for replica in replicas:
                require(replica.finish().counts().training_step().attention_calls().keys() == {ATTENTION[89]}, replica.output())


def test_a_replica_keeps_its_nccl_groups(folder):
    lighthouse, port = start_lighthouse(f"{folder}/lighthouse.log", "--min_replicas=2", "--bind=127.0.0.1:0")
    job = [f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "training.steps=1000000"]
    command = training(folder, "pretrain_fault_tolerant", *TINY, FSDP, *job)
    with start_ranks(folder, [*command, "fault_tolerance.replica_id=0"], 2) as survivor:
        for _ in range(2):  # the other replica is killed, and heals
            with start_ranks(folder, [*command, "fault_tolerance.replica_id=1"], 2) as other:
                other[0].wait_for(r"(?s)(step: +\d+ .*){3}")
    lighthouse.kill()
    assert "got the state" in other[0].output()
    for rank in survivor:
        steps = rank.counts().between("op", UPDATE)
        assert len(rank.counts().of("communicator")) == 1
        assert all(step.collectives["AllGather"] > 0 and step.collectives["ReduceScatter"] > 0 for step in steps)
        assert steps[0].attention_calls() == {ATTENTION[89]: 2}  # two layers, and one of the four microbatches


def a_token_reads_the_weights_once(folder):
    for name, capability in ("8B", 89), ("8B", 90), ("1B", 75):
        passes = generation(folder, model(name), capability=capability).finish().counts().forward_passes(layers_of(name))
        require_at_most("passes for a prompt of 1,000 tokens and 4 new ones", len(passes), 5)  # the self-check may add one
        one, many = decode_steps(folder, name, capability=capability)
        for step in passes[-1], one, many:
            require(step.attention_calls() == {ATTENTION[capability]: layers_of(name)}, f"{capability}: {step.attention_calls()}")
            require_at_most("synchronizations", step.synchronizations, 2)
        require_at_most("bytes over weights", max(passes[-1].all_bytes(), one.all_bytes()) / weight_bytes(name), 1.15)
        require(max(many.gemms)[0] == 32 * max(one.gemms)[0], "the step does not decode 32 requests")
        require_at_most("change in launches", abs(many.launches / one.launches - 1), 0.1)


@pytest.mark.parametrize(("name", "requests", "capability"), [("8B", 32, 89), ("1B", 32, 75), ("1B", 1, 90)])
def test_a_token_reads_a_long_cache_once(folder, name, requests, capability):
    step, least = long_decode_step(folder, name, requests, capability=capability)
    require_at_most(f"{step.all_bytes() / 1e9:.1f} GB over weights and cache", step.all_bytes() / least, 1.2)
    assert step.attention_calls() == {"decode_merge": layers_of(name)}
    assert step.synchronizations <= 2


def other_inference_uses_tensor_cores(folder):
    path, chats = model("135M"), data(folder, "chats")
    commands = [
        ["eval", f"eval.models={path}", f"dataset.path={chats}", "eval.max_examples=8", f"eval.output={folder}/scores"],
        [
            "predict",
            f"predict.model={path}",
            f"dataset.path={chats}",
            f"predict.output={folder}/out.jsonl",
            "predict.max_new_tokens=2",
        ],
        ["chat", f"chat.model={path}", "chat.max_new_tokens=4"],
        *(["generate", f"generate.model={model(name)}", "generate.max_new_tokens=4"] for name in ("experts", "conv", "delta")),
    ]
    for name, *arguments in commands:
        head = Process(folder, [program(folder, name), *arguments], text="Hello\n").finish().counts().gemms[-1]
        require(head[2] == 2, f"{name} computes logits in fp32")


def errors_say_what_to_change(folder):
    output = generation(folder, model("8B"), mib=8000).finish(status=1).output()
    require("quantized model" in output and "generate.device=cpu" in output and "local_batch_size" not in output, output)
    command = training(folder, "pretrain", *TINY, "training.steps=1", "job.device=auto")
    output = Process(folder, command, driver=12040).finish().output()
    require("supports CUDA 12.4, but this libtorch needs CUDA 13" in output and "Using the CPU" in output, output)
