"""Models of real shapes as sparse files, data for them, and the runs that the test and the benchmark count."""

import json
import pathlib
import random
import string
import struct
import sys
import tempfile
import urllib.request

from null_runtime import BUILD, Process, program, start_ranks
from program import reserve_port
from tiny_base import write_tokenizer


def sizes(layers, dim, hidden, heads, kv_heads, vocab, tied=True, **others):
    return dict(
        num_hidden_layers=layers,
        hidden_size=dim,
        intermediate_size=hidden,
        num_attention_heads=heads,
        num_key_value_heads=kv_heads,
        vocab_size=vocab,
        tie_word_embeddings=tied,
        **others,
    )


MODELS = {
    "135M": ("llama", sizes(30, 576, 1536, 9, 3, 49152)),
    "1B": ("llama", sizes(16, 2048, 8192, 32, 8, 128256)),
    "8B": ("llama", sizes(32, 4096, 14336, 32, 8, 128256, tied=False)),
    "70B": ("llama", sizes(80, 8192, 28672, 64, 8, 128256, tied=False)),
    "70B, 4 layers": ("llama", sizes(4, 8192, 28672, 64, 8, 32000, tied=False)),
    "gemma": ("gemma3_text", sizes(26, 1152, 6912, 4, 1, 262144, head_dim=256, sliding_window=512)),
    "experts": ("olmoe", sizes(4, 2048, 1024, 16, 16, 50304, tied=False, num_experts=64, num_experts_per_tok=8)),
    "16 experts": ("olmoe", sizes(4, 2048, 1024, 16, 16, 50304, tied=False, num_experts=16, num_experts_per_tok=8)),
    "conv": ("lfm2", sizes(16, 2048, 12288, 32, 8, 65536, full_attn_idxs=[2, 5, 8, 10, 12, 14])),
    "delta": ("qwen3_5_text", sizes(8, 2048, 6144, 8, 2, 248320, linear_num_value_heads=16)),
}
TOKENS = 1024
LONG_CONTEXT = 4096


def layers_of(name):
    return MODELS[name][1]["num_hidden_layers"]


def as_published(parameters):
    """transformers stacks a layer's experts, which checkpoints store one by one."""
    for name, parameter in parameters:
        prefix, _, matrix = name.rpartition(".")
        if not prefix.endswith("experts"):
            yield name, parameter
            continue
        parts = {"gate_up_proj": ["gate_proj", "up_proj"], "down_proj": ["down_proj"]}[matrix]
        for expert, stacked in enumerate(parameter):
            for part, weight in zip(parts, stacked.chunk(len(parts)), strict=True):
                yield f"{prefix}.{expert}.{part}.weight", weight


def write_sparse_weights(path, parameters):
    header, end = {}, 0
    for name, parameter in parameters:
        header[name] = {"dtype": "BF16", "shape": list(parameter.shape), "data_offsets": [end, end + 2 * parameter.numel()]}
        end += 2 * parameter.numel()
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    with open(path, "wb") as file:
        file.write(struct.pack("<Q", len(text)) + text)
        file.truncate(8 + len(text) + end)


def model(name):
    """Returns its folder. All weights are zero, and a token is a byte."""
    folder = BUILD / "models" / name
    stamp = folder / "sizes.txt"
    if stamp.exists() and stamp.read_text() == str(MODELS[name]):
        return folder
    import torch
    from transformers import AutoConfig, AutoModelForCausalLM

    model_type, options = MODELS[name]
    config = AutoConfig.for_model(model_type, max_position_embeddings=32768, bos_token_id=0, eos_token_id=2, **options)
    with torch.device("meta"):
        shapes = AutoModelForCausalLM.from_config(config, dtype=torch.bfloat16)
    config.save_pretrained(folder)
    write_sparse_weights(folder / "model.safetensors", as_published(shapes.named_parameters()))
    write_tokenizer(folder)
    stamp.write_text(str(MODELS[name]))
    return folder


def weight_bytes(name):
    return (model(name) / "model.safetensors").stat().st_size


def letters(generator, least, most=None):
    return "".join(generator.choices(string.ascii_letters, k=generator.randint(least, most or least)))


def chat(generator, system=None):
    turns = [("system", system), ("user", letters(generator, 5, 60)), ("assistant", letters(generator, 5, 40))]
    return {"messages": [{"role": role, "content": text} for role, text in turns if text]}


RECORDS = {
    "text": lambda r: {"text": letters(r, 2 * TOKENS)},  # nothing to share or skip
    "lines": lambda r: {"text": letters(r, 2, 6) if r.random() < 0.99 else letters(r, 500)},
    "chats": chat,
    "system": lambda r: chat(r, "Be brief. " * 20),
    "pairs": lambda r: {"prompt": letters(r, 5), "chosen": letters(r, 400, 460), "rejected": letters(r, 400, 460)},
    "long pairs": lambda r: {"prompt": letters(r, 5), "chosen": letters(r, 950, 990), "rejected": letters(r, 950, 990)},
    "long prompts": lambda r: {"prompt": letters(r, 1950, 2000), "answer": "1"},
    "prompts": lambda r: {"prompt": letters(r, 10, 400), "answer": "1"},
}


