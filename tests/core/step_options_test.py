"""Each option of a training step changes the log and the weights as its formula does in PyTorch and fp64."""

import contextlib
import math

import pytest
import torch
import torch.nn.functional as F
from grpo_setup import curve, write_records
from program import losses, rhea
from safetensors.torch import load_file
from tiny_base import make_base, settings
from torch_llama import TorchLlama

pytestmark = pytest.mark.core

CHATS = [{"prompt": f"Is {7**i} fine?", "response": "Yes" + ", yes" * i, "w": w} for i, w in enumerate([4, 2, 0.5, 0.25])]
LR = 0.01
STEPS = 3
SETTINGS = f"""adapter.kind=none dataset.packing=none dataset.shuffle=false training.global_batch_size=4 training.steps={STEPS}
    training.max_norm=0 optimizer.name=SGD optimizer.lr={LR} lr_scheduler.warmup_steps=0 lr_scheduler.decay_ratio=0
    eval.enable=false validation.enable=false""".split()
ADAM = "optimizer.beta1=0.8 optimizer.beta2=0.9 optimizer.eps=1e-3 optimizer.weight_decay=0.5"
MUON = f"{ADAM} optimizer.name=Muon optimizer.muon_momentum=0.7 optimizer.muon_ns_steps=3 optimizer.muon_lr_ratio=2"
LORA = "adapter.kind=lora adapter.rank=4 adapter.alpha=12"
TOLERANCE = 1e-4  # fp32 has 6e-8, and AdamW and Muon amplify the rounding of small gradients


@pytest.fixture(scope="module", autouse=True)
def inputs(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("step_options")):
        make_base("base", tied=False)
        write_records("chats.jsonl", CHATS)
        yield


def train(run, options, recipe="finetune"):
    rhea(recipe, *settings(".", *SETTINGS, *options.split(), f"job.dump_folder={run}"))
    return run


def trained_weights(run):
    (path,) = [*run.glob("model/*.safetensors"), *run.glob("adapter/*.safetensors")]
    return {name.removeprefix("base_model.model."): value.double().requires_grad_() for name, value in load_file(path).items()}


def token_losses(model, chats):
    return torch.cat([model.token_losses(chat["prompt"], chat["response"]) for chat in chats])


def sgd(_name, weight, lr=LR, **options):
    return torch.optim.SGD([weight], lr, **options).step


def adamw(_name, weight, lr=LR):
    return torch.optim.AdamW([weight], lr, betas=(0.8, 0.9), eps=1e-3, weight_decay=0.5).step


def muon(weight, adjustment):
    """torch.optim.Muon, without its rounding to bf16."""
    momentum = torch.zeros_like(weight)

    @torch.no_grad()
    def step():
        momentum.mul_(0.7).add_(weight.grad)
        u, s, v = torch.linalg.svd(weight.grad + 0.7 * momentum, full_matrices=False)
        s = F.normalize(s, dim=0)
        for _ in range(3):
            s = 3.4445 * s - 4.775 * s**3 + 2.0315 * s**5
        weight.sub_(2 * LR * (0.5 * weight + adjustment * (u * s) @ v))

    return step


def mean_loss(model, _step):
    loss = token_losses(model, CHATS).mean()
    loss.backward()
    return loss


def check_steps(run, rule=sgd, model=None, backward=mean_loss, clip=(math.inf, 2)):
    """`rule` returns the function that updates one weight. `backward` returns the loss that the log must have."""
    model = model or TorchLlama("base")
    weights = getattr(model, "adapter", model.weights)
    updates = [rule(name, weight) for name, weight in weights.items()]
    for step in range(1, STEPS + 1):
        loss = backward(model, step)
        norm = torch.nn.utils.clip_grad_norm_(weights.values(), *clip)
        assert losses(run)[step] == pytest.approx((loss.item(), norm.item(), LR), rel=TOLERANCE)
        for update, weight in zip(updates, weights.values(), strict=True):
            update()
            weight.grad = None
    torch.testing.assert_close(trained_weights(run), weights, rtol=0, atol=1e-5)


