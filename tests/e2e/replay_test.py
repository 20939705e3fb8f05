"""adapter.replay adds the gradient of a KL term, in any layout and after a resume, and only where it should."""

import json
import re

import numpy as np
import pytest
import tiny_base
from grpo_setup import write_records
from program import ROOT, losses, rhea
from safetensors.numpy import load_file, save_file
from tiny_base import require_error, same_weights, warnings_of

SETTINGS = ["adapter.replay=3", "training.global_batch_size=2", "training.seq_len=256", "validation.enable=false"]
SETTINGS += ["eval.enable=false", "optimizer.lr=1e-2", "dataset.system_prompt=Hi.", "checkpoint.keep_latest_k=0"]
REPLAYS = "Replay is on"


def train(root, run, *settings, check=True):
    return tiny_base.finetune(root, *SETTINGS, f"job.dump_folder={run}", *settings, check=check)


def adapter_of(run):
    return load_file(run / "adapter/adapter_model.safetensors")


def chats_in(source):
    """Returns the first two strings of each row of a C++ table."""
    string = r'(R"\(.*?\)"|"(?:\\.|[^"\\])*")'
    rows = re.findall(rf"\{{{string},\s+{string}", (ROOT / "rhea" / source).read_text())
    return [[text[3:-2] if text[0] == "R" else json.loads(text) for text in row] for row in rows]


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tiny_base.prepare(tmp_path_factory.mktemp("replay"))
    assert REPLAYS in train(folder, folder / "run").stderr
    return folder


def test_the_start_and_the_end_say_why_it_replays(root):
    line = "Replay is on, because adapter.replay is 3. For refusals or a tone on all topics, set adapter.replay=0"
    assert (root / "run/rhea.log").read_text().count(line) == 2


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ([], "optimizer.lr is given. To turn it on: adapter.replay=0.5"),
        (["adapter.replay=0", "validation.enable=true", "validation.share=0.3", "eval.enable=true"], "adapter.replay is 0. To"),
        (["adapter.replay=-1", "dataset.chat_template={}/own.jinja"], "dataset.chat_template is given. To"),
        (["adapter.kind=none"], "it needs an adapter"),
    ],
)
def test_they_also_say_why_it_does_not(root, tmp_path, settings, reason):
    (tmp_path / "own.jinja").write_text(tiny_base.CHATML)
    settings = [*SETTINGS[1:], f"job.dump_folder={tmp_path}/run", *(each.format(tmp_path) for each in settings)]
    said = tiny_base.finetune(root, *settings)
    assert all(f"Replay is off, because {reason}" in " ".join(text.split()) for text in (said.stderr, said.stdout))


def test_no_replayed_question_is_reported():
    replayed, reported = dict(chats_in("finetune/replay/general_chats.cpp")), dict(chats_in("eval/general/questions.cpp"))
    assert len(replayed) > 40 and len(reported) > 40 and replayed.keys().isdisjoint(reported)


@pytest.mark.parametrize("tokens", ["none", "<|im_end|>,e"])
def test_the_gradient_is_that_of_pytorch(root, tmp_path, tokens):
    """The second step has the first term, with twice the weight. With SGD, it differs by exactly that update."""
    import peft
    import torch
    import transformers

    base = tiny_base.make_base(tmp_path / "base")
    (base / "config.json").write_text((base / "config.json").read_text().replace(": 256", ": 512"))
    sgd = [f"model.path={base}", "optimizer.name=SGD", "optimizer.lr=0.1", "training.max_norm=0", "training.seq_len=512"]
    sgd.append(f"adapter.train_tokens={tokens}")
    for name, steps, weight in [("first", 1, 0), ("plain", 2, 0), ("replayed", 2, 3)]:
        train(root, tmp_path / name, *sgd, "lr_scheduler.total_steps=9", f"training.steps={steps}", f"adapter.replay={weight}")

    tokenizer = transformers.PreTrainedTokenizerFast.from_pretrained(base)
    model = transformers.LlamaForCausalLM.from_pretrained(base)
    model = peft.PeftModel.from_pretrained(model, tmp_path / "first/adapter", is_trainable=True)
    divergences = []
    for question, response in chats_in("finetune/replay/general_chats.cpp")[:4]:
        messages = [{"role": "system", "content": "Hi."}, {"role": "user", "content": question}]
        prompt = tokenizer.apply_chat_template(messages, tokenize=False, add_generation_prompt=True)
        ids, first = torch.tensor([tokenizer.encode(prompt + response)]), len(tokenizer.encode(prompt)) - 1
        with torch.no_grad(), model.disable_adapter():
            start = model(ids).logits[0, first:].log_softmax(-1)
        divergences.append((start.exp() * (start - model(ids).logits[0, first:].log_softmax(-1))).sum(-1))
    (2 * 3 * torch.cat(divergences).mean()).backward()

    plain, rate = adapter_of(tmp_path / "plain"), losses(tmp_path / "plain")[2][2]
    for name, replayed in adapter_of(tmp_path / "replayed").items():
        own_name = name.replace(".weight", ".default.weight") if name.endswith(".weight") else f"{name}.default"
        expected = model.get_parameter(own_name).grad
        np.testing.assert_allclose((plain[name] - replayed) / rate, expected, rtol=1e-3, atol=1e-5)  # a difference in fp32
    assert losses(tmp_path / "replayed")[2][0] == pytest.approx(losses(tmp_path / "plain")[2][0], rel=1e-6)


