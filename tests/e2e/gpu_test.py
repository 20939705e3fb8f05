"""Runs the programs on a mock CUDA device (tests/mock_cuda), which computes with ATen's CPU ops, and compares them with the tuned
CPU kernels. Counts host synchronizations. Nothing here shows that a real GPU works.
"""

import dataclasses
import functools
import itertools
import json
import math
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest.mock

import dpo_distill_test
import grpo_setup
import pytest
import tiny_base
from program import BIN, LONG, forked, losses, require, reserve_port, rhea, tiny

pytestmark = [pytest.mark.scalable, pytest.mark.usefixtures("mock_cuda")]

MOCK = BIN.parent / "lib/libmock_cuda.so"
RUN_NUMBERS = itertools.count()
# Relative. fp32 differs in the order of its sums; the others are rounded at other places, by 2^-9 or 2^-12 each time.
TOLERANCE = {"float32": 2e-5, "bfloat16": 2e-2, "float16": 3e-3}
FSDP = "parallelism.data_parallel_shard_degree=-1"


@dataclasses.dataclass
class Rank:
    status: int
    output: str
    events: list
    run: pathlib.Path

    def synchronizations(self):
        """Returns those between consecutive updates."""
        steps = "\n".join(self.events).split("adamw")[1:-1]
        return [re.findall(r"sync (.*)", step) for step in steps if step.strip()]


@functools.cache
def installed(program, has_nccl):
    """Programs look for modules in their own folder."""
    target = pathlib.Path(tempfile.mkdtemp(dir=os.environ["RHEA_TEST_SESSION"]), "bin")
    target.mkdir()
    if has_nccl:
        (target / "librhea_nccl.so").symlink_to(MOCK)
    return shutil.copy(BIN / f"rhea-{program}", target)


def launch(folder, program, *arguments, ranks=1, has_nccl=True, check=True, env=lambda rank: {}, **mock):
    """Returns how each rank ended. Keywords such as capability=75 configure the mock."""
    run = pathlib.Path(folder, f"run{next(RUN_NUMBERS)}")
    command = [installed(program, has_nccl), *arguments]
    if program not in ("doctor", "generate"):
        command.append(f"job.dump_folder={run}")
    port = reserve_port()
    processes = []
    for rank in range(ranks):
        variables = {
            "OMP_NUM_THREADS": 1,
            "RANK": rank,
            "LOCAL_RANK": rank,
            "WORLD_SIZE": ranks,
            "MASTER_ADDR": "127.0.0.1",
            "MASTER_PORT": port,
            "MOCK_CUDA_GPUS": ranks,
            "TMPDIR": folder,  # where a process claims its GPU
            "MOCK_CUDA_LOG": f"{run}.{rank}.events",
            **{f"MOCK_CUDA_{name.upper()}": value for name, value in mock.items()},
            **env(rank),
        }
        pathlib.Path(variables["MOCK_CUDA_LOG"]).touch()
        with open(f"{run}.{rank}.log", "w") as log:
            start = forked(*command, env={name: str(value) for name, value in variables.items()}, preload=MOCK)
            processes.append(subprocess.Popen(**start, stdin=subprocess.DEVNULL, stdout=log, stderr=log))
    try:
        statuses = [process.wait(timeout=600) for process in processes]
    finally:
        for process in processes:
            process.kill()
    ended = [
        Rank(
            status,
            pathlib.Path(f"{run}.{rank}.log").read_text(),
            pathlib.Path(f"{run}.{rank}.events").read_text().splitlines(),
            run,
        )
        for rank, status in enumerate(statuses)
    ]
    require(not check or not any(statuses), f"{command} ended with {statuses}:\n" + "\n".join(rank.output for rank in ended))
    return ended


def pretraining(folder, *overrides):
    return ["pretrain", *tiny(folder, training__steps=5, training__global_batch_size=6, checkpoint__interval=100), *overrides]


