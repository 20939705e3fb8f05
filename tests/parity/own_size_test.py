"""Models of the user's own size: transformers and llama.cpp compute what Rhea has trained."""

import json
import pathlib

import family_models
import llama_cpp
import program
import pytest
import torch
from server import serve
from tiny_base import require_error
from transformers import AutoConfig, AutoModelForCausalLM

SHAPE = [
    "model.dim=96",
    "model.n_layers=3",
    "model.n_heads=6",
    "model.n_kv_heads=2",
    "model.hidden_dim=160",
    "model.rope_theta=50",
]
SIZES = {"hidden_size": 96, "num_hidden_layers": 3, "num_attention_heads": 6, "num_key_value_heads": 2, "intermediate_size": 160}
TYPES = ["llama", "mistral", "qwen2", "gemma3_text", "phi3", "olmo2", "olmo3", "smollm3", "gpt2"]
TOKENS = list(range(20, 50))


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program.write_texts(".")


def pretrain(*arguments, **options):
    return program.rhea("pretrain", *program.tiny(".", optimizer__lr=0.005, training__steps=2), *arguments, **options)


def check_logprobs(run):
    program.rhea("export", run, f"{run}-hf", "--type", "F32")
    model = AutoModelForCausalLM.from_pretrained(f"{run}-hf")
    expected = model(torch.tensor([TOKENS])).logits[0].log_softmax(-1)[range(len(TOKENS) - 1), TOKENS[1:]]
    with serve(run) as server:
        reply = server.call("/v1/completions", {"model": run, "prompt": TOKENS, "echo": True, "logprobs": 1, "max_tokens": 0})
    assert reply["choices"][0]["logprobs"]["token_logprobs"][1:] == pytest.approx(expected.tolist(), abs=2e-4)
    return model.config


@pytest.mark.parametrize("family", ["llama", "qwen3"])
def test_from_pretraining_to_export(family):
    AutoConfig.for_model("qwen3", **SIZES, head_dim=32, rope_theta=50).to_json_file("mine.json")
    pretrain(*(SHAPE if family == "llama" else ["model.config=mine.json"]))
    pathlib.Path("mine.json").unlink()
    program.rhea("resume", "run", "training.steps=30", "--nproc", 2, "parallelism.data_parallel_shard_degree=2")
    tuning = ["dataset.path=texts.jsonl", "training.seq_len=32", "training.steps=3", "job.dump_folder=tuned"]
    program.rhea("finetune", "model.path=run", *tuning, "validation.enable=false")
    config = check_logprobs("tuned")
    assert (SIZES | {"model_type": family}).items() <= config.to_dict().items() and config.rope_parameters["rope_theta"] == 50
    program.rhea("export", "tuned", "tuned.gguf", "--type", "f32")
    text = llama_cpp.continuation(llama_cpp.start("tuned.gguf", threads=1, context=256), "the quick", 12)
    ours = program.rhea("generate", "tuned", "the quick", "generate.temperature=0", "generate.max_new_tokens=12").stdout
    assert text.strip() and ours.strip() == f"the quick{text}".strip()


@pytest.mark.parametrize("name", [*TYPES, *family_models.MODELS])
def test_each_family_pretrains_from_its_config(name):
    sizes = {"n_embd": 32, "n_layer": 2, "n_head": 2} if name == "gpt2" else SIZES | {"num_hidden_layers": 6, "pad_token_id": 0}
    model_type, options = (name, sizes) if name in TYPES else family_models.text_options(name)
    AutoConfig.for_model(model_type, **options).save_pretrained("shape")
    pretrain("model.config=shape")
    check_logprobs("run")


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        (["model.dim=33"], "multiple of model.n_heads"),
        (["model.n_kv_heads=3"], "multiple of model.n_kv_heads"),
        (["model.name=gpt2", "model.rope_theta=5"], "takes no"),
        (["model.config=no/config.json"], "there is no file"),
    ],
)
def test_a_bad_shape_is_rejected(settings, words):
    require_error(pretrain(*settings, check=False), words)


def test_equal_tensors_do_not_load_into_another_architecture():
    pretrain()
    program.rhea("export", "run", "model")
    assert json.loads(pathlib.Path("model/config.json").read_text())["num_attention_heads"] == 2
    for start in ["training.steps=3"], ["checkpoint.initial_load_path=run", "job.dump_folder=other"]:
        require_error(pretrain(*start, "model.n_heads=4", check=False), "heads = 2")
        require_error(pretrain(*start, "model.config=model", check=False), "another model.config")
