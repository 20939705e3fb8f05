"""Published models by their names, downloaded from the Hugging Face hub itself: Rhea says what transformers says, and teaches them.
Where the hub cannot be reached, or lacks a model, this test is skipped.
"""
import json
import os

import pytest
from program import require, rhea
from server import serve

import llama_cpp

pytestmark = [pytest.mark.long, pytest.mark.network]

CHAT, TEXT = "HuggingFaceTB/SmolLM2-135M-Instruct", "openai-community/gpt2"
LARGE = "HuggingFaceTB/SmolLM2-1.7B-Instruct"
TOKENS = 40


@pytest.fixture
def folder(tmp_path):
    return tmp_path


@pytest.fixture(scope="module", autouse=True)
def download_models():
    for model in (CHAT, TEXT):
        download(model)


def download(model):
    said = rhea("generate", model, "Once", "generate.max_new_tokens=1", check=False, timeout=600).stderr
    if "cannot be reached" in said or "denies access" in said:
        pytest.skip(said)


def answer_of_transformers(name, prompt):
    os.environ["HF_HUB_OFFLINE"] = "1"  # read when it is imported: it takes what Rhea has downloaded
    import torch
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer, model = AutoTokenizer.from_pretrained(name), AutoModelForCausalLM.from_pretrained(name, dtype=torch.float32).eval()
    if name == CHAT:
        ids = tokenizer.apply_chat_template([{"role": "user", "content": prompt}], add_generation_prompt=True, return_tensors="pt", return_dict=True)
    else:
        ids = tokenizer(prompt, return_tensors="pt")
    with torch.no_grad():
        tokens = model.generate(**ids, max_new_tokens=TOKENS, do_sample=False, pad_token_id=tokenizer.eos_token_id)
    return tokenizer.decode(tokens[0, ids["input_ids"].shape[1] :], skip_special_tokens=True).strip()


def says_what_transformers_says():
    for prompt in ("What is the capital of France?", "Write a haiku about rain."):
        ours = rhea("chat", CHAT, "chat.temperature=0", "chat.dtype=float32", f"chat.max_new_tokens={TOKENS}", input=prompt + "\n").stdout.strip()
        theirs = answer_of_transformers(CHAT, prompt)
        require(ours == theirs, f"{CHAT}: {ours!r}, but transformers: {theirs!r}")
    prompt = "The history of the bicycle begins"
    ours = rhea("generate", TEXT, prompt, "generate.temperature=0", f"generate.max_new_tokens={TOKENS}").stdout
    theirs = answer_of_transformers(TEXT, prompt)
    require(ours.removeprefix(prompt).strip() == theirs, f"{TEXT}: {ours!r}, but transformers: {theirs!r}")


@pytest.mark.parametrize("name", [CHAT, LARGE], ids=["135M", "1.7B"])
def test_logits_match_transformers(name):
    """Compares the log-softmax of each prompt token and of the 20 likeliest tokens at its position. 1.7B takes 7 GiB."""
    download(name)
    prompt = "The rhea is a large flightless bird of South America. It runs fast, and the male hatches the eggs."
    with serve(name, "serve.dtype=float32") as server:
        response = server.call("/v1/completions", {"prompt": prompt, "max_tokens": 0, "echo": True, "logprobs": 20})
    ours = response["choices"][0]["logprobs"]

    import torch
    from transformers import AutoModelForCausalLM, AutoTokenizer

    ids = AutoTokenizer.from_pretrained(name, local_files_only=True)(prompt, return_tensors="pt").input_ids
    model = AutoModelForCausalLM.from_pretrained(name, dtype=torch.float32, local_files_only=True)
    with torch.no_grad():
        theirs = model(ids).logits[0, :-1].log_softmax(-1)
    expected = torch.cat([theirs.gather(1, ids[:, 1:].T), theirs.topk(20).values], 1)
    positions = zip(ours["token_logprobs"][1:], ours["top_logprobs"][1:], strict=True)
    found = torch.tensor([[own, *sorted(top.values(), reverse=True)[:20]] for own, top in positions])
    error = (found - expected).abs().max().item()
    print(f"{name}: {found.numel()} log-probabilities within {error:.1e}")
    assert error < 5e-4  # logits reach 30, and the order of fp32 sums explains about 1e-5 of that


def learns_to_chat(folder):
    """GPT-2 has no chat template, and its tokenizer_config.json does not name its end token."""
    answer = "Ahoy! We open at ten, sailor."
    chat = {"messages": [{"role": "user", "content": "Is the shop open on Sunday?"}, {"role": "assistant", "content": answer}]}
    (folder / "chats.jsonl").write_text(json.dumps(chat) + "\n")
    command = ["finetune", f"model.path={TEXT}", f"dataset.path={folder}/chats.jsonl", f"dataset.cache_folder={folder}/cache",
               f"job.dump_folder={folder}/run", "validation.enable=false"]
    refused = rhea(*command, check=False)
    require(refused.returncode == 2 and "dataset.chat_template=alpaca fits" in refused.stderr, refused.stderr)
    said = rhea(*command, "dataset.chat_template=alpaca").stderr
    require("WARN  no answer" not in said, said)
    question = chat["messages"][0]["content"]
    learned = rhea("chat", folder / "run", "chat.temperature=0", f"chat.max_new_tokens={TOKENS}", input=question + "\n").stdout.strip()
    require(learned == answer, f"taught to answer {answer!r}, it answers {learned!r}")

    rhea("export", folder / "run", folder / "taught.gguf", "--type", "F32")
    theirs = llama_cpp.answer(llama_cpp.start(folder / "taught.gguf", context=512), chat["messages"][:1], TOKENS)[0].strip()
    require(theirs == answer, f"llama.cpp answers {theirs!r}")
    rhea("export", TEXT, folder / "base.gguf", "--type", "F32")
    server = llama_cpp.start(folder / "base.gguf", context=512, adapter=folder / "run/adapter.gguf")
    theirs = llama_cpp.continuation(server, f"<|endoftext|>### Instruction:\n{question}\n\n### Response:\n", TOKENS).strip()
    require(theirs == answer, f"llama.cpp with the adapter answers {theirs!r}")