def finetuning(folder, *overrides):
    return ["finetune", *tiny_base.settings(folder, "checkpoint.interval=100", "validation.enable=false", *overrides)]


def require_close(found, expected, tolerance):
    found, expected = losses(found.run), losses(expected.run)
    require(found.keys() == expected.keys() and len(found) > 3, f"steps {list(found)} instead of {list(expected)}")
    worst = max(abs(a / b - 1) for step in found for a, b in zip(found[step][:2], expected[step][:2], strict=True))
    require(worst <= tolerance, f"loss or gradient norm differs by {worst:.1e}:\n{found}\n{expected}")


def require_few_synchronizations(rank):
    steps = rank.synchronizations()
    count = 3 if "nccl" in rank.events else 1  # the host also waits for the global counts and losses
    require(len(steps) >= 3 and all(len(step) == count for step in steps), f"expected {count} per step, got {steps}")


def compare_with_cpu(folder, arguments, precision="float32", **mock):
    arguments = [*arguments, f"training.mixed_precision_param={precision}"]
    (gpu,), (cpu,) = launch(folder, *arguments, "job.device=cuda", **mock), launch(folder, *arguments, "job.device=cpu")
    require_close(gpu, cpu, TOLERANCE[precision])
    require_few_synchronizations(gpu)
    require(not cpu.events, f"job.device=cpu touched the GPU: {cpu.events[:5]}")
    return gpu


def flash_calls_in_training(rank):
    return rank.events[rank.events.index("adamw") :].count("flash")


def pretraining_matches_the_cpu(folder):
    require(flash_calls_in_training(compare_with_cpu(folder, pretraining(folder))) == 0, "FlashAttention has no fp32")
    gpu = compare_with_cpu(folder, pretraining(folder, "activation_checkpoint.mode=full"), "bfloat16")
    require(flash_calls_in_training(gpu) > 0, "bf16 must use FlashAttention")
    compare_with_cpu(folder, pretraining(folder, "model.name=gpt2", "model.document_mask=false"), "float16")


def six_bytes_per_parameter_match_the_cpu(folder):
    compact = ["training.dtype=bfloat16", "optimizer.name=AdamW8bit", "model.tie_embeddings=true"]
    for precision, capability in ("bfloat16", 89), ("auto", 75):
        arguments = pretraining(folder, *compact, f"training.mixed_precision_param={precision}")
        (gpu,), (cpu,) = launch(folder, *arguments, capability=capability), launch(folder, *arguments, "job.device=cpu")
        require("adamw_8bit" in gpu.events and "self-check" not in gpu.output, "the fused AdamW did not run")
        require_close(gpu, cpu, TOLERANCE["bfloat16"])


def qlora_keeps_weights_quantized(folder):
    tiny_base.prepare(folder)
    rhea("export", f"{folder}/base", f"{folder}/base.gguf", "--type", "Q4_0")
    arguments = finetuning(folder, f"model.path={folder}/base.gguf", "adapter.dropout=0.2")
    gpu = compare_with_cpu(folder, arguments)
    loaded = next(int(event.split()[1]) for event in gpu.events if event.startswith("allocated"))  # at the memory check
    in_bf16 = 2 * tiny_base.DIM * (tiny_base.VOCAB + 14 * tiny_base.DIM)
    require(0 < loaded < 0.6 * in_bf16, f"{loaded} bytes of weights on the GPU; in bf16 they have {in_bf16}")


def frozen_weights_are_sharded(folder):
    tiny_base.prepare(folder)
    arguments = finetuning(
        folder, "model.quantize=q8_0", "adapter.kind=dora", "training.local_batch_size=1", "training.global_batch_size=2"
    )
    ranks, (alone,) = launch(folder, *arguments, FSDP, ranks=2), launch(folder, *arguments, "job.device=cpu")
    require_close(ranks[0], alone, TOLERANCE["float32"])
    require_few_synchronizations(ranks[0])