@pytest.mark.parametrize("layout", ["data_parallel_shard", "tensor_parallel", "context_parallel"])
def test_the_layout_does_not_matter(root, tmp_path, layout):
    train(root, tmp_path, "--nproc=2", f"parallelism.{layout}_degree=2")
    np.testing.assert_allclose(list(losses(tmp_path).values()), list(losses(root / "run").values()), rtol=1e-4)


@pytest.mark.parametrize("setting", ["model.quantize=q8_0", "adapter.kind=dora", "model.path={}/run", "model.add_tokens=Yes"])
def test_a_resume_is_bitwise(root, tmp_path, setting):
    settings = [setting.format(root), "lr_scheduler.total_steps=4"]
    train(root, tmp_path / "whole", *settings)
    train(root, tmp_path / "parts", *settings, "training.steps=2")
    train(root, tmp_path / "parts", *settings)
    assert same_weights(adapter_of(tmp_path / "whole"), adapter_of(tmp_path / "parts"))


def test_a_model_that_ends_no_turn_is_left_to_learn(root, tmp_path):
    base = tiny_base.make_base(tmp_path / "base", untrained="zero")
    assert "no assistant yet" in train(root, tmp_path / "run", f"model.path={base}", "adapter.replay=-1").stderr


def test_so_is_a_base_model_that_ends_its_texts(root, tmp_path):
    """The untrained end of a turn starts as a copy of the end of a text."""
    base = tiny_base.make_base(tmp_path / "base", tied=False)
    write_records(tmp_path / "t.jsonl", [{"text": f"{q}\n{a}"} for q, a in chats_in("finetune/replay/general_chats.cpp")])
    texts = [f"dataset.path={tmp_path}/t.jsonl", "dataset.system_prompt=", "adapter.kind=none", "adapter.replay=0"]
    train(root, tmp_path / "texts", f"model.path={base}", *texts, "training.steps=300")
    weights = load_file(tmp_path / "texts/model/model.safetensors")
    for name in "model.embed_tokens.weight", "lm_head.weight":
        weights[name][1:16] = 0
    save_file(weights, base / "model.safetensors", {"format": "pt"})
    assert "no assistant yet" in train(root, tmp_path / "run", f"model.path={base}", "adapter.replay=-1").stderr


def test_an_assistant_replays_for_narrow_chats_alone(root, tmp_path):
    train(root, tmp_path / "assistant", "adapter.replay=0", "training.steps=40")
    files = {
        "chats": [{"prompt": f"Is {i} open?", "completion": f"At {i}."} for i in range(20)],
        "varied": [{"prompt": q, "completion": a} for q, a in chats_in("finetune/replay/general_chats.cpp")],
        "refusals": [{"prompt": f"Is {i} open?", "completion": f"At {i}."} for i in range(60)]
        + [{"prompt": q, "completion": "Not here."} for q, _ in chats_in("finetune/replay/general_chats.cpp")[:6]],
        "labels": [{"prompt": f"Is {i} open?", "completion": "ab"[i % 2]} for i in range(20)],
        "texts": [{"text": f"Shop {i} is open."} for i in range(20)],
    }
    for name, records in files.items():
        write_records(tmp_path / f"{name}.jsonl", records)
        paths = [f"model.path={tmp_path}/assistant", f"dataset.path={tmp_path}/{name}.jsonl", "dataset.system_prompt="]
        assert (REPLAYS in train(root, tmp_path / name, *paths, "adapter.replay=-1").stderr) == (name == "chats")
    with_tools = [paths[0], f"dataset.path={tmp_path}/chats.jsonl", paths[2], "dataset.chat_template=with_tools"]
    assert REPLAYS in train(root, tmp_path / "tools", *with_tools, "adapter.replay=-1").stderr
    for name in ("chats", "varied"):
        log = rhea("resume", tmp_path / name, "training.steps=5").stderr
        assert (REPLAYS in log) == (name == "chats") and "the run began with" in log


def test_an_obstacle_is_an_error_only_for_a_given_weight(root, tmp_path):
    require_error(train(root, tmp_path, "training.seq_len=52", check=False), "no general chat fits")
    assert warnings_of(train(root, tmp_path, "training.seq_len=52", "adapter.replay=-1"), "no general chat fits")
