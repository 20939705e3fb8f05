"""Compares the programs with PyTorch, from a file of records to losses, weights, scores and served tokens."""

import contextlib
import statistics

import pytest
import torch
import torch.nn.functional as F
from grpo_setup import curve, write_records
from program import losses, rhea
from server import CHAT, serve, user
from ticket_runs import read_json
from tiny_base import make_base, read_lines, settings
from torch_llama import TorchLlama

pytestmark = pytest.mark.core

# Their lengths differ, so that a mean of means is not the mean over tokens.
CHATS = [{"prompt": f"Is {7**i} fine?", "response": "Yes" + ", yes" * i} for i in range(8)]
HELD_OUT = [{"prompt": f"And {9**i}?", "response": "No" + "!" * 3 * i} for i in range(5)]
PAIRS = [{"prompt": chat["prompt"], "chosen": chat["response"], "rejected": "No."} for chat in CHATS]
# Each step has all examples, so their order does not matter.
STEP = """adapter.kind=none dataset.packing=none training.global_batch_size=8 training.steps=5 training.max_norm=0.5
    optimizer.lr=0.002 optimizer.beta1=0.8 optimizer.beta2=0.9 optimizer.eps=1e-4 optimizer.weight_decay=0.5
    optimizer.decay_parameters=matrices lr_scheduler.warmup_steps=2 lr_scheduler.decay_ratio=0.6 lr_scheduler.decay_type=linear
    lr_scheduler.min_lr_factor=0 eval.enable=false validation.enable=false""".split()
RATES = [0.002 * factor for factor in (1 / 2, 1, 1, 2 / 3, 1 / 3)]
TOLERANCE = 1e-4  # fp32 has 6e-8, and each AdamW step amplifies the rounding of small gradients


@pytest.fixture(scope="module", autouse=True)
def inputs(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("pytorch")):
        make_base("base", tied=False)
        make_base("teacher", tied=False, seed=1)
        write_records("chats.jsonl", CHATS)
        write_records("held_out.jsonl", HELD_OUT)
        write_records("pairs.jsonl", PAIRS)
        yield


def train(recipe, run, *overrides):
    rhea(recipe, *settings(".", *STEP, *overrides, f"job.dump_folder={run}"))


def example_losses(model, chats):
    return [model.token_losses(chat["prompt"], chat["response"]) for chat in chats]


def cross_entropy(model, chats=CHATS):
    return torch.cat(example_losses(model, chats)).mean()


def check_steps(run, loss_of):
    """Trains PyTorch's model beside the run's log, compares the results, and returns the model."""
    model = TorchLlama("base")
    weights = list(model.weights.values())
    groups = [{"params": [weight], "weight_decay": 0.5 if weight.ndim == 2 else 0} for weight in weights]
    optimizer = torch.optim.AdamW(groups, betas=(0.8, 0.9), eps=1e-4)
    for logged, rate in zip(losses(run).values(), RATES, strict=True):
        optimizer.zero_grad()
        loss = loss_of(model)
        loss.backward()
        norm = torch.nn.utils.clip_grad_norm_(weights, 0.5)
        assert logged == pytest.approx((loss.item(), norm.item(), rate), rel=TOLERANCE)
        for group in optimizer.param_groups:
            group["lr"] = rate
        optimizer.step()
    torch.testing.assert_close(TorchLlama(run / "model").weights, model.weights, rtol=0, atol=1e-5)
    return model


@pytest.mark.parametrize(
    "layout",
    [
        "training.local_batch_size=2 training.merge_microbatches=false",
        "dataset.packing=best_fit training.seq_len=256 training.global_batch_size=2",
        "--nproc=2",
        "--nproc=2 parallelism.data_parallel_shard_degree=2",
    ],
    ids=["accumulated", "packed", "ddp", "fsdp"],
)
def test_finetuning(tmp_path, layout):
    train("finetune", tmp_path, *layout.split(), "validation.enable=true", "validation.path=held_out.jsonl")
    model = check_steps(tmp_path, cross_entropy)
    assert curve(tmp_path, "validation_loss")[-1] == pytest.approx(cross_entropy(model, HELD_OUT).item(), rel=TOLERANCE)


