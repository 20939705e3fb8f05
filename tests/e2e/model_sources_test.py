"""Models from Ollama's store, split GGUF models, and hub models that are rejected before their weights are downloaded."""

import functools
import hashlib
import json
import pathlib

import gguf
import numpy
import pytest
from program import require, rhea, scratch, tiny, write_texts

from hub_server import Hub, Repository

HUB = None


@pytest.fixture(scope="module", autouse=True)
def start_hub():
    global HUB
    HUB = Hub({})


def run(folder, *arguments, **more):
    environment = {
        "HF_HOME": f"{folder}/hf",
        "HF_HUB_CACHE": f"{folder}/hf/hub",
        "HF_ENDPOINT": HUB.address,
        "HF_TOKEN": "",
        "HF_HUB_OFFLINE": "0",
        "no_proxy": "127.0.0.1",
        "OLLAMA_MODELS": f"{folder}/.ollama/models",
    }
    return rhea(*arguments, check=False, env=environment | more, cwd=folder)


def generate(folder, model, **environment):
    return run(folder, "generate", model, "the quick", "generate.temperature=0", "generate.max_new_tokens=12", **environment)


@functools.cache
def reference():
    """Returns the bytes of a GGUF model and the text that it generates."""
    with scratch() as folder:
        write_texts(folder)
        rhea("run", "pretrain", *tiny(folder, checkpoint__enable="true", optimizer__lr=0.01))
        rhea("export", f"{folder}/run", f"{folder}/model.gguf", "--type", "F32")
        result = generate(folder, "model.gguf")
        require(result.returncode == 0, result.stderr)
        return pathlib.Path(folder, "model.gguf").read_bytes(), result.stdout


def require_reference(result):
    require(result.returncode == 0 and result.stdout == reference()[1], f"{result.args}: {result.stdout}{result.stderr}")


def require_error(result, *phrases):
    require(
        result.returncode in (1, 2) and all(phrase in result.stderr for phrase in phrases),
        f"{result.args}: expected {phrases}, got exit {result.returncode}: {result.stderr}",
    )


def rewrite(folder, name, architecture="llama", change=None, **options):
    """Writes the reference model with llama.cpp's own writer, and returns its files."""
    source, target = pathlib.Path(folder, "source.gguf"), pathlib.Path(folder, name)
    source.write_bytes(reference()[0])
    target.mkdir()
    reader, writer = gguf.GGUFReader(source), gguf.GGUFWriter(target / "m-q4_k_m.gguf", architecture, **options)
    for key, field in reader.fields.items():
        if not key.startswith(("GGUF.", "general.architecture")):
            writer.add_key_value(key, field.contents(), *field.types)
    for tensor in reader.tensors:
        writer.add_tensor(tensor.name, tensor.data)
    if change:
        change(writer)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return sorted(target.iterdir())


def publish(name, paths, others=None):
    HUB.repositories[f"models/{name}"] = Repository({path.name: path.read_bytes() for path in paths} | (others or {}))


