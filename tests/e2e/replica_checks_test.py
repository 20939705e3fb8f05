"""Replicas never train together on different inputs or weights, and start from the right folders."""
import json
import mmap
import os
import pathlib
import re
import shutil
import signal

import pytest
from program import losses, require, rhea, tensors, tiny
from replica_job import LIMIT, Job

pytestmark = pytest.mark.timing

LOWEST_BIT, TOP_EXPONENT_BIT, SIGN_BIT = 0, 30, 31


class PatientJob(Job):
    """Keeps a replica in the quorum while flip_a_bit() has it suspended."""

    lighthouse_options = ["--heartbeat_timeout_ms=60000"]


def pretrain(folder, name="base", **overrides):
    run = pathlib.Path(folder) / name
    rhea("run", "pretrain", *tiny(folder, job__dump_folder=run, checkpoint__enable="true", **{"training__steps": 2, **overrides}))
    return run


def require_exit(job, number, status, *phrases):
    found = job.processes[number].wait(LIMIT)
    error = job.log(number).splitlines()[-1]
    require(found == status and all(phrase in error for phrase in phrases),
            f"replica {number}: expected exit {status} and {phrases}, got exit {found}:\n{job.tail(number)}")


def copy_texts(folder, name, edit):
    path = pathlib.Path(folder) / name
    path.write_text(edit((pathlib.Path(folder) / "texts.jsonl").read_text()))
    return path


def different_inputs_are_rejected(folder):
    """Inputs are compared by content: a copy under another path joins."""
    base = pretrain(folder)
    renumbered = shutil.copytree(base / "tokenizer", f"{folder}/renumbered")
    tokenizer = json.loads((base / "tokenizer/tokenizer.json").read_text())
    vocab = tokenizer["model"]["vocab"]
    vocab["a"], vocab["e"] = vocab["e"], vocab["a"]
    pathlib.Path(renumbered, "tokenizer.json").write_text(json.dumps(tokenizer))
    incomplete = copy_texts(folder, "incomplete.jsonl", lambda text: text.partition("\n")[2])
    job = Job(folder, "job", 2, started=1, tokenizer__path=base / "tokenizer")
    job.wait_for_steps()
    for override, named in ((f"dataset.path={incomplete}", "dataset = 300 documents"),
                            (f"tokenizer.path={renumbered}", "tokenizer = hash"),
                            (f"checkpoint.initial_load_path={base}/checkpoint/step-2", "initial weights")):
        job.processes[1:] = [job.start(1, override)]
        require_exit(job, 1, 2, named)
        job.wait_for_steps([0])
    job.processes[1] = job.start(1, f"dataset.path={copy_texts(folder, 'copy.jsonl', str)}")
    job.wait_for_steps()
    job.end()


def a_tie_at_the_start_stops_both(folder):
    """Swapped words keep all document lengths, so only the hash of the tokens finds them."""
    def swap_last_words(text):
        documents = [json.loads(line)["text"].split() for line in text.splitlines()]
        return "".join(json.dumps({"text": " ".join([*words[:-2], words[-1], words[-2]])}) + "\n" for words in documents)

    base = pretrain(folder)
    for override, named in ((f"checkpoint.initial_load_path={base}/checkpoint/step-2", "initial weights"),
                            (f"dataset.path={copy_texts(folder, 'swapped.jsonl', swap_last_words)}", "dataset tokens")):
        job = Job(folder, named.split()[0], 2, steps=5, min_replicas=2, started=1, tokenizer__path=base / "tokenizer")
        job.processes.append(job.start(1, override))
        for number in range(2):
            require_exit(job, number, 2, named)
        require(not job.checkpoints(), "a replica saved a checkpoint")
        job.end()


def initial_weight_bytes(folder):
    """Returns the start of a matrix that every token passes through. With a learning rate of 0 it keeps these bytes."""
    return tensors(pretrain(folder, optimizer__lr=0) / "checkpoint/step-2")["model:output.weight"][:256]


