"""A step of recipes/flow.cpp has the loss and the gradients of diffusers' Flux."""

import numpy as np
import torch
from flow_setup import flow_settings, write_images
from philox import normal_stream
from program import BIN, losses, rhea
from safetensors.torch import load_file
from torch_flux import build_flux, flow_loss

SEED, EXAMPLES = 42, 20


def weights_after(run, step):
    (file,) = (run / f"checkpoint/step-{step}").glob("model*.safetensors")
    return load_file(file)


def draws(name, step, count):
    streams = [normal_stream(SEED, f"{name} of example {i} in {step}", count) for i in range(EXAMPLES)]
    return torch.tensor(np.array(streams), dtype=torch.float32)


def test_a_step_equals_that_of_diffusers(tmp_path):
    """Each step has all images. With plain SGD at the rate 1, the change of the weights is the gradient."""
    pixels, labels = write_images(tmp_path / "images", EXAMPLES)
    run = tmp_path / "run"
    settings = [
        *flow_settings(tmp_path),
        f"job.dump_folder={run}",
        f"training.global_batch_size={EXAMPLES}",
        "validation.share=0",
    ]
    settings += ["flow.single_blocks=2", "lr_scheduler.decay_ratio=0", "training.max_norm=0"]
    rhea("run", BIN / "flow_runner", *settings, "training.steps=10", "optimizer.lr=0.01")  # leaves no gate at zero
    sgd = ["optimizer.name=SGD", "optimizer.lr=1", "checkpoint.exclude_from_loading=optimizer"]
    rhea("run", BIN / "flow_runner", *settings, *sgd, "training.steps=11")
    before, after = weights_after(run, 10), weights_after(run, 11)

    flux = build_flux(single_blocks=2)
    flux.load_state_dict(before)
    keeps_caption = torch.special.ndtr(draws("dropout", 10, 1)) > 0.1
    captions = torch.eye(10)[labels.astype(int)] * keeps_caption
    noise, time = draws("noise", 10, 784).view(-1, 49, 16), draws("time", 10, 1).sigmoid().flatten()
    loss = flow_loss(flux, torch.tensor(pixels), captions, noise, time)
    loss.backward()

    assert abs(losses(run)[11][0] / loss.item() - 1) < 1e-5
    for name, parameter in flux.named_parameters():  # the difference of fp32 weights is exact to about 1e-7
        assert parameter.grad.any() or "add" in name or "context" in name
        torch.testing.assert_close(
            before[name] - after[name], parameter.grad, rtol=1e-3, atol=1e-6 + 1e-4 * parameter.grad.abs().max().item()
        )
