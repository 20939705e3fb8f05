"""What a training run promises, seen from outside: determinism, resuming, ranks, memory, stopping, files."""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import pytest
from program import BIN, LONG, ROOT, losses, metrics, require, rhea, small, tiny, write_texts

pytestmark = pytest.mark.scalable


def same_bits_twice(folder):
    """On two threads, with a model large enough for the kernels to use both."""
    def train(name, **overrides):
        rhea("run", "pretrain", *small(folder, **overrides, training__steps=8, job__dump_folder=f"{folder}/{name}"), env={"OMP_NUM_THREADS": "2"})
        return losses(f"{folder}/{name}")

    first = train("a")
    require(first == train("b"), "two equal runs differ")
    require(first != train("c", debug__seed=43), "the seed changes nothing")


def two_ranks_are_one(folder):
    common = dict(training__steps=10, training__global_batch_size=8, checkpoint__enable="true", optimizer__name="SGD", optimizer__lr=0.1,
                  training__max_norm=0)
    rhea("run", "pretrain", *tiny(folder, **common, job__dump_folder=f"{folder}/one"))
    rhea("run", "pretrain", "--nproc", "2", *tiny(folder, **common, job__dump_folder=f"{folder}/two"))
    one, two = losses(f"{folder}/one"), losses(f"{folder}/two")
    require(one.keys() == two.keys(), "other steps were logged")
    for step in one:
        for a, b in zip(one[step], two[step]):
            require(abs(a - b) <= 2e-5 * abs(a), f"step {step}: {one[step]} on one rank, {two[step]} on two")


def resumes_on_other_ranks(folder, packing="concat"):
    common = dict(training__global_batch_size=8, checkpoint__enable="true", lr_scheduler__total_steps=12, dataset__packing=packing)
    whole, parts = f"{folder}/whole-{packing}", f"{folder}/parts-{packing}"
    rhea("run", "pretrain", *tiny(folder, **common, training__steps=12, job__dump_folder=whole))
    rhea("run", "pretrain", "--nproc", "2", *tiny(folder, **common, training__steps=6, job__dump_folder=parts))
    rhea("run", "pretrain", *tiny(folder, **common, training__steps=12, job__dump_folder=parts))
    whole, parts = losses(whole), losses(parts)
    require(whole.keys() == parts.keys(), f"steps {sorted(parts)} instead of {sorted(whole)}")
    for step in whole:
        require(abs(whole[step][0] - parts[step][0]) <= 1e-4 * whole[step][0], f"step {step}: {whole[step]} and {parts[step]}")


def packs_whole_documents(folder):
    resumes_on_other_ranks(folder, "best_fit")
    said = rhea("run", "pretrain", *tiny(folder, dataset__packing="first_fit", dataset__overlong="drop", training__steps=2)).stderr
    require("packing first_fit: " in said and "are longer than a sequence and dropped" in said, f"nothing is said of the packing:\n{said}")
    refused = rhea("run", "pretrain", *tiny(folder, **dict(dataset__packing="best_fit", checkpoint__enable="true", training__steps=13,
                                                            job__dump_folder=f"{folder}/whole-best_fit", training__seq_len=64)), check=False)
    require(refused.returncode == 1 and "cannot continue where it was" in refused.stderr, f"another row length went on:\n{refused.stderr}")


