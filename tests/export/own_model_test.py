"""A model that was pre-trained and fine-tuned with the defaults responds in llama.cpp as in `rhea chat`."""

import json
import pathlib

from common import chat
from llama_cpp import answer, start
from program import WORDS, rhea


def test_llama_cpp_responds_as_rhea_chat(folder):
    root = pathlib.Path(folder)
    chats = [{"prompt": f"{first} {word}?", "completion": f"{word} jumps"} for first in WORDS[:12] for word in ("fox", "dog")]
    (root / "chats.jsonl").write_text("".join(json.dumps(record) + "\n" for record in chats * 8))
    budget = "training.max_tokens=50000"
    rhea("pretrain", "--config", "llama3/auto", "dataset.path=texts.jsonl", budget, "job.dump_folder=base", cwd=root)
    rhea("finetune", "model.path=base", "dataset.path=chats.jsonl", "job.dump_folder=chat", cwd=root)
    rhea("export", "chat", "chat.gguf", cwd=root)
    server = start(root / "chat.gguf", threads=1, context=128)
    for word in ("fox", "dog"):
        ours = rhea("chat", "chat", input=f"the {word}?\n", cwd=root).stdout.strip()
        assert answer(server, chat(f"the {word}?"), 20)[0] == ours == f"{word} jumps"
