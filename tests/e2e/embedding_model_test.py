"""examples/recipes/embedding.cpp on a published model: it raises the recall, and transformers with PEFT agrees."""

import json
import random
import subprocess

import pytest
from embedding_setup import EXAMPLE, own_scores, reference_scores, write_pairs
from program import ROOT, rhea

pytestmark = [pytest.mark.long, pytest.mark.network]


def test_a_pretrained_model_learns_to_find_the_meanings_of_words(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    base = "HuggingFaceTB/SmolLM2-135M"
    chats = subprocess.check_output([ROOT / "tools/dictionary_chats.sh", "2000"], text=True).splitlines()
    entries = [json.loads(chat)["messages"][1]["content"] for chat in chats]
    pairs = [(entry.split(" (", 1)[0], entry.split("): ", 1)[1]) for entry in entries]
    random.Random(0).shuffle(pairs)
    held_out = pairs[:256]
    write_pairs("pairs.jsonl", pairs[256:])
    rhea("run", EXAMPLE, f"model.path={base}", "embedding.pairs=pairs.jsonl", "job.dump_folder=run", timeout=1400)
    loss, recall = reference_scores(base, "run", held_out)
    _, recall_of_base = reference_scores(base, "run", held_out, is_trained=False)
    print(f"recall@10 among {len(held_out)}: {recall:.3f}, and {recall_of_base:.3f} for the base")
    assert recall > recall_of_base + 0.2
    own = own_scores("run", held_out, f"model.path={base}", "training.mixed_precision_param=float32")
    assert own == pytest.approx((loss, recall), rel=1e-3)