def mixes_data_sets(folder):
    os.rename(write_texts(folder, seed=2), f"{folder}/others.jsonl")
    write_texts(folder)
    common = dict(dataset__path=f"{folder}/texts.jsonl,{folder}/others.jsonl", dataset__weights="3,1", checkpoint__enable="true",
                  lr_scheduler__total_steps=10, validation__enable="true", validation__freq=5, validation__share=0.1)
    whole = rhea("run", "pretrain", *tiny(folder, **common, training__steps=10, job__dump_folder=f"{folder}/mixed")).stderr
    require("mixture: 75.00 % of the sequences from" in whole, f"nothing is said of the mixture:\n{whole}")
    for steps in (4, 10):
        rhea("run", "pretrain", *tiny(folder, **common, training__steps=steps, job__dump_folder=f"{folder}/mixed-in-parts"))
    require(losses(f"{folder}/mixed") == losses(f"{folder}/mixed-in-parts"), "a mixture that was stopped went on otherwise")
    rhea("run", "pretrain", "--config", f"{folder}/mixed/config.toml", f"job.dump_folder={folder}/mixed-again")
    require(losses(f"{folder}/mixed") == losses(f"{folder}/mixed-again"), "config.toml gives another mixture")


def memory_does_not_grow_with_microbatches(folder):
    def peak(microbatches):
        run = f"{folder}/memory{microbatches}"
        rhea("run", "pretrain", *tiny(folder, training__steps=3 if LONG else 1, training__seq_len=256, training__local_batch_size=4, model__flavor="debugmodel",
                                       training__global_batch_size=4 * microbatches, job__dump_folder=run))
        return max(line["memory_gib"] for line in metrics(run) if "loss" in line)

    # The heap's holes differ from run to run by some ten MiB. A microbatch that is kept costs more than that: 4 x 256 positions in
    # six layers are 25 MiB of activations alone.
    two, ten = peak(2), peak(10)
    require(ten - two <= 0.1, f"peak memory {two:.3f} GiB with 2 microbatches, {ten:.3f} with 10")
    print(f"  peak {two:.3f} GiB with 2 microbatches, {ten:.3f} with 10")


def stops_on_a_signal_and_goes_on(folder):
    overrides = tiny(folder, training__steps=100000, checkpoint__enable="true", checkpoint__interval=100000, job__dump_folder=f"{folder}/stopped")
    process = subprocess.Popen([BIN / "rhea", "run", "pretrain", *overrides], stderr=subprocess.PIPE, text=True)
    deadline = time.time() + 60
    while not os.path.exists(f"{folder}/stopped/metrics.jsonl") or not metrics(f"{folder}/stopped"):
        require(time.time() < deadline, "no step within a minute")
        time.sleep(0.05)
    process.send_signal(signal.SIGTERM)
    _, stderr = process.communicate(timeout=60)
    require(process.returncode == 75, f"SIGTERM ended the run with {process.returncode}")
    require("to continue: run the same command" in stderr, f"no word on how to go on:\n{stderr}")
    last = max(losses(f"{folder}/stopped"))
    require(os.path.isdir(f"{folder}/stopped/checkpoint/step-{last}"), f"no checkpoint of step {last}")


def a_dead_rank_ends_the_job(folder):
    overrides = tiny(folder, training__steps=100000, job__dump_folder=f"{folder}/dead")
    process = subprocess.Popen([BIN / "rhea", "run", "pretrain", "--nproc", "2", *overrides], stderr=subprocess.PIPE, text=True)
    deadline = time.time() + 60
    while not os.path.exists(f"{folder}/dead/metrics.jsonl") or not metrics(f"{folder}/dead"):
        require(time.time() < deadline, "no step within a minute")
        time.sleep(0.05)
    children = subprocess.run(["pgrep", "-P", str(process.pid)], capture_output=True, text=True).stdout.split()
    os.kill(int(children[1]), signal.SIGKILL)
    _, stderr = process.communicate(timeout=60)
    require(process.returncode != 0 and "rank 1 was killed by signal 9" in stderr, f"status {process.returncode}:\n{stderr}")