def other_objectives_match_the_cpu(folder):
    """Their metrics are read once more."""
    dpo_distill_test.set_up(folder)
    for recipe in "dpo", "distill":
        arguments = dpo_distill_test.arguments(recipe, folder, "unused", "checkpoint.interval=100", "validation.enable=false")
        (gpu,), (cpu,) = launch(folder, *arguments), launch(folder, *arguments, "job.device=cpu")
        require_close(gpu, cpu, 10 * TOLERANCE["float32"])  # their losses are small differences of large sums
        require(max(map(len, gpu.synchronizations())) <= 2, f"{recipe}: {gpu.synchronizations()}")
    arguments = ["grpo", *grpo_setup.settings(grpo_setup.prepare(folder))]
    (gpu,), (cpu,) = launch(folder, *arguments), launch(folder, *arguments, "job.device=cpu")
    for name in "train_reward", "grad_norm":
        found, expected = grpo_setup.curve(gpu.run, name), grpo_setup.curve(cpu.run, name)
        require(
            found and all(abs(a - b) < 1e-3 for a, b in zip(found, expected, strict=True)), f"{name}: {found}, not {expected}"
        )


def a_qat_reference_is_the_policy(folder):
    """Both must be quantized from the stored fp32 weights. DPO's first loss is then ln 2."""
    dpo_distill_test.set_up(folder)
    own = ["adapter.kind=none", "model.qat=q4_0", "training.mixed_precision_param=bfloat16", "validation.enable=false"]
    own += ["checkpoint.interval=100", "dpo.loss=sigmoid"]
    (gpu,) = launch(folder, *dpo_distill_test.arguments("dpo", folder, "unused", *own))
    require("computing on cuda:0 in bfloat16" in gpu.output, gpu.output)
    require(abs(losses(gpu.run)[1][0] - math.log(2)) < 1e-4, losses(gpu.run))


def memory_check_counts_frozen_weights_once(folder):
    with unittest.mock.patch.object(tiny_base, "VOCAB", 1 << 18):  # 0.03 GiB of weights
        tiny_base.prepare(folder)
    (gpu,) = launch(folder, *finetuning(folder, "training.local_batch_size=4096"), memory=1 << 28, check=False)
    require(gpu.status == 2 and "0.25 GiB are free (on cuda:0)" in gpu.output, gpu.output)


def old_gpus_use_fp16(folder):
    arguments = pretraining(folder, "training.mixed_precision_param=auto")
    (old,), (cpu,) = launch(folder, *arguments, capability=75), launch(folder, *pretraining(folder, "job.device=cpu"))
    require_close(old, cpu, TOLERANCE["float16"])
    require("efficient" in old.events[old.events.index("adamw") :] and "flash" not in old.events, "expected efficient attention")


def converted_weights_resume_on_the_cpu(folder):
    """The GPU holds the fp32 base in fp16, which must not change its fingerprint."""
    tiny_base.prepare(folder)
    (gpu,) = launch(folder, *finetuning(folder, "training.mixed_precision_param=auto"), capability=75)
    require(any(b"loss_scale" in path.read_bytes() for path in gpu.run.glob("checkpoint/*/*.json")), "expected fp16")
    rhea("resume", gpu.run, "training.mixed_precision_param=float32", "training.steps=5")
    require(5 in losses(gpu.run), "the run did not resume")


def shared_prefixes_and_merged_microbatches_change_nothing(folder):
    tiny_base.prepare(folder)
    arguments = finetuning(folder, "dataset.system_prompt=Be brief.", "training.global_batch_size=3", "optimizer.lr=3e-3")
    plain = ["training.share_prefixes=false", "training.local_batch_size=1"]
    (cpu,) = launch(folder, *arguments, *plain, "job.device=cpu")
    for precision, overrides, microbatches in ("float32", [], 1), ("bfloat16", [], 1), ("bfloat16", plain, 3):
        (gpu,) = launch(folder, *arguments, *overrides, f"training.mixed_precision_param={precision}")
        require_close(gpu, cpu, TOLERANCE[precision])
        require_few_synchronizations(gpu)
        layers = gpu.events[gpu.events.index("adamw") :].count("swiglu_backward")
        require(layers == 3 * 2 * microbatches, f"{layers} backward passes of 2 layers in 3 steps")


