"""A model's whole life on four mock GPUs, none of which has room for it, gives the results of one process on the CPU."""

import json

import numpy as np
import pytest
import tiny_base
from devices import CPU, mock_device
from grpo_setup import END_TOKENS, prompts, write_records
from inputs import Inputs
from safetensors.numpy import load_file
from side import CaseError, Side
from tiny_base import read_lines

pytestmark = pytest.mark.usefixtures("mock_cuda")

LAYERS = 24
FSDP = ["--nproc=4", "parallelism.data_parallel_shard_degree=-1"]
SHARDED = [*FSDP, "parallelism.inference_weights=shard", "training.check_memory=false"]  # the plan counts CUDA's own memory
COMMON = """training.steps=2 training.seq_len=64 training.local_batch_size=1 training.global_batch_size=4 dataset.epochs=0
    lr_scheduler.warmup_steps=0 optimizer.name=SGD optimizer.lr=0.01 activation_checkpoint.mode=full validation.share=0.15
    validation.local_batch_size=1 eval.max_new_tokens=3 eval.general_questions=false result.answers=1 result.answer_tokens=4
    """.split()
LORA = ["adapter.rank=2", "adapter.train_tokens=none"]


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    inputs = Inputs(tmp_path_factory.mktemp("life") / "inputs")
    for seed, name in enumerate(["large", "large-teacher"]):
        tiny_base.make_base(inputs.folder / name, seed=seed, tied=False, dim=128, layers=LAYERS, group=4)
        (inputs.folder / name / "generation_config.json").write_text(json.dumps({"eos_token_id": END_TOKENS}))
    write_records(inputs.folder / "sums.jsonl", [{"prompt": f"{n}+1", "completion": f"{n + 1}" * (1 + n % 2)} for n in range(20)])
    write_records(inputs.folder / "ranked.jsonl", [{"prompt": f"{n}", "chosen": f"{n + 1}", "rejected": "No"} for n in range(20)])
    write_records(inputs.folder / "asked.jsonl", prompts(20))
    return inputs


@pytest.fixture(scope="module")
def gpus(inputs, tmp_path_factory):
    """Returns GPUs that hold so many copies of the weights."""
    mock, size = mock_device(tmp_path_factory.mktemp("mock")), (inputs.folder / "large/model.safetensors").stat().st_size
    return lambda copies: mock.with_variables(MOCK_CUDA_GPUS="4", MOCK_CUDA_MEMORY=str(int(copies * size)))


def responses(folder):
    return [[output["text"] for output in line["outputs"]] for line in read_lines(folder / "examples.jsonl")]


def train_both(inputs, device, recipe, starts, data, *settings, layout=SHARDED):
    """Each side starts from its own last result. Returns their runs."""
    runs, values = [], []
    for side, start in zip([Side(CPU, inputs), Side(device, inputs, layout)], starts, strict=True):
        values.append(side.train(recipe, f"model.path={start}", f"dataset.path={inputs.folder / data}", *COMMON, *settings))
        runs.append(side.folder / "run")
    assert values[0]["grad_norm of step 2"] > 0 and values[1] == pytest.approx(values[0], rel=1e-3, abs=1e-4)
    if recipe != "dpo":
        assert responses(runs[1] / "eval") == responses(runs[0] / "eval") != []
    return runs


@pytest.mark.long
def test_no_rank_gathers_the_model(inputs, gpus):
    """A rank's shards are a quarter of a copy, so with a gathered model it would need more than 1.2."""
    teacher = f"distill.teacher={inputs.folder}/large-teacher"
    rewards = ["grpo.rewards=regex", "grpo.regex=^.?[ -~]", "grpo.group_size=4", "grpo.max_new_tokens=3", "grpo.beta=0.1"]
    full, small = "adapter.kind=none", gpus(1.2)
    runs = train_both(
        inputs, small, "finetune", 2 * [inputs.folder / "large"], "sums.jsonl", full, "eval.keep_best=true", "eval.freq=1"
    )
    runs = train_both(inputs, small, "dpo", runs, "ranked.jsonl", full, "training.seq_len=128")
    runs = train_both(inputs, small, "distill", runs, "sums.jsonl", *LORA, teacher)
    train_both(inputs, small, "grpo", runs, "asked.jsonl", *rewards)
    split = [*SHARDED, "parallelism.tensor_parallel_degree=2"]
    runs = train_both(inputs, small, "grpo", runs, "asked.jsonl", *rewards, layout=split)

    data = [f"dataset.path={inputs.folder}/sums.jsonl", "eval.max_examples=3", "eval.max_new_tokens=3", "eval.dtype=float32"]
    alone, sharded = Side(CPU, inputs), Side(gpus(0.9), inputs)
    alone.rhea("eval", runs[0], *data, "eval.output=scores")
    sharded.rhea("eval", runs[1], "--nproc=4", *data, "eval.output=scores", "eval.weights=shard")
    assert responses(sharded.folder / "scores") == responses(alone.folder / "scores")
    for side, run in zip([alone, sharded], runs, strict=True):
        side.rhea("export", run, "merged/", "--type=F32")
    expected, found = (load_file(side.folder / "merged/model.safetensors") for side in (alone, sharded))
    assert all(np.allclose(found[name], expected[name], atol=1e-4) for name in expected)


def test_gathering_would_not_fit(inputs, gpus):
    with pytest.raises(CaseError, match="out of memory"):
        settings = [f"model.path={inputs.folder}/large", f"dataset.path={inputs.folder}/sums.jsonl", *COMMON, *LORA]
        Side(gpus(1.2), inputs).train("finetune", *settings, *SHARDED, "parallelism.inference_weights=replicate")


def test_the_host_accepts_an_adapter_that_was_probed_on_the_gpu(inputs, tmp_path):
    """Quantized weights round differently on the two devices."""
    side = Side(mock_device(tmp_path), inputs)
    side.rhea("export", inputs.base, "base.gguf", "--type=Q8_0")
    data = ["model.path=base.gguf", f"dataset.path={inputs.folder}/ranked.jsonl", *COMMON, "training.seq_len=128"]
    assert side.train("dpo", *data, *SHARDED[1:], "--nproc=2")