def all_precisions_and_options_train(folder):
    variants = [
        dict(training__mixed_precision_param="bfloat16"),
        dict(training__mixed_precision_param="float16"),
        dict(activation_checkpoint__mode="full"),
        dict(activation_checkpoint__mode="selective"),
        dict(model__name="gpt2"),
        dict(model__qk_norm="true", model__tie_embeddings="true", model__depth_init="false", model__document_mask="false"),
        dict(optimizer__decay_parameters="matrices", training__norm_type="inf", lr_scheduler__decay_type="cosine"),
    ]
    first = None
    for number, variant in enumerate(variants):
        run = f"{folder}/variant{number}"
        rhea("run", "pretrain", *tiny(folder, **variant, optimizer__lr=0.01, training__steps=12, job__dump_folder=run))
        found = losses(run)
        require(found[12][0] < found[1][0], f"{variant}: the loss went from {found[1][0]} to {found[12][0]}")
        if "activation_checkpoint__mode" in variant:
            first = first or found
            require(found == first, "recomputing other layers changed the bits")


def skips_outliers(folder):
    """The guard judges once 128 steps have passed. Where nothing is learned, one loss in six is a deviation above the others."""
    run = f"{folder}/guarded"
    said = rhea("run", "pretrain", *tiny(folder, training__steps=180, optimizer__skip_loss_zscore=1, optimizer__lr=1e-9, metrics__log_freq=180, job__dump_folder=run)).stderr
    skipped = [int(step) for step in re.findall(r"step (\d+): update skipped: the loss or the gradient norm is an outlier", said)]
    require(skipped and min(skipped) > 128 and metrics(run)[-1]["skipped"] == len(skipped), f"skipped {skipped}:\n{said}")


def tells_where_the_time_went(folder):
    said = rhea("run", "pretrain", "--nproc", "2", *tiny(folder, training__steps=4), "--profiling.summary").stdout
    rows = {name.strip(): (float(ms), float(share)) for name, ms, share in re.findall(r"^  (\S[\w ]*?) +([\d.]+) ms +([\d.]+) %", said, re.MULTILINE)}
    require("mean of 3 steps" in said and {"matmul", "attention", "loss", "optimizer", "communication", "other", "a step"} <= rows.keys(), f"no summary:\n{said}")
    whole, share = rows.pop("a step")
    require(share == 100 and abs(sum(ms for ms, _ in rows.values()) - whole) < 0.01 * len(rows) + 1e-3 * whole, f"the rows are not the step:\n{said}")
    alone = rhea("run", "pretrain", *tiny(folder, training__steps=1, job__dump_folder=f"{folder}/alone"), "profiling.summary=true")
    require("a step" not in alone.stdout and "the first step of a run is left out" in alone.stderr, "one step has a summary")


def budgets_end_the_run(folder):
    for number, (override, expected) in enumerate([(dict(training__max_tokens=200), 4), (dict(training__max_flops=1), 1),
                                                   (dict(training__target_loss=100), 1), (dict(dataset__epochs=1, training__steps=100000), None)]):
        run = f"{folder}/budget{number}"
        rhea("run", "pretrain", *tiny(folder, **override, job__dump_folder=run))
        steps = max(losses(run))
        require(expected is None and 1 < steps < 10000 or steps == expected, f"{override} ended after step {steps}, not {expected}")


@pytest.mark.core
def says_when_nothing_was_trained(folder):
    """Rows so short that none of the first steps' has a target: an error, and no line speaks of a loss."""
    path = pathlib.Path(folder) / "long.jsonl"
    rhea("tokenize", "--train", 300, "--output", f"{folder}/tokenizer", f"{folder}/texts.jsonl")
    path.write_text(json.dumps({"question": "word " * 3000, "answer": "yes"}) + "\n")
    values = tiny(folder, training__steps=3, training__seq_len=8, dataset__path=path, dataset__format="instruct", dataset__column_map="output=answer",
                   dataset__prompt_template="{{ question }}", dataset__packing="concat", job__dump_folder=f"{folder}/untrained",
                   tokenizer__path=f"{folder}/tokenizer", metrics__final_plot="true")
    result = rhea("run", "pretrain", *values, check=False)
    said = result.stdout + result.stderr
    require(result.returncode == 2, said)
    require("nothing was trained: all 3 steps were skipped" in said and "update skipped: no token of this step is a target" in said, said)
    require("loss: " not in said and "nan" not in said, said)
    require(not losses(f"{folder}/untrained"), "metrics.jsonl has losses of steps without a target")