def test_sgd_with_momentum_and_decay(tmp_path):
    train(tmp_path, "optimizer.momentum=0.6 optimizer.weight_decay=0.5")
    check_steps(tmp_path, lambda name, weight: sgd(name, weight, momentum=0.6, weight_decay=0.5))


@pytest.mark.parametrize("layout", ["", "--nproc=2 parallelism.data_parallel_shard_degree=2"], ids=["plain", "fsdp"])
def test_muon_with_ratios_and_the_infinity_norm(tmp_path, layout):
    def rule(name, weight):
        if "_proj" in name:
            return muon(weight, 0.2 * math.sqrt(32))
        return adamw(name, weight, 3 * LR if "embed" in name else LR)

    train(tmp_path, f"{MUON} optimizer.embedding_lr_ratio=3 training.max_norm=0.1 training.norm_type=inf {layout}")
    check_steps(tmp_path, rule, clip=(0.1, math.inf))


@pytest.mark.parametrize("layout", ["training.local_batch_size=2", "--nproc=2"])
def test_example_weights_are_relative_to_the_mean_of_the_dataset(tmp_path, layout):
    def token_weights(model, chats):
        return torch.cat([torch.full_like(token_losses(model, [chat]), chat["w"]) for chat in chats])

    def backward(model, step):
        chats = CHATS[:2] if step % 2 else CHATS[2:]
        weights = token_weights(model, chats)
        loss = (token_losses(model, chats) * weights).mean()
        (loss / token_weights(model, CHATS).mean()).backward()
        return loss / weights.mean()

    check_steps(train(tmp_path, f"dataset.weight_column=w training.global_batch_size=2 {layout}"), backward=backward)


class AdaptedLlama(TorchLlama):
    """Has PEFT's formulas, and the adapter that a run with these options begins with."""

    def __init__(self, folder, options, scale):
        super().__init__("base")
        no_update = "training.steps=1 lr_scheduler.warmup_steps=1 lr_scheduler.warmup_from_zero=true"
        self.adapter = trained_weights(train(folder / "start", f"{options} {no_update}"))
        self.scale = scale
        torch.testing.assert_close(self.logits([20, 30]), TorchLlama("base").logits([20, 30]), rtol=0, atol=1e-5)

    def linear(self, name, x):
        weight = self.weights[f"{name}.weight"]
        if f"{name}.lora_A.weight" in self.adapter:
            weight = weight + self.scale * self.adapter[f"{name}.lora_B.weight"] @ self.adapter[f"{name}.lora_A.weight"]
        if (magnitude := self.adapter.get(f"{name}.lora_magnitude_vector")) is not None:
            weight = weight * (magnitude / weight.norm(dim=1).detach())[:, None]
        return F.linear(x, weight)


@pytest.mark.parametrize(
    ("option", "scale", "count"),
    [("adapter.kind=dora", 3, 42), ("adapter.rank_stabilized=true adapter.targets=k_proj,up_proj", 6, 8)],
    ids=["dora", "rslora"],
)
def test_adapters_with_loraplus(tmp_path, option, scale, count):
    options = f"{LORA} {option} optimizer.loraplus_lr_ratio=4"
    model = AdaptedLlama(tmp_path, options, scale)
    assert len(model.adapter) == count
    assert {"model.layers.1.self_attn.k_proj.lora_A.weight", "model.layers.0.mlp.up_proj.lora_A.weight"} < model.adapter.keys()
    run = train(tmp_path / "run", options)
    check_steps(run, lambda name, weight: sgd(name, weight, 4 * LR if "lora_B" in name else LR), model)
    rhea("export", run / "adapter", tmp_path / "merged", "--type", "F32")
    torch.testing.assert_close(TorchLlama(tmp_path / "merged").logits([20, 30]), model.logits([20, 30]), rtol=0, atol=TOLERANCE)


