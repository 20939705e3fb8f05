"""A fine-tune exported as F32 gives the same greedy responses in Ollama as in `rhea chat`. Only the temperature is overridden."""

import os
import subprocess

import pytest
from common import ROOT, chat, export, rhea

pytestmark = [pytest.mark.named("ollama_answers"), pytest.mark.long, pytest.mark.network]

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


def test_ollama_responds_as_rhea_chat(tmp_path, ollama):
    """RHEA_DICTIONARY_RUN names a finished run to check, such as outputs/dictionary."""
    run = os.environ.get("RHEA_DICTIONARY_RUN") or train(tmp_path)
    export(run, tmp_path / "tuned.gguf")
    ollama.create("tuned", tmp_path / "tuned.Modelfile")
    assert not [word for word in WORDS if not same_response(run, f'What does "{word}" mean?', ollama)]
