"""Two tensor-parallel ranks that accumulate 4 microbatches, against PyTorch's parallelize_module with loss_parallel."""

import json
import math
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/e2e"), str(ROOT / "benchmarks")]

STEPS, MICROBATCHES, ROWS, SEQ, VOCAB, LR, MAX_NORM = 20, 4, 2, 32, 273, 3e-3, 0.3


def llama3_scaled(frequencies):
    smooth = ((8192 * frequencies / (2 * math.pi) - 1) / (4 - 1)).clamp(0, 1)
    return frequencies * (smooth + (1 - smooth) / 8)


def train_with_pytorch(folder):
    import pytorch_parallel as baseline
    import torch
    from safetensors.torch import load_file
    from tokenizers import Tokenizer

    torch.distributed.init_process_group("gloo")
    shape = baseline.Shape(dim=32, layers=2, heads=2, hidden=96, vocab=VOCAB)
    model = baseline.Llama(shape, SEQ, llama3_scaled(baseline.rope_frequencies(16)), range(2))
    model.load_state_dict(load_file(next((folder / "start/checkpoint/step-1").glob("model-*"))))
    step = baseline.tensor_parallel(model)
    optimizer = torch.optim.AdamW(model.parameters(), lr=LR, betas=(0.9, 0.95), weight_decay=0.1)
    ids = Tokenizer.from_file(str(folder / "tokenizer.json")).encode((folder / "book.txt").read_text()).ids
    sequences = torch.tensor(ids).unfold(0, SEQ + 1, SEQ)
    found = []
    for tokens in sequences[: STEPS * MICROBATCHES * ROWS].view(STEPS, MICROBATCHES, ROWS, -1):
        found.append((step(tokens).item(), baseline.clip(model, MAX_NORM, is_pipelined=False)))
        optimizer.step()
        optimizer.zero_grad()
    if torch.distributed.get_rank() == 0:
        (folder / "pytorch.json").write_text(json.dumps(found))
    torch.distributed.destroy_process_group()


def compare(folder):
    from program import WORDS, losses, require, rhea, tiny
    from tiny_base import write_tokenizer

    write_tokenizer(folder)
    (folder / "book.txt").write_text(" ".join(WORDS[i * i % len(WORDS)] for i in range(3000)))
    settings = f"""dataset.path={folder}/book.txt tokenizer.path={folder}/tokenizer.json model.vocab_size={VOCAB}
        dataset.shuffle=false dataset.add_bos=false dataset.add_eos=false model.document_mask=false training.seq_len={SEQ}
        training.local_batch_size={ROWS} training.global_batch_size={MICROBATCHES * ROWS} training.max_norm={MAX_NORM}
        lr_scheduler.warmup_steps=0 lr_scheduler.min_lr_factor=1 checkpoint.enable=true""".split()
    rhea("pretrain", *tiny(folder, job__dump_folder=folder / "start", training__steps=1, optimizer__lr=1e-30), *settings)
    parallel = tiny(folder, training__steps=STEPS, optimizer__lr=LR, parallelism__tensor_parallel_degree=2)
    rhea("run", "pretrain", "--nproc=2", *parallel, *settings, env={"OMP_NUM_THREADS": "1"})
    launcher = [sys.executable, "-m", "torch.distributed.run", "--standalone", "--local-addr=127.0.0.1", "--nproc-per-node=2"]
    subprocess.run([*launcher, __file__, folder], check=True, env=os.environ | {"OMP_NUM_THREADS": "1"})
    theirs = json.loads((folder / "pytorch.json").read_text())
    pairs = list(zip(losses(folder / "run").values(), theirs, strict=True))
    loss_error, norm_error = (max(abs(ours[i] / wanted[i] - 1) for ours, wanted in pairs) for i in (0, 1))
    require(loss_error <= 1e-5 and norm_error <= 1e-4, f"losses and gradient norms differ: {pairs}")
    require(min(norm for _, norm in theirs) > MAX_NORM, "clipping is not active")
    print(f"{STEPS} losses within {loss_error:.1e}, gradient norms within {norm_error:.1e}")


def test_tensor_parallelism_equals_that_of_pytorch(tmp_path):
    compare(tmp_path)


if __name__ == "__main__":  # a rank of PyTorch
    train_with_pytorch(pathlib.Path(sys.argv[1]))
