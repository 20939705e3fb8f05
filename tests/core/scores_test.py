"""The numbers of `rhea eval` for each kind of task, against the same model in plain PyTorch."""

import math
import pathlib
import random

import pytest
import torch
from grpo_setup import write_records
from program import rhea
from ticket_runs import read_json
from tiny_base import make_base, read_lines
from torch_llama import TorchLlama

pytestmark = pytest.mark.core

CONTEXT = 256
QUIZ = ["task.prompt={{ q }}", "task.answer={{ a }}"]
CHATS = [{"prompt": "Hi", "completion": "Yes"}, {"prompt": "And why not?", "completion": "It is far too late."}]


def close(expected):
    return pytest.approx(expected, rel=1e-4, abs=1e-4)  # fp32 against fp64


@pytest.fixture(autouse=True)
def llama(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with torch.no_grad():
        yield TorchLlama(make_base("base", tied=False))


@pytest.fixture
def other(llama):
    return TorchLlama(make_base("other", seed=1, tied=False))


def evaluate(records, *settings):
    """Returns the last model's output for each example."""
    write_records(pathlib.Path("test.jsonl"), records)
    rhea(
        "eval",
        "base",
        *settings,
        "dataset.path=test.jsonl",
        "dataset.cache_folder=cache",
        "eval.output=out",
        "eval.dtype=float32",
    )
    return [example["outputs"][-1] for example in read_lines("out/examples.jsonl")]


def summary():
    return read_json("out/results.json")["models"][-1]


def metric(name):
    return summary()["metrics"][name]["value"]


def logprob(llama, context, continuation):
    tokens = llama.tokenizer.encode(context + continuation).ids[-CONTEXT - 1 :]
    each = llama.logits(tokens[:-1]).log_softmax(-1)[range(len(tokens) - 1), tokens[1:]]
    return each[-len(continuation.encode()) :].sum().item()


def questions(count):
    return [{"q": f"Q{i}?", "a": f"a{i}"} for i in range(count)]


def solved(shots):
    return "".join(f"{shot['q']} {shot['a']}\n\n" for shot in shots)


def completion_logprobs(records, *settings):
    return [output["logprob"] for output in evaluate(records, *QUIZ, "eval.kind=completion", *settings)]


@pytest.mark.parametrize("settings", [[], ["task.text={{ text }}"]])
def test_a_text_is_scored_in_windows_and_measured_in_bytes_and_words(llama, settings):
    short, long = "größe  ist\ngut", " ".join(map(str, range(100)))
    evaluate([{"text": short}, {"text": long}], *settings)
    windows = [("<|endoftext|>", short), ("<|endoftext|>", long[:CONTEXT]), (long[:CONTEXT], long[CONTEXT:])]
    nats = -sum(logprob(llama, *window) for window in windows)
    assert metric("bits_per_byte") == close(nats / math.log(2) / len((short + long).encode()))
    assert math.log(metric("word_perplexity")) == close(nats / 103)


def test_a_replacement_changes_the_tokens_but_not_the_bytes(llama):
    evaluate([{"text": "axxbxx"}], "task.text={{ text }}", "task.replace=xx,y")
    assert metric("bits_per_byte") == close(-logprob(llama, "<|endoftext|>", "ayby") / math.log(2) / 6)


@pytest.mark.parametrize("answers", [[0, 2, 3], ["A", "(c)", "D."], ["no", "ééé", "maybe"]])
def test_choices_follow_a_space_and_blank_ones_are_left_out(llama, answers):
    records = [{"q": f"Q{i}?", "c": ["no", "", "ééé", "maybe"], "a": answer} for i, answer in enumerate(answers)]
    choices = ["no", "ééé", "maybe"]
    for gold, output in enumerate(evaluate(records, *QUIZ, "task.choices={{ c }}")):
        expected = [logprob(llama, f"Q{gold}?", f" {choice}") for choice in choices]
        normalized = [value / len(choice) for value, choice in zip(expected, choices, strict=True)]
        assert output["choice_logprobs"] == close(expected)
        assert output["logprob"] == close(expected[gold])
        assert output["scores"] == {"acc": expected[gold] == max(expected), "acc_norm": normalized[gold] == max(normalized)}


@pytest.mark.parametrize(("pool", "count"), [(6, 2), (24, 2), (24, 6)])
def test_shots_are_drawn_as_in_lm_eval_and_never_give_the_answer_away(llama, pool, count):
    records, draw = questions(pool), random.Random(1234)
    found = completion_logprobs(records, f"task.few_shot={count}", "task.description=Go.")
    for record, value in zip(records, found, strict=True):
        shots = [shot for shot in draw.sample(records, count + 1) if shot != record][:count]
        assert value == close(logprob(llama, "Go." + solved(shots) + record["q"], record["a"]))


def test_shots_of_another_file_skip_the_question_itself(llama):
    pool = questions(4)
    write_records(pathlib.Path("shots.jsonl"), pool)
    found = completion_logprobs([pool[3], pool[0]], "task.few_shot=2", "task.few_shot_path=shots.jsonl", "task.sampler=first_n")
    assert found == close([logprob(llama, solved(pool[:2]) + "Q3?", "a3"), logprob(llama, solved(pool[1:3]) + "Q0?", "a0")])


def test_in_a_chat_shots_are_turns_and_choices_have_no_space(llama):
    records = [record | {"c": ["a0", "a1"]} for record in questions(2)]
    outputs = evaluate(records, *QUIZ, "task.choices={{ c }}", "task.chat=true", "task.few_shot=1", "task.description=Go.")
    turns = [("system", "Go."), ("user", "Q1?"), ("assistant", "a1"), ("user", "Q0?")]
    prompt = "".join(f"<|im_start|>{role}\n{text}<|im_end|>\n" for role, text in turns) + "<|im_start|>assistant"
    assert outputs[0]["logprob"] == close(logprob(llama, prompt, "\na0"))  # lm-eval scores the white space that ends a prompt


def test_a_long_prompt_loses_its_beginning(llama):
    records = [{"q": "".join(map(str, range(200)))[:length], "a": "ab"} for length in (CONTEXT - 1, CONTEXT, 400)]
    assert completion_logprobs(records) == close([logprob(llama, record["q"], "ab") for record in records])
    assert summary()["truncated_prompts"] == 2


def test_a_completion_is_right_if_every_token_is_the_likeliest(llama):
    def likeliest(text):
        return llama.tokenizer.decode([llama.logits(llama.tokenizer.encode(text).ids)[-1].argmax().item()])

    prompt = next(text for text in (f"Q{i}" for i in range(99)) if likeliest(text).isalpha())
    best = likeliest(prompt)
    records = [{"q": prompt, "a": best}, {"q": prompt, "a": best + "~"}, {"q": "Q", "a": prompt[1:] + best}]
    assert [output["correct"] for output in evaluate(records, *QUIZ, "eval.kind=completion")] == [True, False, False]


def test_responses_are_greedy_whatever_the_model_suggests(llama):
    pathlib.Path("base/generation_config.json").write_text('{"do_sample": true, "temperature": 3, "repetition_penalty": 9}')
    for chat, output in zip(CHATS, evaluate(CHATS, "eval.max_new_tokens=30"), strict=True):
        tokens = llama.prompt_tokens(chat["prompt"])
        for _ in range(30):
            tokens.append(llama.logits(tokens)[-1].argmax().item())
        assert output["text"] == llama.tokenizer.decode(tokens[-30:], skip_special_tokens=True).strip(" \t\r\n")
    assert summary()["cut_off_responses"] == 2


def test_the_divergences_from_a_teacher_cover_the_response(llama, other):
    evaluate(CHATS, "eval.teacher=other", "eval.max_new_tokens=1")
    student, teacher = (
        torch.cat([model.response_logits(*chat.values())[0] for chat in CHATS]).log_softmax(-1) for model in (llama, other)
    )
    assert metric("kl") == close((teacher.exp() * (teacher - student)).sum(-1).mean().item())
    assert metric("reverse_kl") == close((student.exp() * (student - teacher)).sum(-1).mean().item())


def test_pairs_are_rewarded_against_the_first_model(llama, other):
    def margin(model, prompt):
        return (model.token_losses(prompt, "No way").sum() - model.token_losses(prompt, "Yes").sum()).item()

    prompts = ["Hi", "Why?", "And then"]
    outputs = evaluate([{"prompt": prompt, "chosen": "Yes", "rejected": "No way"} for prompt in prompts], "other")
    gains = [margin(other, prompt) - margin(llama, prompt) for prompt in prompts]
    assert [output["scores"]["reward_margin"] for output in outputs] == close(gains)
    assert metric("chosen_loss") == close(torch.cat([other.token_losses(prompt, "Yes") for prompt in prompts]).mean().item())


def test_the_best_model_of_a_text_has_the_fewest_bits(llama, other):
    models = [llama, other, TorchLlama(make_base("third", seed=2, tied=False))]
    texts = ["abcd", "efgh", "ijkl"]
    evaluate([{"text": text} for text in texts], "other", "third")
    bits = torch.tensor([[-logprob(model, "<|endoftext|>", text) / 4 / math.log(2) for text in texts] for model in models])
    results = read_json("out/results.json")
    assert [results["best"]["model"], results["best"]["second"]] == bits.mean(1).argsort()[:2].tolist()
    comparisons = [entry for entry in results["comparisons"] if entry["metric"] == "bits_per_byte"]
    for entry, change in zip(comparisons, bits[1:] - bits[0], strict=True):
        assert [entry["difference"], entry["stderr"]] == close([change.mean().item(), change.std().item() / math.sqrt(3)])


@pytest.mark.parametrize(
    ("answer", "settings", "scores"),
    [
        ("3", [r"task.extract=(\d)", r"task.extract_last=(\d)"], {"exact_match": 1, "exact_match_last": 0}),
        ("4", [r"task.extract=(\d)", r"task.extract_last=(\d)"], {"exact_match": 0, "exact_match_last": 1}),
        ("4.0", [], {"exact_match": 0, "number_match": 1, "correct": True}),
        ("it is 3", ["task.stop=or", r"task.ignore=\x22", "task.ignore_case=true"], {"exact_match": 1}),
        ("it is 3", ["task.stop=or", r"task.ignore=\x22"], {"exact_match": 0, "token_f1": 1}),
    ],
)
def test_the_keys_of_a_task_decide_what_matches(answer, settings, scores):
    dictated = 'eval.schema={"const": "It is 3 or 4"}'
    (output,) = evaluate([{"q": "Q", "a": answer}], *QUIZ, "task.chat=true", dictated, *settings)
    assert (output | output["scores"]).items() >= scores.items()