def weights_follow_their_examples_into_merged_microbatches(folder):
    chats = tiny_base.prepare(folder) / "chats.jsonl"
    chats.write_text("".join(json.dumps(chat | {"w": i * i}) + "\n" for i, chat in enumerate(tiny_base.read_lines(chats))))
    arguments = finetuning(folder, "dataset.weight_column=w", "training.global_batch_size=3", "optimizer.lr=3e-3")
    (cpu,) = launch(folder, *arguments, "job.device=cpu")
    (gpu,) = launch(folder, *arguments, "training.mixed_precision_param=float32")
    require_close(gpu, cpu, TOLERANCE["float32"])
    require_few_synchronizations(gpu)


def failed_fusions_fall_back(folder):
    tiny_base.prepare(folder)
    arguments = finetuning(folder, "model.quantize=q4_0", "adapter.dropout=0.2")
    for wrong, missing in ("swiglu_backward", "zero_dropped"), ("dequantize_pair", "swiglu_forward"):
        gpu = compare_with_cpu(folder, arguments, wrong=wrong, missing=missing)
        require("its result differs" in gpu.output and "NVRTC cannot compile it" in gpu.output, gpu.output)


def test_wrong_random_bits_are_noticed(folder):
    arguments = pretraining(folder, "training.dtype=bfloat16", "optimizer.name=AdamW8bit")
    (gpu,), (cpu,) = launch(folder, *arguments, wrong="adamw_8bit"), launch(folder, *arguments, "job.device=cpu")
    assert "fused AdamW failed the self-check in bfloat16: its result differs" in gpu.output
    require_close(gpu, cpu, TOLERANCE["bfloat16"])
    (stopped,) = launch(folder, *arguments, "job.device=cuda", wrong="aten::bitwise_xor", check=False)
    assert stopped.status == 1 and "the stochastic rounding differs from the CPU's" in stopped.output


def a_failed_self_check_stops_or_falls_back(folder):
    (stopped,) = launch(folder, *pretraining(folder, "job.device=cuda"), wrong="aten::embedding_dense_backward", check=False)
    require(stopped.status == 1 and "the gradient of embedding differs from the CPU's" in stopped.output, stopped.output)
    ranks = launch(
        folder,
        *pretraining(folder, "training.global_batch_size=4"),
        ranks=2,
        env=lambda rank: {"MOCK_CUDA_MISSING": "aten::mm"} if rank == 1 else {},
    )
    for rank in ranks:
        require("adamw" not in rank.events, "a rank trained on its GPU")
    require(re.search("rank 1: cuda:1 failed the self-check: .*no kernel image.*Using the CPU", ranks[0].output), ranks[0].output)


def fsdp_runs_on_native_collectives(folder):
    """Three ranks divide no matrix evenly."""
    (alone,) = launch(folder, *pretraining(folder, "job.device=cpu"))
    ranks = launch(folder, *pretraining(folder, FSDP), ranks=3)
    require_close(ranks[0], alone, TOLERANCE["float32"])
    require("NCCL carries GPU tensors" in ranks[0].output, ranks[0].output)
    for number, rank in enumerate(ranks):
        require_few_synchronizations(rank)
        contexts = [event for event in rank.events if event.startswith("context")]
        require(contexts == [f"context {number}"] and "nccl" in rank.events, f"rank {number} opened {contexts}")