def resident_ranges(process):
    """Yields the address ranges of anonymous writable memory, without untouched pages where the kernel tells them."""
    proc = pathlib.Path(f"/proc/{process.pid}")
    for place in re.findall(r"^(\w+)-(\w+) rw-p [^/\n]*$", (proc / "maps").read_text(), re.MULTILINE):
        begin, end = (int(address, 16) for address in place)
        if not (proc / "pagemap").exists():
            yield begin, end
            continue
        with open(proc / "pagemap", "rb", buffering=0) as pagemap:  # 8 bytes per page; the top bit means present
            pagemap.seek(begin // mmap.PAGESIZE * 8)
            for pages in re.finditer(rb"[\x80-\xff]+", pagemap.read((end - begin) // mmap.PAGESIZE * 8)[7::8]):
                yield begin + pages.start() * mmap.PAGESIZE, begin + pages.end() * mmap.PAGESIZE


def flip_a_bit(process, pattern, bit):
    """Flips a bit of the first float wherever the process has these bytes in memory."""
    flipped = (int.from_bytes(pattern[:4], "little") ^ 1 << bit).to_bytes(4, "little")
    found = 0
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)
    with open(f"/proc/{process.pid}/mem", "r+b", buffering=0) as memory:
        for begin, end in resident_ranges(process):
            memory.seek(begin)
            content, at = memory.read(end - begin), -1
            while (at := content.find(pattern, at + 1)) >= 0:
                memory.seek(begin + at)
                memory.write(flipped)
                found += 1
    process.send_signal(signal.SIGCONT)
    require(found, "the weights were not found in memory")


def corrupt_and_heal(job, pattern, bit):
    seen = job.log(0).count("weight checksum mismatch on replica-0")
    flip_a_bit(job.processes[0], pattern, bit)
    job.wait_for(lambda: job.log(0).count("weight checksum mismatch on replica-0") > seen, "the mismatch")
    job.wait_for_steps()
    require(job.log(1).count("checksum mismatch") == seen + 1, f"expected one more mismatch:\n{job.tail(1)}")


def a_flipped_bit_is_found(folder):
    """The first replica is outvoted like any other. No corrupt step is committed, and the third mismatch evicts it."""
    pattern = initial_weight_bytes(folder)
    job = PatientJob(folder, "job", 3, optimizer__lr=0)
    job.wait_for_steps()
    corrupt_and_heal(job, pattern, TOP_EXPONENT_BIT)
    corrupt_and_heal(job, pattern, LOWEST_BIT)
    flip_a_bit(job.processes[0], pattern, SIGN_BIT)
    require_exit(job, 0, 2, "evicted after 3 mismatches", "CPU capability", "libtorch")
    job.wait_for_steps([1, 2])
    job.end()
    wanted = losses(pretrain(folder, "alone", optimizer__lr=0, training__global_batch_size=6, training__steps=job.step(1)))
    for step, line in job.logged(1).items():
        require(abs(line["loss"] - wanted[step][0]) < 1e-5, f"step {step}: loss {line['loss']} instead of {wanted[step][0]}")


def diloco_drops_the_round_of_a_corrupt_replica(folder):
    class DilocoJob(PatientJob):
        recipe = "pretrain_diloco"

    pattern = initial_weight_bytes(folder)
    job = DilocoJob(folder, "job", 3, optimizer__lr=0, fault_tolerance__sync_steps=2)
    job.wait_for_steps()
    begun = job.step(1)
    corrupt_and_heal(job, pattern, SIGN_BIT)
    job.end()
    rounds = job.logged(1)
    tokens = [rounds[step]["tokens"] - rounds[step - 1]["tokens"] for step in rounds if step > begun]
    require(min(tokens) < max(tokens), "every round counted the corrupt replica's work")


def a_weight_tie_stops_both(folder):
    pattern = initial_weight_bytes(folder)
    job = PatientJob(folder, "job", 2, optimizer__lr=0)
    job.wait_for_steps()
    flip_a_bit(job.processes[0], pattern, SIGN_BIT)
    for number in range(2):
        require_exit(job, number, 1, "no majority", "replica-0", "replica-1", "last checkpoint")
    require(not job.checkpoints(), "a replica saved its weights after the tie")
    job.end()


def a_job_may_be_named_like_a_replica(folder):
    """The replica's own folder still resumes, with or without its saved config."""
    job = Job(folder, "replica-0", 1, steps=2)
    job.wait_for(lambda: job.processes[0].poll() == 0, "the end")
    require(job.step(0) == 2, f"nothing was trained:\n{job.tail(0)}")
    rhea("resume", job.run(0), "training.steps=3")
    job.processes[0] = job.start(0, f"job.dump_folder={job.run(0)}/", "training.steps=4")
    job.finish()
    tokens = [line["tokens"] for line in job.logged(0).values()]
    require(tokens == [64, 128, 192, 256] and job.checkpoints()[-1].name == "step-4", f"tokens after each step: {tokens}")


def a_run_folder_gives_the_initial_weights(folder):
    base = pretrain(folder)
    found = Job(folder, "job", 1, steps=2, optimizer__lr=0, checkpoint__initial_load_path=base).finish()
    wanted = tensors(base / "checkpoint/step-2")
    require(all(found[name] == wanted[name] for name in wanted if name.startswith("model:")), "the weights were not loaded")