@pytest.mark.parametrize(("mode", "wide", "tall"), [("original", 1, 8**0.5), ("match_rms_adamw", 0.2 * 32**0.5, 0.2 * 32**0.5)])
def test_muon_adjusts_the_update_to_the_shape(tmp_path, mode, wide, tall):
    run = train(tmp_path / "run", f"{LORA} {MUON} optimizer.muon_adjust_lr={mode}")
    check_steps(run, lambda name, weight: muon(weight, tall if "lora_B" in name else wide), AdaptedLlama(tmp_path, LORA, 3))


def test_only_the_named_token_rows_are_trained(tmp_path):
    run = train(tmp_path / "run", f"{LORA} adapter.train_tokens=<|im_end|> training.steps=1")
    rhea("export", run / "adapter", tmp_path / "merged", "--type", "F32")
    model = TorchLlama("base")
    mean_loss(model, 1)
    row = model.tokenizer.token_to_id("<|im_end|>")
    for name in ("model.embed_tokens.weight", "lm_head.weight"):
        expected = model.weights[name].detach()
        expected[row] -= LR * model.weights[name].grad[row]
        torch.testing.assert_close(TorchLlama(tmp_path / "merged").weights[name], expected, rtol=0, atol=1e-6)


def test_reverse_distillation_at_a_temperature(tmp_path):
    teacher = TorchLlama(make_base("teacher", tied=False, seed=1))

    def logprobs(model):
        return torch.cat([model.response_logits(chat["prompt"], chat["response"])[0] / 2 for chat in CHATS]).log_softmax(-1)

    def backward(model, _step):
        loss = F.kl_div(logprobs(teacher).detach(), logprobs(model), log_target=True, reduction="batchmean")
        loss.backward()
        return loss

    train(tmp_path, "distill.teacher=teacher distill.loss=reverse_kl distill.temperature=2", recipe="distill")
    check_steps(tmp_path, backward=backward)


@pytest.mark.parametrize(
    ("options", "factors"),
    [
        ("warmup_steps=2 warmup_from_zero=true", [0, 0.5, 1, 1]),
        ("warmup_steps=8 warmup_from_zero=true", [0, 1 / 8, 2 / 8, 3 / 8]),
        ("decay_ratio=1 total_steps=8 min_lr_factor=0.2", [1, 0.9, 0.8, 0.7]),
        ("decay_ratio=-1 warmup_steps=1 decay_type=cosine", [1, 1, 0.75, 0.25]),
        ("decay_ratio=0.5 decay_type=sqrt", [1, 1, 1, 1 - 0.5**0.5]),
    ],
)
def test_schedules(tmp_path, options, factors):
    train(tmp_path, "training.steps=4 " + " ".join(f"lr_scheduler.{option}" for option in options.split()))
    assert curve(tmp_path, "lr") == pytest.approx([LR * factor for factor in factors])


def test_the_worst_rank_and_a_limited_validation(tmp_path):
    held_out = [chat | {"prompt": f"And {i}?"} for i, chat in enumerate(CHATS)]
    write_records("held_out.jsonl", held_out)
    validation = "validation.enable=true validation.path=held_out.jsonl validation.steps=1 validation.local_batch_size=1"
    train(tmp_path, f"--nproc=2 training.global_batch_size=2 {validation} validation.freq=2 validation.max_overhead=0")
    worst = max(token_losses(TorchLlama("base"), [chat]).mean().item() for chat in CHATS[:2])
    assert curve(tmp_path, "max_loss")[0] == pytest.approx(worst, rel=TOLERANCE)
    _, last = curve(tmp_path, "validation_loss")
    assert last == pytest.approx(token_losses(TorchLlama(tmp_path / "model"), held_out[:2]).mean().item(), rel=TOLERANCE)
