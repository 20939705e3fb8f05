"""Ten steps of rhea grpo against TRL's GRPOTrainer, which gets the same completions and computes its own rewards."""

import re

import numpy as np
import torch
import transformers
from datasets import Dataset
from peft import LoraConfig, PeftModel, get_peft_model
from trl import GRPOConfig, GRPOTrainer

from grpo_setup import END_TOKENS, completions, curve, grpo, prepare, prompts
from program import require
from tiny_base import exported

STEPS, RATE = 10, 0.05


class Replay(GRPOTrainer):
    run = None

    def _generate_single_turn(self, prompt_ids, *_, **__):
        return [rollout["tokens"] for rollout in completions(self.run, self.state.global_step + 1)], None, None


def train_trl(root, model, **options):
    tokenizer = transformers.AutoTokenizer.from_pretrained(root / "base", pad_token="<|endoftext|>")

    def has_letter(completion_ids, **_):
        texts = [tokenizer.decode([token for token in ids if token not in END_TOKENS]) for ids in completion_ids]
        return [float(bool(re.search("[a-z]", text))) for text in texts]

    arguments = GRPOConfig(
        output_dir=root / "trl",
        use_cpu=True,
        bf16=False,
        max_steps=STEPS,
        per_device_train_batch_size=16,
        num_generations=4,
        max_completion_length=8,
        shuffle_dataset=False,
        learning_rate=RATE,
        optim="sgd",
        lr_scheduler_type="constant",
        logging_steps=1,
        save_strategy="no",
        report_to=[],
        disable_tqdm=True,
        gradient_checkpointing=False,
        **options,
    )
    data = Dataset.from_list([{"prompt": [{"role": "user", "content": record["prompt"]}]} for record in prompts()])
    trainer = Replay(model, has_letter, arguments, data, processing_class=tokenizer)
    trainer.run = root / "run"
    trainer.remove_callback(transformers.PrinterCallback)
    trainer.train()
    return trainer.state.log_history[:STEPS]


def compare(root, model, overrides, **options):
    grpo(
        root,
        f"training.steps={STEPS}",
        "dataset.shuffle=false",
        "optimizer.name=SGD",
        f"optimizer.lr={RATE}",
        "lr_scheduler.min_lr_factor=1",
        *overrides,
    )
    history = train_trl(root, model, **options)
    names = {
        "loss": "loss",
        "grad_norm": "grad_norm",
        "train_reward": "reward",
        "train_no_signal": "frac_reward_zero_std",
        "train_length": "completions/mean_length",
    } | ({"train_kl": "kl"} if "beta" in options else {})
    for ours, theirs in names.items():
        found, wanted = curve(root / "run", ours), [line[theirs] for line in history]
        require(np.allclose(found, wanted, rtol=1e-4, atol=1e-6), f"{ours}: {found}, but TRL has {wanted}")
    require(
        max(curve(root / "run", "train_no_signal")) > 0 and min(curve(root / "run", "grad_norm")) > 0, "a case is not covered"
    )
    theirs = (model.merge_and_unload() if isinstance(model, PeftModel) else model).state_dict()
    for name, weight in exported(root, root / "run").items():
        require(np.allclose(weight, theirs[name].numpy(), atol=1e-5), f"{name} differs after {STEPS} steps")


def load_base(root):
    return transformers.AutoModelForCausalLM.from_pretrained(root / "base")


def all_weights_with_the_defaults(folder):
    root = prepare(folder)
    compare(root, load_base(root), ["adapter.kind=none"])


def an_existing_adapter_is_the_reference(folder):
    root = prepare(folder)
    torch.manual_seed(0)
    get_peft_model(load_base(root), LoraConfig(target_modules="all-linear", init_lora_weights=False)).save_pretrained(
        root / "start"
    )
    model = PeftModel.from_pretrained(load_base(root), root / "start", is_trainable=True)
    compare(root, model, [f"model.path={root}/start", "grpo.beta=0.5", "grpo.temperature=0.8"], beta=0.5, temperature=0.8)


def the_average_per_completion(folder):
    root = prepare(folder)
    compare(root, load_base(root), ["adapter.kind=none", "grpo.loss=grpo", "grpo.beta=0.1"], loss_type="grpo", beta=0.1)


def the_average_by_a_constant(folder):
    root = prepare(folder)
    compare(
        root,
        load_base(root),
        ["adapter.kind=none", "grpo.loss=dr_grpo", "grpo.scale_rewards=false", "grpo.beta=0.1"],
        loss_type="dr_grpo",
        scale_rewards="none",
        beta=0.1,
    )
