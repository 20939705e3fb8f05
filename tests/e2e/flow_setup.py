"""Images in the layout of Fashion-MNIST's files, and the settings of a short run of recipes/flow.cpp."""

import gzip
import pathlib
import struct

import numpy as np


def write_images(folder: pathlib.Path, count: int = 100, seed: int = 0) -> tuple[np.ndarray, np.ndarray]:
    """Each class has its own brightness."""
    labels = (np.arange(count) % 10).astype(np.uint8)
    pixels = (np.random.default_rng(seed).integers(0, 50, (count, 28, 28)) + 20 * labels[:, None, None]).astype(np.uint8)
    folder.mkdir(exist_ok=True)
    (folder / "train-images-idx3-ubyte.gz").write_bytes(
        gzip.compress(struct.pack(">4I", 0x803, count, 28, 28) + pixels.tobytes())
    )
    (folder / "train-labels-idx1-ubyte.gz").write_bytes(gzip.compress(struct.pack(">2I", 0x801, count) + labels.tobytes()))
    return pixels, labels


def flow_settings(root: pathlib.Path) -> list[str]:
    model = (
        "flow.single_blocks=1 flow.samples_per_class=0 training.global_batch_size=8 training.local_batch_size=2 training.steps=6"
    )
    logs = "validation.share=0.1 validation.freq=3 metrics.log_freq=1 metrics.final_plot=false lr_scheduler.warmup_steps=1"
    return [f"flow.data={root}/images", f"dataset.cache_folder={root}/cache", *model.split(), *logs.split()]
