"""Rewrites a folder of gpt-oss as the published ones are, with its experts in MXFP4."""

import json

import torch
from safetensors.torch import load_file, save_file

MAGNITUDES = torch.tensor([0, 0.5, 1, 1.5, 2, 3, 4, 6])
KEPT_MODULES = ["model.layers.*.self_attn", "model.layers.*.mlp.router", "model.embed_tokens", "lm_head"]


def blocks_and_scales(matrices):
    """Rounds [experts, in, out] to nearest."""
    values = matrices.mT.contiguous().unflatten(-1, (-1, 32))
    exponents = values.abs().amax(-1).log2().floor() - 2
    magnitudes = torch.bucketize(values.abs() / exponents.exp2()[..., None], (MAGNITUDES[1:] + MAGNITUDES[:-1]) / 2)
    codes = (magnitudes + 8 * (values < 0)).byte()
    return codes[..., ::2] | codes[..., 1::2] << 4, (exponents + 127).byte()


def publish_in_mxfp4(folder):
    tensors = {name: tensor.clone() for name, tensor in load_file(folder / "model.safetensors").items()}
    for name in [name for name, tensor in tensors.items() if tensor.dim() == 3]:
        tensors[f"{name}_blocks"], tensors[f"{name}_scales"] = blocks_and_scales(tensors.pop(name))
    save_file(tensors, folder / "model.safetensors", metadata={"format": "pt"})
    config = json.loads((folder / "config.json").read_text())
    scaling = config.pop("rope_parameters")
    config |= dict(rope_theta=scaling.pop("rope_theta"), rope_scaling=scaling, initial_context_length=4096)
    config |= dict(experts_per_token=config["num_experts_per_tok"])
    config["quantization_config"] = dict(quant_method="mxfp4", modules_to_not_convert=KEPT_MODULES)
    (folder / "config.json").write_text(json.dumps(config))
    return folder
