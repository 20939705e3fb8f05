"""The bias that balances DeepSeek-V3's experts, against torchtitan's router and its update, inside the model of transformers."""

import subprocess
import types

import pytest
import torch
from families_test import make_inputs
from family_models import make_model
from program import BIN, ROOT, forked
from safetensors.torch import load_file, save_file

STEPS, RATE = 6, 0.05  # as in families_runner.cpp


def titan_layer(gate, config, padding):
    """Returns torchtitan's layer without its experts, which round to bf16, and makes `gate` route through it."""
    from torchtitan.models.common.activation import Sigmoid
    from torchtitan.models.common.moe.moe import HiMidLoLinear, MoE
    from torchtitan.models.deepseek_v3.moe import DeepSeekV3Router

    layer = MoE.__new__(MoE)
    torch.nn.Module.__init__(layer)
    layer.router = DeepSeekV3Router.Config(
        num_experts=config.n_routed_experts,
        gate=HiMidLoLinear.Config(in_features=config.hidden_size, out_features=config.n_routed_experts),
        score_func=Sigmoid.Config(),
        top_k=config.num_experts_per_tok,
        route_norm=True,
        route_scale=config.routed_scaling_factor,
        num_expert_groups=config.n_group,
        num_limited_groups=config.topk_group,
    ).build()
    layer.router.gate.weight.data = gate.weight.data
    layer.expert_bias_E, layer.load_balance_coeff, layer.freeze_expert_bias = gate.e_score_correction_bias.clone(), RATE, False
    gate.forward = lambda x: (None, *layer.router(x.flatten(0, -2), layer.expert_bias_E, padding_mask_T=padding.flatten())[:2])
    return layer


@pytest.mark.long  # importing torchtitan takes ten seconds
def test_the_bias_moves_as_in_torchtitan(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(ROOT / ".venv/torchtitan")
    from torchtitan.models.common.moe.moe import register_moe_load_balancing_hook

    model, inputs = make_model("deepseek_v3"), make_inputs()
    padding = torch.zeros_like(inputs["labels"], dtype=torch.bool)
    padding[1, 60:] = True
    inputs["labels"][padding] = -100
    model.save_pretrained(tmp_path)
    save_file(inputs, tmp_path / "inputs.safetensors")
    subprocess.run(**forked(BIN / "families_runner", tmp_path), check=True)

    layers = {i: titan_layer(model.model.layers[i].mlp.gate, model.config, padding) for i in (1, 2)}
    titan = torch.nn.ModuleDict(dict(layers=torch.nn.ModuleList(torch.nn.Sequential(layer) for layer in layers.values())))
    optimizer = torch.optim.SGD(titan.parameters(), lr=0)
    register_moe_load_balancing_hook(
        optimizer, [titan], types.SimpleNamespace(get_optional_mesh=lambda _: None, ep_enabled=False)
    )
    for _ in range(STEPS):
        with torch.no_grad():
            model(inputs["tokens"], use_cache=False)
        optimizer.step()
    before, after = (load_file(folder / "model.safetensors") for folder in (tmp_path, tmp_path / "balanced"))
    for number, layer in layers.items():
        name = f"model.layers.{number}.mlp.gate.e_score_correction_bias"
        assert (after[name] - before[name]).abs().max() > 3 * RATE
        torch.testing.assert_close(after[name], layer.expert_bias_E, rtol=0, atol=1e-6)
