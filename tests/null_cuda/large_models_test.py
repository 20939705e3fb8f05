"""The shipped configs for a 70B Llama on eight GPUs: their plans against the allocator's peak."""

import pytest
from null_runtime import GIB
from program import ROOT
from workloads import finetuning, first_steps, model

pytestmark = [pytest.mark.named("null_cuda.large_models"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

# Without values, all rewards are equal. The KL penalty keeps the rollouts in the step, and without sharing they fill it.
ROLLOUTS = "grpo.rewards=number grpo.beta=0.1 grpo.group_size=2 grpo.max_new_tokens=2 training.share_prefixes=false".split()


@pytest.mark.parametrize(
    ("config", "name", "records", "overrides"),
    [
        ("dpo/llama3.1_70b_lora", "70B", "long pairs", []),
        ("dpo/llama3.1_70b_full", "70B, 4 layers", "long pairs", ["training.global_batch_size=8"]),  # one host holds all shards
        ("grpo/llama3.1_70b_lora", "70B", "long prompts", [*ROLLOUTS, "training.global_batch_size=1"]),
        ("distill/llama3.1_8b_lora", "8B", "text", []),
    ],
)
def test_the_plan_is_near_the_peak(folder, config, name, records, overrides):
    recipe = config.partition("/")[0]
    teacher = [f"distill.teacher={model('70B')}"] if recipe == "distill" else []
    settings = ["--config", ROOT / f"configs/{config}.toml", "training.seq_len=2048", "training.steps=4", *teacher, *overrides]
    ranks = first_steps(
        folder, finetuning(folder, name, *settings, recipe=recipe, records=records), 8, capability=90, mib=80 << 10
    )
    planned, peak = ranks[0].planned_bytes(), max(rank.counts().peak("allocated") for rank in ranks)
    print(f"  {config}: {planned / GIB:.2f} GiB planned, {peak / GIB:.2f} allocated")
    assert peak <= planned <= 1.2 * peak
