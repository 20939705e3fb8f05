"""Times a LoRA step of a random Llama in Rhea, and in transformers with PEFT, on the same GPU and as many tokens."""

import statistics
import time

import tiny_base
import workloads
from program import metrics

WARM_UP, STEPS = 3, 13
LEAST_GIB_FOR_1B = 20  # PEFT holds all logits in fp32, several times
TINY = workloads.sizes(layers=2, dim=64, hidden=128, heads=2, kv_heads=2, vocab=tiny_base.VOCAB)


def write_random_llama(folder, sizes):
    import torch  # noqa: PLC0415 (these take seconds)
    import transformers  # noqa: PLC0415

    config = transformers.AutoConfig.for_model("llama", max_position_embeddings=4096, bos_token_id=0, eos_token_id=2, **sizes)
    transformers.AutoModelForCausalLM.from_config(config, dtype=torch.bfloat16).save_pretrained(folder)
    tiny_base.write_tokenizer(folder)


def speed_of_rhea(side, model, tokens):
    data = [f"dataset.path={workloads.data(side.folder, 'text')}", "dataset.packing=concat", f"training.seq_len={tokens}"]
    batch = [f"training.steps={STEPS}", "training.local_batch_size=1", "training.global_batch_size=1"]
    lora = ["adapter.rank=16", "adapter.train_tokens=none", "adapter.replay=0", "activation_checkpoint.mode=none"]
    only_steps = ["validation.enable=false", "checkpoint.enable=false", "eval.enable=false", "result.answers=0"]
    side.train("finetune", f"model.path={model}", "training.mixed_precision_param=auto", *data, *batch, *lora, *only_steps)
    return statistics.median([line["tps"] for line in metrics(side.folder / "run") if "tps" in line][WARM_UP:])


def speed_of_peft(model, tokens, device):
    import transformers_steps  # noqa: PLC0415

    step = transformers_steps.prepare_step(model, "lora", tokens, recomputes=False, device=device)
    seconds = []
    for _ in range(STEPS):
        start = time.perf_counter()
        step().item()  # waits for the device
        seconds.append(time.perf_counter() - start)
    return tokens / statistics.median(seconds[WARM_UP:])


def compare_speed(side, free_gib, is_mock):
    """Returns a line for the table. Python's torch cannot use the mock, so PEFT then runs on the CPU."""
    name = "1B" if free_gib >= LEAST_GIB_FOR_1B else "135M"
    name, sizes, tokens = ("tiny", TINY, 128) if is_mock else (name, workloads.MODELS[name][1], 2048)
    write_random_llama(side.folder / "llama", sizes)
    ours = speed_of_rhea(side, side.folder / "llama", tokens)
    try:
        theirs = speed_of_peft(side.folder / "llama", tokens, "cpu" if is_mock else "cuda")
    except (RuntimeError, AssertionError) as error:  # the torch of .venv need not be the one that Rhea was built with
        return f"{name} Llama, {tokens} tokens: Rhea {ours:,.0f} tokens/s. PEFT did not run: {str(error).splitlines()[0]}"
    line = f"{name} Llama, {tokens} tokens: Rhea {ours:,.0f} tokens/s, PEFT {theirs:,.0f} without torch.compile"
    return f"{line} (both on the CPU)" if is_mock else f"{line}: {ours / theirs:.2f} times as fast"