def test_a_run_whose_every_step_overflows_fails(folder):
    """The gradient of a single label overflows at the first loss scale."""
    few = {"training__seq_len": 1, "training__local_batch_size": 1, "training__global_batch_size": 1, "training__steps": 1}
    values = tiny(folder, **few, model__name="gpt2", training__mixed_precision_param="float16")
    result = rhea("run", "pretrain", *values, check=False)
    assert result.returncode == 2 and "because their fp16 gradients overflowed" in result.stderr, result.stderr


def keeps_the_chat_template(folder):
    """A run's folder is enough to go on with chats: its tokenizer/ has the template, also one that was named."""
    folder = pathlib.Path(folder)
    rhea("tokenize", "--train", 300, "--output", folder / "model", folder / "texts.jsonl")
    (folder / "chats.jsonl").write_text('{"messages": [{"role": "user", "content": "the dog"}, {"role": "assistant", "content": "a fox"}]}\n' * 9)
    named = "{% for m in messages %}{{ m.role }} {{ m.content }}.{% endfor %}{% if add_generation_prompt %}assistant {% endif %}"
    (folder / "named.jinja").write_text(named)
    chat = dict(training__steps=1, dataset__path=folder / "chats.jsonl", dataset__format="chat")
    rhea("run", "pretrain", *tiny(folder, **chat, tokenizer__path=folder / "model", dataset__chat_template=folder / "named.jinja", job__dump_folder=folder / "first"))
    require((folder / "first/tokenizer/chat_template.jinja").read_text() == named, "the named template is not kept")
    rhea("run", "pretrain", *tiny(folder, **chat, tokenizer__path=folder / "first", job__dump_folder=folder / "second"))
    require((folder / "second/tokenizer/chat_template.jinja").read_text() == named, "the tokenizer's own template is not kept")
    require(losses(folder / "first") == losses(folder / "second"), "another template was used")


def writes_what_it_says(folder):
    run = pathlib.Path(folder) / "files"
    arguments = tiny(folder, training__steps=10, validation__enable="true", validation__freq=5, validation__share=0.1, checkpoint__enable="true",
                      metrics__enable_tensorboard="true", profiling__enable_profiling="true", job__dump_folder=run)
    rhea("run", "pretrain", *arguments)
    lines = metrics(run)
    wanted = {"step", "loss", "max_loss", "grad_norm", "lr", "tokens", "tps", "mfu", "memory_gib", "time"}
    require(wanted <= lines[0].keys(), f"metrics.jsonl lacks {wanted - lines[0].keys()}")
    require(sum("validation_loss" in line for line in lines) == 2, "no two validation lines")
    subprocess.run([sys.executable, ROOT / "tests/parity/compare_tensorboard.py", run], check=True)
    trace = json.loads((run / "profile_traces/iteration_10/rank0_trace.json").read_text())
    require(any("mm" in event.get("name", "") for event in trace["traceEvents"]), "no matrix product in the trace")
    text = rhea("run", "generate", f"generate.model={run}", "generate.prompt=the quick", "generate.max_new_tokens=8").stdout
    require(text.startswith("the quick") and len(text) > 12, f"generated {text!r}")
    again = rhea("run", "generate", f"generate.model={run}", "generate.prompt=the quick", "generate.max_new_tokens=8").stdout
    require(text == again, "the same seed wrote another text")
    # The configuration that the run left behind is the run's own.
    rhea("run", "pretrain", "--config", run / "config.toml", f"job.dump_folder={folder}/again", "profiling.enable_profiling=false")
    require(losses(f"{folder}/again") == losses(run), "config.toml gives another run")


@pytest.mark.core
def test_resumes_on_other_ranks(folder):
    resumes_on_other_ranks(folder)