def test_dpo(tmp_path):
    def margins(model):
        def logprobs(side):
            return torch.stack([-model.token_losses(pair["prompt"], pair[side]).sum() for pair in PAIRS])

        return logprobs("chosen") - logprobs("rejected")

    train("dpo", tmp_path, "dataset.path=pairs.jsonl", "training.seq_len=256", "dpo.loss=sigmoid", "dpo.beta=0.02")
    reference = margins(TorchLlama("base")).detach()
    check_steps(tmp_path, lambda model: -F.logsigmoid(0.02 * (margins(model) - reference)).mean())


def test_distillation(tmp_path):
    def logprobs(model):
        return torch.cat([model.response_logits(chat["prompt"], chat["response"])[0] for chat in CHATS]).log_softmax(-1)

    train("distill", tmp_path, "distill.teacher=teacher")
    teacher = logprobs(TorchLlama("teacher")).detach()
    check_steps(tmp_path, lambda model: F.kl_div(logprobs(model), teacher, log_target=True, reduction="batchmean"))


@pytest.fixture(scope="module")
def models():
    """The base, and a LoRA fine-tune of it, by their folders."""
    train("finetune", "lora", "adapter.kind=lora", "adapter.rank=4", "adapter.alpha=12", "optimizer.lr=0.01")
    tuned = TorchLlama("base")
    tuned.merge_adapter("lora/adapter", scale=12 / 4)
    return {"base": TorchLlama("base"), "lora": tuned}


def test_an_export_has_the_merged_weights(models):
    rhea("export", "lora", "merged", "--type", "F32")
    torch.testing.assert_close(TorchLlama("merged").weights, models["lora"].weights, rtol=0, atol=1e-6)


def test_scores(models):
    rhea("eval", "lora", "dataset.path=held_out.jsonl", "eval.output=scores", "eval.max_new_tokens=4", "eval.batch_size=2")
    results = read_json("scores/results.json")
    examples = read_lines("scores/examples.jsonl")
    for number, model in enumerate(models.values()):
        expected = example_losses(model, HELD_OUT)
        outputs = [example["outputs"][number] for example in examples]
        assert [output["tokens"] for output in outputs] == [len(each) for each in expected]
        assert [-output["logprob"] for output in outputs] == pytest.approx([each.sum().item() for each in expected], TOLERANCE)
        assert [output["text"] for output in outputs] == [model.greedy(chat["prompt"], 4)[0] for chat in HELD_OUT]
        mean = statistics.fmean(torch.cat(expected).tolist())
        assert results["models"][number]["metrics"]["loss"]["value"] == pytest.approx(mean, rel=TOLERANCE)


def test_served_tokens(models):
    """The prompts share a prefix, which each model must take from its own KV cache."""
    with serve("lora", "base", "serve.with_base=false") as server:
        for prompt in ("Is this long beginning of a question fine?", "Is this long beginning of a question good?"):
            for name, model in models.items():
                request = {"model": name, "messages": user(prompt), "max_tokens": 6, "temperature": 0, "logprobs": True}
                response = server.call(CHAT, request)
                (choice,) = response["choices"]
                text, logprobs = model.greedy(prompt, 6)
                assert (choice["message"]["content"], choice["finish_reason"]) == (text, "length")
                assert [token["logprob"] for token in choice["logprobs"]["content"]] == pytest.approx(logprobs, abs=TOLERANCE)
                length = len(model.prompt_tokens(prompt))
                assert [response["usage"][f"{kind}_tokens"] for kind in ("prompt", "completion", "total")] == [
                    length,
                    6,
                    length + 6,
                ]
