"""Quantized exports: their blocks and types, calibration, and the score that the export reports."""

import json
import pathlib
import re

import common
import gguf
import llama_cpp
import numpy as np
import tiny_base
from common import require, require_equal
from quantized_files import Shape, export, relative_error, scores, types_of, values_of, write_task, write_wide_model
from tiny_base import require_error, warnings_of

# The error of llama-quantize on normal weights, relative to them. llama_quantize_test.py compares with the program itself.
ERRORS = {"Q4_K": 0.0715, "Q5_K": 0.0362, "Q6_K": 0.0178, "Q5_0": 0.0428, "Q5_1": 0.0380, "Q8_0": 0.0054, "F32": 0}
MIXTURES = {"Q4_K_M": ("Q4_K", "Q5_0"), "Q5_K_M": ("Q5_K", "Q5_1"), "Q6_K": ("Q6_K", "Q8_0")}


def k_quants(folder):
    folder = pathlib.Path(folder)
    model = write_wide_model(folder / "model", Shape(hidden=288, tied=False))
    export(model, folder / "F32.gguf", "F32")
    exact = values_of(folder / "F32.gguf")
    for kind, (usual, fallback) in MIXTURES.items():
        path = folder / f"{kind}.gguf"
        require("bits per weight" in export(model, path, kind.lower()).stderr, "the export tells its size")
        found = values_of(path)
        on_avx2 = folder / f"{kind}-avx2.gguf"
        common.rhea("export", model, on_avx2, "--type", kind, env={"ATEN_CPU_CAPABILITY": "avx2"})
        for name, values in values_of(on_avx2).items():
            require(np.array_equal(values, found[name]), f"{kind}: {name} depends on the instruction set")
        types = types_of(path)
        more_bits = [i in (0, 3, 6, 7) for i in range(8)]
        require_equal([types[f"blk.{i}.attn_v.weight"] for i in range(8)], ["Q6_K" if x else usual for x in more_bits], kind)
        require_equal([types[f"blk.{i}.ffn_down.weight"] for i in range(8)], ["Q8_0" if x else fallback for x in more_bits], kind)
        require_equal(
            [types[f"{name}.weight"] for name in ("token_embd", "output", "blk.1.ffn_up")], [usual, "Q6_K", usual], kind
        )
        file_type = gguf.LlamaFileType(gguf.GGUFReader(path).fields["general.file_type"].contents())
        require_equal(file_type.name, f"MOSTLY_{kind}", "general.file_type")
        for name, values in found.items():
            error = relative_error(values, exact[name])
            require(error <= 1.03 * ERRORS[types[name]], f"{kind}: {name} as {types[name]} has the error {error}")
    require_error(export(model, folder / "x.gguf", "Q3_K_M", check=False), "Q4_K_M")
    require_error(export(model, folder / "x", "Q4_K_M", check=False), "Hugging Face folder")
    require_error(export(model, folder / "x.gguf", "Q8_0", "--calibration", "a.jsonl", check=False), "no effect")
    require_error(export(model, folder / "x.gguf", "Q4_0", "--calibration", folder / "gone.jsonl", check=False), "gone.jsonl")
    require(not (folder / "x.gguf").exists(), "a failed export leaves a file")


def first_layer_error(folder, path, tokens):
    """Returns the error of the first layer's queries for these tokens, computed without Rhea."""
    exact, found = values_of(folder / "F32.gguf"), values_of(path)
    inputs = exact["token_embd.weight"][tokens]
    inputs = inputs / np.linalg.norm(inputs, axis=1, keepdims=True)
    return relative_error(inputs @ found["blk.0.attn_q.weight"].T, inputs @ exact["blk.0.attn_q.weight"].T)


