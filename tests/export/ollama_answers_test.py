#!/usr/bin/env python3
"""A fine-tune exported as F32 gives the same greedy responses in Ollama as in `rhea chat`. Only the temperature is overridden.

ollama_answers_test.py [RUN]     without RUN, it first trains the README's fine-tune
"""

import pathlib
import subprocess
import sys

from common import ROOT, chat, export, require, rhea, scratch
from ollama_server import Ollama

WORDS = ["harbor", "whisper", "fragile", "lantern", "negotiate", "glacier", "stubborn", "orchard", "quickly", "compass"]
MAX_TOKENS = 200


def train(folder):
    data = folder / "dictionary.jsonl"
    data.write_bytes(subprocess.check_output([ROOT / "tools/dictionary_chats.sh", "500"]))
    rhea(
        "run",
        "finetune",
        "--config",
        "finetune/first_run",
        f"dataset.path={data}",
        f"job.dump_folder={folder}/run",
        f"dataset.cache_folder={folder}/cache",
        timeout=1400,
    )
    return folder / "run"


def same_response(run, question, ollama):
    ours = rhea("chat", run, "chat.temperature=0", f"chat.max_new_tokens={MAX_TOKENS}", input=question + "\n")
    # Greedy decoding can repeat itself forever. Only then does Ollama get a length limit too.
    limit = {"num_predict": MAX_TOKENS} if "chat.max_new_tokens" in ours.stderr else {}
    expected, found = ours.stdout.strip(), ollama.answer("tuned", chat(question), **limit)[0].strip()
    print(f"{question}\n  rhea chat: {expected!r}\n  Ollama:    {found!r}", flush=True)
    return bool(expected) and found == expected


def main(folder):
    run = sys.argv[1] if sys.argv[1:] else train(folder)
    export(run, folder / "tuned.gguf")
    with Ollama(folder) as ollama:
        ollama.create("tuned", folder / "tuned.Modelfile")
        same = sum(same_response(run, f'What does "{word}" mean?', ollama) for word in WORDS)
    print(f"{same} of {len(WORDS)} responses are the same")
    require(same == len(WORDS), "Ollama responds differently from rhea chat")


if __name__ == "__main__":
    with scratch() as FOLDER:
        main(pathlib.Path(FOLDER))