def install_in_ollama(folder, name, **layers):
    store, entries = pathlib.Path(folder, ".ollama/models"), []
    manifest = store / "manifests" / name
    for directory in (manifest.parent, store / "blobs"):
        directory.mkdir(parents=True, exist_ok=True)
    for kind, data in layers.items():
        digest = hashlib.sha256(data).hexdigest()
        (store / f"blobs/sha256-{digest}").write_bytes(data)
        entries.append({"mediaType": f"application/vnd.ollama.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)})
    manifest.write_text(json.dumps({"schemaVersion": 2, "layers": entries}))


def ollama_names_are_found(folder):
    library = "registry.ollama.ai/library"
    for name in (f"{library}/llama3.2/1b", f"{library}/mine/latest", "registry.ollama.ai/user/model/v1", "hf.co/org/a/Q8_0"):
        install_in_ollama(folder, name, license=b"text", model=reference()[0])
    requests = len(HUB.requests)
    for name in ("mine", "user/model:v1", "hf.co/org/a:q8_0"):
        require_reference(generate(folder, name))
    require_reference(generate(folder, "llama3.2:1b", OLLAMA_MODELS="", HOME=folder))
    tuned = run(
        folder,
        "finetune",
        "model.path=llama3.2:1b",
        "dataset.path=texts.jsonl",
        "dataset.format=text",
        "training.steps=2",
        "training.seq_len=32",
        "job.dump_folder=tuned",
    )
    require(tuned.returncode == 0 and generate(folder, "tuned").returncode == 0, tuned.stderr)
    require(len(HUB.requests) == requests, "the hub was asked for an installed model")
    require_error(generate(folder, "llama3.2:3b"), "ollama pull llama3.2:3b", "Installed: llama3.2:1b")
    install_in_ollama(folder, f"{library}/mine/lora", model=reference()[0], adapter=b"adapter")
    require_error(generate(folder, "mine:lora"), "ADAPTER")
    install_in_ollama(folder, f"{library}/mine/shots", model=reference()[0], messages=b"[]")
    require_error(generate(folder, "mine:shots"), "MESSAGE")
    install_in_ollama(folder, f"{library}/mine/pirate", model=reference()[0], system=b"Say ahoy.")
    run(folder, "export", "mine:pirate", "pirate")
    require(json.loads(pathlib.Path(folder, "pirate/rhea.json").read_text())["system_prompt"] == "Say ahoy.", "SYSTEM is lost")
    install_in_ollama(folder, f"{library}/mine/cloud")
    require_error(generate(folder, "mine:cloud"), "expected one GGUF file")


def split_models_are_read(folder):
    parts = rewrite(folder, "split", split_max_tensors=12, small_first_shard=True)
    require(len(parts) == 3, f"parts: {parts}")
    publish("org/split", parts, {"m-q2_k.gguf": b"another quantization"})
    for name in (parts[0], parts[2], parts[0].parent, "org/split", f"org/split/{parts[1].name}"):
        require_reference(generate(folder, name))
    parts[1].replace(parts[2])
    require_error(generate(folder, parts[0]), parts[1].name, "missing")
    parts[1].write_bytes(parts[2].read_bytes())
    require_error(generate(folder, parts[0]), "split.no: expected 2, found 1")


def unsupported_models_are_not_downloaded(folder):
    def add_large(kind):
        def change(writer):
            writer.add_string("general.description", "x" * 1_500_000)  # more than the first request fetches
            writer.add_tensor("large.weight", numpy.zeros((45_000, 198), numpy.uint8), raw_dtype=gguf.GGMLQuantizationType[kind])

        return change

    publish("org/iq", rewrite(folder, "iq", change=add_large("IQ2_XXS"), split_max_tensors=12))
    publish("org/mamba", rewrite(folder, "mamba", "mamba", add_large("Q4_0")))
    for name, reason in (("org/iq", "IQ2_XXS"), ("org/mamba", 'architecture "mamba"')):
        HUB.sent = 0
        require_error(generate(folder, name), f"{name}/m-q4_k_m", reason)
        require(HUB.sent < 3_000_000, f"{name}: {HUB.sent} bytes were downloaded")
    for HUB.ignore_ranges, HUB.break_after in ((True, None), (False, 700_000)):
        require_error(generate(folder, "org/mamba"), 'architecture "mamba"')
    HUB.break_after = None
    require(not list(pathlib.Path(folder).glob("hf/hub/*/blobs/*")), "the cache has weights")


def validate_looks_at_the_weights_that_are_used(folder):
    config = {"config.json": b'{"model_type": "llama"}'}  # the defaults describe a model of 6.7 billion parameters
    publish("org/pickle", [], config | {"pytorch_model.bin": b"weights"})
    publish("org/both", [], config | {"m-q4_k_m.gguf": reference()[0]})

    def validate(model):
        pathlib.Path(folder, "tune.toml").write_text(
            f'[model]\npath = "{model}"\n[adapter]\nrank = 2\n[training]\nseq_len = 32\n'
            '[dataset]\npath = "texts.jsonl"\nformat = "text"\n'
        )
        return run(folder, "validate", "tune.toml", "--memory", "4")

    result = validate("org/both:Q4_K_M")
    require(result.returncode == 0, result.stdout + result.stderr)
    require_error(validate("org/pickle"), ".safetensors")