def model_parallelism_runs_on_native_collectives(folder):
    arguments = pretraining(folder, "model.tie_embeddings=true")
    (alone,) = launch(folder, *arguments, "job.device=cpu")
    for kind in "tensor", "pipeline", "context":
        ranks = launch(folder, *arguments, f"parallelism.{kind}_parallel_degree=2", ranks=2)
        require_close(ranks[0], alone, TOLERANCE["float32"])
        for rank in ranks:
            require_few_synchronizations(rank)


@pytest.mark.parametrize(
    ("ranks", "layout", "model"),
    [
        (2, [], []),
        (2, ["data_parallel_shard_degree=2", "fsdp_reshard_after_forward=never"], []),
        (2, ["expert_parallel_degree=2"], ["model.name=qwen3_moe", "model.flavor=debugmodel_tiny"]),
        (3, ["pipeline_parallel_degree=3", "pipeline_parallel_schedule=Interleaved1F1B"], ["model.n_layers=4"]),
    ],
)
def test_other_layouts_survive_blocking_sends_and_late_results(folder, ranks, layout, model):
    arguments = pretraining(folder, "training.global_batch_size=8", *model)
    (alone,) = launch(folder, *arguments, "job.device=cpu")
    together = launch(folder, *arguments, *(f"parallelism.{setting}" for setting in layout), ranks=ranks)
    require_close(together[0], alone, TOLERANCE["float32"])


def without_nccl_gloo_carries_tensors(folder):
    """As under srun --gpus-per-task=1, where each rank sees only its own GPU."""
    arguments = pretraining(folder, FSDP, "training.global_batch_size=4")
    options = {"ranks": 2, "has_nccl": False, "gpus": 1, "env": lambda rank: {"SLURM_GPUS_PER_TASK": 1, "SLURM_LOCALID": rank}}
    ranks = launch(folder, *arguments, **options)
    require_close(ranks[0], launch(folder, *arguments, "job.device=cpu")[0], TOLERANCE["float32"])
    require("go through Gloo and host memory" in ranks[0].output and "adamw" in ranks[1].events, ranks[0].output)
    refused = launch(folder, *arguments, "comm.collectives=native", check=False, **options)
    require(all(rank.status == 2 for rank in refused) and "needs NCCL" in refused[0].output, refused[0].output)


def doctor_reports(folder):
    result = rhea("doctor", "--gpu", check=False, env={"CUDA_VISIBLE_DEVICES": ""})
    require(result.returncode == 1 and "finds no GPU" in result.stderr, result.stderr)
    report = launch(folder, "doctor", "--gpu", ranks=2)[0].output
    require("all checks passed" in report and re.search("ok +send and receive", report) and "FAILED" not in report, report)
    for line in "LoRA", "cached attention", "paged attention", "fused SwiGLU", "fused dropout", "fused dequantization":
        require(re.search(f"ok +bfloat16, {line}", report), report)
    for line in "fused AdamW8bit", "fused decode attention", "stochastic rounding", "gradient accumulation", "long shared":
        require(re.search(f"ok +bfloat16, {line}", report), report)
    require(re.search(r"[1-9]\d* tokens/s", report), report)
    if LONG:
        (broken,) = launch(folder, "doctor", "--gpu", wrong="zero_dropped", check=False)
        failed = set(re.findall(r"FAILED \w+, (\w+ \w+)", broken.output))
        require(broken.status == 1 and failed == {"fused dropout"}, broken.output)


def inference_matches_the_cpu(folder):
    tiny_base.prepare(folder)
    arguments = [
        "generate",
        f"generate.model={folder}/base",
        "generate.prompt=Is it fine?",
        "generate.temperature=0",
        "generate.max_new_tokens=8",
        "generate.dtype=float32",
    ]
    (gpu,), (cpu,) = launch(folder, *arguments), launch(folder, *arguments, "generate.device=cpu")
    texts = [rank.output[rank.output.index("Is it fine?") :].splitlines()[0] for rank in (gpu, cpu)]
    require(gpu.events and texts[0] == texts[1], f"{gpu.output}\n{cpu.output}")
