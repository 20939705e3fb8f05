"""Times a step of recipes/flow.cpp against the same model in eager PyTorch, or scores the samples of a run.

python benchmarks/flow.py speed
python benchmarks/flow.py samples outputs/flow
"""

import argparse
import gzip
import json
import os
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
from measure import RHEA, ROOT, measure
from PIL import Image

BATCH = 32
WARMUP = 10
STEPS = 40
CLASSES = 10
SIDE = 28


def read_images(folder: Path) -> tuple[np.ndarray, np.ndarray]:
    pixels = np.frombuffer(gzip.decompress((folder / "train-images-idx3-ubyte.gz").read_bytes()), np.uint8, offset=16)
    labels = np.frombuffer(gzip.decompress((folder / "train-labels-idx1-ubyte.gz").read_bytes()), np.uint8, offset=8)
    return pixels.reshape(-1, SIDE, SIDE), labels


def seconds_in_rhea(data: Path) -> float:
    with tempfile.TemporaryDirectory() as run:
        settings = [f"flow.data={data}", f"job.dump_folder={run}", f"training.steps={WARMUP + STEPS}", "metrics.log_freq=1"]
        settings += ["flow.samples_per_class=0", "validation.enable=false", "training.mixed_precision_param=float32"]
        measure([RHEA, "run", RHEA.parent / "flow_runner", *settings])
        lines = map(json.loads, Path(run, "metrics.jsonl").read_text().splitlines())
        times = [line["time"] for line in lines if "grad_norm" in line]
    return float(np.median(np.diff(times[WARMUP:])))


def seconds_in_pytorch(data: Path) -> float:
    sys.path.insert(0, str(ROOT / "tests/parity"))
    import torch
    from torch_flux import build_flux, flow_loss

    pixels, labels = (torch.from_numpy(array.copy()) for array in read_images(data))
    flux = build_flux()
    optimizer = torch.optim.AdamW(flux.parameters(), lr=1e-3, fused=True)
    times = []
    for _ in range(WARMUP + STEPS):
        indices = torch.randint(len(labels), (BATCH,))
        captions = torch.eye(CLASSES)[labels[indices].long()]
        flow_loss(flux, pixels[indices], captions, torch.randn(BATCH, 49, 16), torch.randn(BATCH).sigmoid()).backward()
        torch.nn.utils.clip_grad_norm_(flux.parameters(), 1.0, foreach=True)
        optimizer.step()
        optimizer.zero_grad()
        times.append(time.perf_counter())
    return float(np.median(np.diff(times[WARMUP:])))


def compare_speed(data: Path) -> None:
    os.environ.setdefault("OMP_NUM_THREADS", "1")
    for _ in range(3):
        rhea = seconds_in_rhea(data)
        pytorch = seconds_in_pytorch(data)
        print(f"a step: Rhea {1000 * rhea:.0f} ms, PyTorch {1000 * pytorch:.0f} ms, {pytorch / rhea:.2f} times as fast")


def gaussian_like(images: np.ndarray, count: int) -> np.ndarray:
    """Draws from the Gaussian with the images' mean and covariance."""
    weights = np.random.default_rng(0).normal(size=(count, len(images))) / len(images) ** 0.5
    return np.asarray(images.mean(0) + weights @ (images - images.mean(0))).clip(-1, 1)


def score_samples(run: Path, data: Path) -> None:
    """A sample is right if the nearest of 20,000 real images has its class."""
    pixels, labels = read_images(data)
    real = pixels[:24000].reshape(-1, SIDE * SIDE) / 127.5 - 1
    known = real[:20000]
    others = [real[20000:][labels[20000:24000] == label] for label in range(CLASSES)]
    grid = np.asarray(Image.open(run / "samples.png")) / 127.5 - 1
    made = grid.reshape(CLASSES, SIDE, -1, SIDE).transpose(0, 2, 1, 3).reshape(CLASSES, -1, SIDE * SIDE)
    count = made.shape[1]
    sets = {
        "the run": made,
        "a Gaussian per class": np.stack([gaussian_like(images, count) for images in others]),
        "real images": np.stack([images[:count] for images in others]),
    }
    for name, images in sets.items():
        nearest = ((known**2).sum(1) - 2 * images @ known.T).argmin(-1)
        right = np.mean(labels[nearest] == np.arange(CLASSES)[:, None])
        print(f"{name}: {right:.1%} right, spread within a class {np.sqrt(images.var(1).mean(1)).mean():.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["speed", "samples"])
    parser.add_argument("run", type=Path, nargs="?", default=Path("outputs/flow"))
    parser.add_argument("--data", type=Path, default=Path("/usr/share/datasets/fashion-mnist"))
    arguments = parser.parse_args()
    if arguments.what == "speed":
        compare_speed(arguments.data)
    else:
        score_samples(arguments.run, arguments.data)


if __name__ == "__main__":
    main()
