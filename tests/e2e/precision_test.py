"""training.mixed_precision_param=int16 and auto in fine-tuning."""
import pathlib
import platform

from program import losses, require, rhea, tensors
from tiny_base import finetune, prepare, settings

KEY = "training.mixed_precision_param"
AVX2 = {"ATEN_CPU_CAPABILITY": "avx2"} if platform.machine() == "x86_64" else {}


def train(folder, name, precision, *overrides, **options):
    """Returns the run's folder. A precision of None leaves the key at its default."""
    arguments = [item for item in settings(folder, f"job.dump_folder={folder}/{name}", *overrides) if not item.startswith(KEY)]
    rhea("finetune", *arguments, *([f"{KEY}={precision}"] if precision else []), **options)
    return pathlib.Path(folder) / name


def int16_follows_float32(folder):
    prepare(folder)
    exact, rounded = (losses(train(folder, name, name)) for name in ("float32", "int16"))
    require(exact != rounded, "int16 ran in float32")
    for step, values in exact.items():
        # Each matmul errs by 1.5e-4, and a step chains a few of them.
        close = all(abs(a - b) <= 1e-3 * abs(a) for a, b in zip(values, rounded[step], strict=True))
        require(close, f"step {step}: {values} against {rounded[step]}")


def int16_resumes_and_recomputes_bitwise(folder):
    prepare(folder)
    whole = tensors(train(folder, "run", "int16") / "adapter")
    resumed = train(folder, "run", "int16", "checkpoint.load_step=2")
    require(tensors(resumed / "adapter") == whole, "the resumed run differs")
    recomputed = train(folder, "recomputed", "int16", "activation_checkpoint.mode=full")
    require(tensors(recomputed / "adapter") == whole, "activation checkpointing changed the result")


def the_default_avoids_emulated_bfloat16(folder):
    prepare(folder)
    default = tensors(train(folder, "default", None, env=AVX2) / "adapter")
    candidates = [tensors(train(folder, name, name, env=AVX2) / "adapter") for name in ("int16", "float32")]
    require(default in candidates, "auto is neither int16 nor float32 without bfloat16 instructions")


def a_saved_run_keeps_its_precision(folder):
    prepare(folder)
    whole = tensors(train(folder, "run", "bfloat16", env=AVX2) / "adapter")
    resumed = train(folder, "run", None, "checkpoint.load_step=2", env=AVX2)
    require(tensors(resumed / "adapter") == whole, "the run resumed in another precision")


def int16_needs_frozen_weights(folder):
    prepare(folder)
    full = finetune(folder, f"{KEY}=int16", "adapter.kind=none", check=False)
    pretrain = rhea("pretrain", "--config", "llama3/first_run", f"{KEY}=int16", f"job.dump_folder={folder}/new", check=False)
    for result in (full, pretrain):
        require(result.returncode == 2 and "applies to frozen weights" in result.stderr, result.stderr)
