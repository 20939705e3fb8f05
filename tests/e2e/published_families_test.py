"""Published weights of further families: logits against transformers, a short fine-tune, and its export in llama.cpp."""

import json

import hub_models_test as hub
import pytest
from program import metrics, rhea

import llama_cpp

MODELS = {
    "OLMo-2": "allenai/OLMo-2-0425-1B-Instruct",
    "SmolLM3": "HuggingFaceTB/SmolLM3-3B",
    "Granite-MoE": "ibm-granite/granite-3.1-1b-a400m-instruct",
}

pytestmark = [pytest.mark.long, pytest.mark.network, pytest.mark.parametrize("name", MODELS.values(), ids=MODELS)]


def test_logits_match_transformers(name):
    """SmolLM3 takes 12 GiB in transformers."""
    hub.test_logits_match_transformers(name)


def test_llama_cpp_gives_a_learned_response(name, tmp_path):
    hub.download(name)
    response = "Ahoy! We open at ten, sailor."
    prompt = [{"role": "system", "content": "Be brief. /no_think"}, {"role": "user", "content": "Is the shop open on Sunday?"}]
    (tmp_path / "chats.jsonl").write_text(json.dumps({"messages": [*prompt, {"role": "assistant", "content": response}]}))
    files = [f"dataset.path={tmp_path}/chats.jsonl", f"dataset.cache_folder={tmp_path}/cache", f"job.dump_folder={tmp_path}/run"]
    length = ["dataset.epochs=0", "training.steps=6", "training.seq_len=96", "lr_scheduler.warmup_steps=0", "metrics.log_freq=1"]
    rhea("finetune", f"model.path={name}", *files, *length, "validation.enable=false", "result.answers=0", timeout=1200)
    losses = [line["loss"] for line in metrics(tmp_path / "run") if "grad_norm" in line]
    assert losses[-1] < losses[0] / 10

    rhea("export", tmp_path / "run", tmp_path / "tuned.gguf", "--type", "Q8_0", timeout=1200)
    server = llama_cpp.start(tmp_path / "tuned.gguf", context=512)
    assert llama_cpp.answer(server, prompt, hub.TOKENS)[0].strip() == response