def calibration(folder):
    folder = pathlib.Path(folder)
    write_wide_model(folder / "base", Shape(layers=2, hidden=288))
    write_task(folder / "chats.jsonl")
    tiny_base.finetune(folder, "training.steps=30", "optimizer.lr=3e-3", "checkpoint.interval=100")
    run = folder / "run"
    export(run, folder / "F32.gguf", "F32")
    vocab = json.loads((run / "tokenizer/tokenizer.json").read_text())["model"]["vocab"]
    tokens = [vocab[character] for character in "abcd0123456789Itisredgnbluwh."]
    for kind in ("Q4_0", "Q4_K_M", "Q5_K_M"):
        plain, calibrated = folder / f"plain-{kind}.gguf", folder / f"{kind}.gguf"
        export(run, plain, kind, "--calibration", "none", "--no-eval")
        require("calibrating on" in export(run, calibrated, kind, "--no-eval").stderr, "a run is calibrated by default")
        errors = [first_layer_error(folder, path, tokens) for path in (plain, calibrated)]
        require(errors[1] < 0.5 * errors[0], f"{kind}: calibration leaves {errors[1]} of {errors[0]}")
        require_equal(types_of(calibrated), types_of(plain), kind)
    files = [folder / "plain-Q4_0.gguf", folder / "Q4_0.gguf"]
    plain, calibrated = scores(
        folder, *files, f"eval.teacher={run}", f"dataset.path={folder}/chats.jsonl", "eval.max_examples=20"
    )
    require(calibrated["kl"] < 0.5 * plain["kl"], f"KL from the unquantized model: {calibrated['kl']} against {plain['kl']}")
    export(run / "adapter", folder / "again.gguf", "Q4_0", "--no-eval")
    require(tiny_base.same_weights(values_of(folder / "again.gguf"), values_of(files[1])), "adapter/ is calibrated as its run")
    reply, _ = llama_cpp.answer(llama_cpp.start(folder / "Q4_K_M.gguf", threads=1, context=256), common.chat("7 b"), 6)
    require_equal(reply, "It is ", "llama.cpp's response")

    require("calibrating on" in export(run / "checkpoint", folder / "last.gguf", "Q4_0", "--no-eval").stderr, "checkpoint/")
    (folder / "book.txt").write_text(" ".join(f"word {i}" for i in range(9000)))
    told = export(folder / "base", folder / "book.gguf", "Q4_0", "--calibration", folder / "book.txt").stderr
    require(8000 < int(re.search(r"calibrating on (\d+)", told)[1]) < 9000, f"one long text: {told}")

    (folder / "chats.jsonl").rename(folder / "moved.jsonl")
    tiny_base.require_error(export(run, folder / "moved.gguf", "Q4_0", check=False), "--calibration FILE")
    result = export(run, folder / "moved.gguf", "Q4_0", "--calibration", "none")
    require(warnings_of(result, "was checked only on a probe"), result.stderr)
    require(tiny_base.same_weights(values_of(folder / "moved.gguf"), values_of(files[0])), "without data, it rounds to nearest")
    export(run, folder / "found.gguf", "Q4_0", "--calibration", folder / "moved.jsonl", "--no-eval")
    require(tiny_base.same_weights(values_of(folder / "found.gguf"), values_of(files[1])), "moved data has held-out examples")
    (folder / "chats.jsonl").write_text((folder / "moved.jsonl").read_text().replace("red", "pink"))
    require(warnings_of(export(run, folder / "changed.gguf", "Q4_0", "--no-eval"), "has changed"), "changed data")
    require(warnings_of(export(files[1], folder / "twice.gguf", "Q5_K_M"), "second time"), "quantizing twice")
    export(folder / "F32.gguf", folder / "named.gguf", "Q4_0", "--calibration", folder / "moved.jsonl")
    errors = [first_layer_error(folder, path, tokens) for path in (files[0], folder / "named.gguf")]
    require(errors[1] < 0.5 * errors[0], f"--calibration FILE leaves {errors[1]} of {errors[0]}")


def add_outliers(model):
    """Gives each block of 32 a huge weight in a column whose input is zero: Q4_0 then rounds all others away."""
    tensors = tiny_base.load_file(model / "model.safetensors")
    for name, values in tensors.items():
        if name.endswith("layernorm.weight"):
            values[0] = 0
        elif re.search(r"[qkv]_proj|gate_proj|up_proj", name):
            values[:, 0] = 4
    tiny_base.save_file(tensors, model / "model.safetensors")


def measured_export(folder):
    folder = pathlib.Path(folder)
    add_outliers(tiny_base.make_base(folder / "base"))
    write_task(folder / "chats.jsonl", 200)
    tiny_base.finetune(folder, "training.steps=150", "optimizer.lr=2e-2", "checkpoint.interval=1000")
    run = folder / "run"
    result = export(run, folder / "plain.gguf", "Q4_0", "--calibration", "none", check=False)
    tiny_base.require_error(result, "worse beyond noise. Calibrate it")
    require(not list(folder.glob("plain.*")), "an export that failed its check has left a file")
    export(run, folder / "plain.gguf", "Q4_0", "--calibration", "none", "--no-eval")
    told = re.search(r"loss of .*: ([\d.]+) ±.*\n.*loss of .*: ([\d.]+) ±", result.stdout + result.stderr)
    unquantized, exported = scores(folder, run, folder / "plain.gguf")
    require(np.allclose([float(told[1]), float(told[2])], [unquantized["loss"], exported["loss"]], rtol=1e-3), told[0])
    result = export(run, folder / "calibrated.gguf", "Q4_0")
    require("held-out examples" in result.stdout + result.stderr, result.stderr)
    result = export(run, folder / "unscored.gguf", "Q4_0", "--calibration", "none", "--no-eval")
    require("held-out" not in result.stdout + result.stderr and not warnings_of(result, ""), result.stderr)
    tiny_base.finetune(folder, f"job.dump_folder={folder}/short")
    result = export(folder / "short", folder / "short.gguf", "Q8_0")
    require("held-out examples" in result.stdout + result.stderr and not warnings_of(result, ""), result.stderr)
