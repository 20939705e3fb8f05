"""The Flux of recipes/flow.cpp as diffusers' FluxTransformer2DModel, and its loss."""

import torch
from diffusers import FluxTransformer2DModel

GRID = 7


def build_flux(heads: int = 2, double_blocks: int = 1, single_blocks: int = 3) -> FluxTransformer2DModel:
    return FluxTransformer2DModel(
        in_channels=16,
        num_layers=double_blocks,
        num_single_layers=single_blocks,
        attention_head_dim=32,
        num_attention_heads=heads,
        joint_attention_dim=10,
        pooled_projection_dim=10,
        axes_dims_rope=(4, 14, 14),
    )


def flow_loss(
    flux: FluxTransformer2DModel, pixels: torch.Tensor, captions: torch.Tensor, noise: torch.Tensor, time: torch.Tensor
) -> torch.Tensor:
    """pixels [batch, 28, 28] uint8, captions [batch, 10], noise [batch, 49, 16], time [batch]."""
    clean = torch.nn.functional.unfold(pixels[:, None] / 127.5 - 1, 4, stride=4).transpose(1, 2)
    places = torch.cartesian_prod(torch.zeros(1), torch.arange(float(GRID)), torch.arange(float(GRID)))
    velocity = flux(
        hidden_states=torch.lerp(clean, noise, time[:, None, None]),
        encoder_hidden_states=captions[:, None],
        pooled_projections=captions,
        timestep=time,
        img_ids=places,
        txt_ids=torch.zeros(1, 3),
    ).sample
    return torch.nn.functional.mse_loss(velocity, noise - clean)