def data(folder, kind):
    generator = random.Random(0)
    path = pathlib.Path(folder, f"{kind}.jsonl")
    count = 4000 if kind == "lines" else 400
    path.write_text("".join(json.dumps(RECORDS[kind](generator)) + "\n" for _ in range(count)))
    return path


def training(folder, recipe, *overrides, records="text"):
    """Returns the command."""
    return [
        program(folder, recipe),
        f"job.dump_folder={tempfile.mkdtemp(dir=folder)}/run",
        f"dataset.path={data(folder, records)}",
        f"dataset.cache_folder={folder}/cache",
        f"training.seq_len={TOKENS}",
        *"job.device=cuda training.mixed_precision_param=auto training.steps=50 metrics.log_freq=1".split(),
        *"validation.enable=false checkpoint.enable=false".split(),
        *overrides,
    ]


def finetuning(folder, name, *overrides, recipe="finetune", records="text"):
    common = [f"model.path={model(name)}", "dataset.epochs=0", "adapter.train_tokens=none", "result.answers=0"]
    if records == "text":
        common.append("dataset.packing=concat")
    return training(folder, recipe, *common, *overrides, records=records)


def first_steps(folder, command, ranks=1, steps=3, **device):
    """Returns the ranks, stopped before they write gigabytes of results."""
    with start_ranks(folder, command, ranks, **device) as processes:
        processes[0].wait_for(rf"step: +{steps} ")
    return processes


def compared_steps(folder, name, kind, recomputes):
    """Returns the counts of Rhea and of transformers for the same steps."""
    overrides = ["adapter.rank=16"] if kind == "lora" else ["adapter.kind=none"]
    overrides.append(f"activation_checkpoint.mode={'full' if recomputes else 'none'}")
    (ours,) = first_steps(folder, finetuning(folder, name, *overrides))
    script = pathlib.Path(__file__).with_name("transformers_steps.py")
    theirs = Process(folder, [sys.executable, script, model(name), kind, str(TOKENS), str(int(recomputes))]).finish()
    return ours.counts(), theirs.counts()


def steps_by_optimizer(folder, kind):
    """Returns a step of 1B with AdamW and one with AdamW8bit, which has bf16 weights if all are trained."""
    common, compact = [f"adapter.kind={kind}"], ["optimizer.name=AdamW8bit"]
    if kind == "none":
        compact.append("training.dtype=bfloat16")
    runs = [first_steps(folder, finetuning(folder, "1B", *common, *overrides))[0] for overrides in ([], compact)]
    return [run.counts().third_step() for run in runs]


def generation(folder, path, **device):
    """Continues a prompt of 1,000 tokens with the defaults."""
    command = [program(folder, "generate"), f"generate.model={path}", f"generate.prompt={'a' * 1000}"]
    return Process(folder, [*command, "generate.max_new_tokens=4", "generate.seed=1"], **device)


def complete(port, requests, tokens, prefix=""):
    generator = random.Random(requests)
    prompts = [prefix + letters(generator, 200) for _ in range(requests)]
    body = {"prompt": prompts, "max_tokens": tokens, "logit_bias": {"100": 100}}
    url = f"http://127.0.0.1:{port}/v1/completions"
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=600) as response:
        assert json.load(response)["usage"]["completion_tokens"] == requests * tokens


def decode_steps(folder, name, **device):
    """Returns a decode step of the server for 1 request and one for 32, each with about 200 cached tokens."""
    port, tokens, steps = reserve_port(), 24, []
    with Process(folder, [program(folder, "serve"), f"serve.models={model(name)}", f"serve.port={port}"], **device) as server:
        server.wait_for(f":{port}")
        for requests in 1, 32:
            complete(port, requests, tokens)
            steps.append(server.counts().forward_passes(layers_of(name))[3 - tokens])  # all are prefilled, and none has ended
    return steps


def long_decode_step(folder, name, requests, **device):
    """Returns a decode step at about LONG_CONTEXT tokens, and the bytes of the weights and of the cache that its requests see.

    The prompts share a prefix to shorten the prefill. That does not change the count: each request reads all of its keys.
    """
    port, tokens, options = reserve_port(), 24, MODELS[name][1]
    with Process(folder, [program(folder, "serve"), f"serve.models={model(name)}", f"serve.port={port}"], **device) as server:
        server.wait_for(f":{port}")
        complete(port, requests, tokens, prefix="a" * (LONG_CONTEXT - 200))
        counts = server.counts()
    head_flops = 2 * requests * options["hidden_size"] * options["vocab_size"]
    step = counts.between("gemm", str(head_flops))[1]  # all are prefilled, and none has ended
    kv_width = options["hidden_size"] // options["num_attention_heads"] * options["num_key_value_heads"]
    return step, weight_bytes(name) + requests * LONG_CONTEXT * layers_of(name) * 2 * kv_width * 2
