"""Compares rhea eval with lm-eval's hf backend in fp32: each shipped task config against lm-eval's own definition of the task.

The test uses a tiny random model on made-up records. As a script:
lm_eval_test.py MODEL ARC XCOPA [LIMIT]   a real model on ARC-Easy (query, choices, gold) and XCOPA (val.*.jsonl) files
"""

import json
import os
import pathlib
import random
import re
import sys
import tomllib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from program import ROOT, WORDS, require, rhea, scratch  # noqa: E402
from tiny_base import CHATML  # noqa: E402

LOGPROB_TOLERANCE = 1e-3  # absolute, of sums of up to a hundred fp32 terms
CONNECTORS = {"vi": ("bởi vì", "vì vậy"), "zh": ("因为", "所以")}
RANDOM = random.Random(0)


def sentence(least=3, most=9):
    return " ".join(RANDOM.choices([*WORDS, "café", "12", "7.5", "$3,000", "狐狸"], k=RANDOM.randint(least, most)))


def write(path, records):
    pathlib.Path(path).write_text("".join(json.dumps(record) + "\n" for record in records), encoding="utf-8")
    return str(pathlib.Path(path).resolve())


def read(path):
    return [json.loads(line) for line in pathlib.Path(path).read_text(encoding="utf-8").split("\n") if line]


def make_model(folder):
    import torch
    from tokenizers import ByteLevelBPETokenizer
    from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

    bpe = ByteLevelBPETokenizer()
    bpe.train_from_iterator(
        [sentence() + "\nAnswer: " for _ in range(200)],
        vocab_size=380,
        show_progress=False,
        special_tokens=["<|endoftext|>", "<|im_start|>", "<|im_end|>"],
    )
    bpe.save("bpe.json")
    tokenizer = PreTrainedTokenizerFast(tokenizer_file="bpe.json", eos_token="<|endoftext|>", chat_template=CHATML)
    torch.manual_seed(0)
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=32,
        intermediate_size=48,
        num_hidden_layers=2,
        num_attention_heads=2,
        max_position_embeddings=600,
        initializer_range=0.3,
        bos_token_id=None,
        eos_token_id=0,
    )
    LlamaForCausalLM(config).save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    return folder


class Harness:
    def __init__(self, model):
        from lm_eval.models.huggingface import HFLM

        self.name = model
        self.model = HFLM(model, dtype="float32", device="cpu", batch_size=16)

    def lm_eval(self, definition, files, chat=False, **overrides):
        """Returns the metrics and the samples in the order of the file."""
        import lm_eval
        from lm_eval.tasks._yaml_loader import load_yaml

        task = load_yaml(pathlib.Path(lm_eval.__file__).parent / "tasks" / definition, resolve_func=True, recursive=True)
        task = {
            key: value for key, value in task.items() if key not in ("tag", "task_alias", "training_split", "validation_split")
        }
        task |= {
            "task": "local",
            "dataset_path": "json",
            "dataset_name": None,
            "test_split": "test",
            "dataset_kwargs": {"data_files": files, "cache_dir": "datasets"},
            **overrides,
        }
        manager = lm_eval.tasks.TaskManager(include_defaults=False)
        results = lm_eval.simple_evaluate(
            self.model, tasks=[task], task_manager=manager, apply_chat_template=chat, bootstrap_iters=10
        )
        return results["results"]["local"], sorted(results["samples"]["local"], key=lambda sample: sample["doc_id"])

    def rhea(self, path, *settings):
        rhea(
            "eval",
            self.name,
            *settings,
            f"dataset.path={path}",
            "dataset.subset=",
            "dataset.split=",
            "eval.output=out",
            timeout=3600,
        )
        metrics = json.loads(pathlib.Path("out/results.json").read_text())["models"][0]["metrics"]
        return metrics, [example["outputs"][0] for example in read("out/examples.jsonl")]


def require_equal_metric(ours, theirs, name, key):
    stderr = key.replace(",", "_stderr,")
    require(
        abs(ours[name]["value"] - theirs[key]) < 1e-12 and abs(ours[name]["stderr"] - theirs[stderr]) < 1e-12,
        f"{name}: {ours[name]}, but lm-eval has {theirs[key]} ± {theirs[stderr]}",
    )


def compare_choices(title, ours, theirs):
    (metrics, outputs), (expected, samples) = ours, theirs
    error = max(
        abs(own - response[0][0])
        for output, sample in zip(outputs, samples, strict=True)
        for own, response in zip(output["choice_logprobs"], sample["resps"], strict=True)
    )
    require(error < LOGPROB_TOLERANCE, f"{title}: log-likelihoods differ by {error}")
    for name in ("acc", "acc_norm"):
        if f"{name},none" in expected:
            require_equal_metric(metrics, expected, name, f"{name},none")
    print(f"{title}: {len(outputs)} examples, log-likelihoods within {error:.1e}, acc {metrics['acc']['value']:.4f}", flush=True)


def check_arc(harness, questions):
    path = write(
        "arc.jsonl",
        [
            {
                "question": q["query"].removeprefix("Question: "),
                "answerKey": "ABCDE"[q["gold"]],
                "choices": {"text": q["choices"], "label": list("ABCDE"[: len(q["choices"])])},
            }
            for q in questions
        ],
    )
    theirs = harness.lm_eval("arc/arc_easy.yaml", {"test": path})
    compare_choices("ARC", harness.rhea(path, "--config", "eval/arc_easy"), theirs)
    return path, theirs


def check_few_shot(harness, path):
    for shots, chat, sampler in ((2, False, "random"), (7, False, "random"), (2, True, "random"), (3, False, "first_n")):
        theirs = harness.lm_eval(
            "arc/arc_easy.yaml",
            {"test": path},
            chat,
            num_fewshot=shots,
            fewshot_split="test",
            description="Quiz.\n",
            fewshot_config={"sampler": sampler.replace("random", "default")},
        )
        ours = harness.rhea(
            path,
            "--config",
            "eval/arc_challenge",
            f"task.few_shot={shots}",
            f"task.chat={str(chat).lower()}",
            f"task.sampler={sampler}",
            "task.description=Quiz.\n",
        )
        compare_choices(f"ARC, {shots}-shot, {sampler}, chat={chat}", ours, theirs)


def check_xcopa(harness, language, records):
    path = write("xcopa.jsonl", records)
    cause, effect = CONNECTORS[language]
    choices = [f"{{{{ choice{i}[0] | lower }}}}{{{{ choice{i}[1:] }}}}" for i in (1, 2)]
    task = {
        "prompt": f"{{{{ premise.strip()[:-1] }}}} {{{{ '{cause}' if question == 'cause' else '{effect}' }}}}",
        "choices": choices,
        "answer": "{{ label }}",
    }
    pathlib.Path("xcopa.toml").write_text(
        "[task]\n" + "".join(f"{k} = {json.dumps(v, ensure_ascii=False)}\n" for k, v in task.items())
    )
    theirs = harness.lm_eval(
        f"xcopa/default_{language}.yaml", {"test": path}, metric_list=[{"metric": "acc"}, {"metric": "acc_norm"}]
    )
    compare_choices(f"XCOPA {language}", harness.rhea(path, "--config", "xcopa.toml"), theirs)


def check_mmlu(harness):
    records = [
        {
            "question": f" {sentence()} ",
            "subject": "college_biology",
            "choices": [sentence(1, 2) for _ in range(4)],
            "answer": i % 4,
        }
        for i in range(12)
    ]
    files = {"test": write("mmlu.jsonl", records[:8]), "dev": write("dev.jsonl", records[8:])}
    theirs = harness.lm_eval("mmlu/default/mmlu_college_biology.yaml", files, num_fewshot=2)
    compare_choices(
        "MMLU", harness.rhea(files["test"], "--config", "eval/mmlu", "task.few_shot=2", "task.few_shot_path=dev.jsonl"), theirs
    )


def check_perplexity(harness, pages, window):
    path = write("pages.jsonl", [{"page": page} for page in pages])
    harness.model._max_length = window
    detokenized = harness.lm_eval("wikitext/wikitext.yaml", {"test": path})[0]
    raw = harness.lm_eval("wikitext/wikitext.yaml", {"test": path}, doc_to_target="page")[0]
    harness.model._max_length = None
    for expected, settings in ((detokenized, ["--config", "eval/wikitext"]), (raw, ["dataset.text_key=page"])):
        metrics = harness.rhea(path, *settings, f"eval.context={window}")[0]
        errors = [abs(metrics[name]["value"] / expected[f"{name},none"] - 1) for name in ("bits_per_byte", "word_perplexity")]
        require(max(errors) < 1e-4, f"perplexity with {settings}: {metrics}, but lm-eval has {expected}")
        print(f"rolling perplexity: within {max(errors):.1e}", flush=True)
    require(detokenized["bits_per_byte,none"] != raw["bits_per_byte,none"], "the pages do not test task.replace")


def check_lambada(harness):
    path = write("lambada.jsonl", [{"text": sentence(5, 20)} for _ in range(10)])
    expected = harness.lm_eval("lambada/lambada_openai.yaml", {"test": path})[0]
    metrics = harness.rhea(path, "--config", "eval/lambada")[0]
    require_equal_metric(metrics, expected, "acc", "acc,none")
    require(abs(metrics["answer_perplexity"]["value"] / expected["perplexity,none"] - 1) < 1e-4, f"{metrics}, but {expected}")


def check_gsm8k(harness):
    records = [{"question": sentence(), "answer": f"{sentence()}\n#### {i}"} for i in range(120)]
    train = write("train.jsonl", records[8:])
    settings = ["--config", "eval/gsm8k", "task.few_shot_path=train.jsonl", "task.few_shot_split=", "eval.max_new_tokens=30"]
    for record, output in list(zip(records, harness.rhea(write("test.jsonl", records[:8]), *settings)[1], strict=False))[::2]:
        numbers = re.findall(r"-?[$0-9.,]{2,}|-?[0-9]+", output["text"])
        record["answer"] = f"So.\n#### {numbers[-1] if numbers else 0}"  # so that some responses are right
    path = write("test.jsonl", records[:8])
    stop = tomllib.loads((ROOT / "configs/eval/gsm8k.toml").read_text())["task"]["stop"]
    expected, samples = harness.lm_eval(
        "gsm8k/gsm8k.yaml",
        {"test": path, "train": train},
        generation_kwargs={"until": stop, "do_sample": False, "max_gen_toks": 30},
    )
    metrics, outputs = harness.rhea(path, *settings)
    for sample in samples:
        own, theirs = (
            re.sub(r"\ufffd|<\|im_start\|>", "", text).strip()
            for text in (outputs[sample["doc_id"]]["text"], sample["resps"][0][0])
        )
        require(own == theirs, f"GSM8K: {own!r}, but lm-eval generated {theirs!r}")
    require_equal_metric(metrics, expected, "exact_match", "exact_match,strict-match")
    require_equal_metric(metrics, expected, "exact_match_last", "exact_match,flexible-extract")
    require(0 < metrics["exact_match_last"]["value"] < 1, f"the records do not test answer extraction: {metrics}")


def check_tiny_model():
    harness = Harness(make_model("tiny"))
    questions = [{"query": sentence(), "choices": [sentence(1, 4) for _ in range(3 + i % 3)], "gold": i % 3} for i in range(24)]
    questions[5] = questions[4]  # few-shot examples must leave out duplicates too
    path, theirs = check_arc(harness, questions)
    compare_choices("detected multiple choice", harness.rhea(write("plain.jsonl", questions)), theirs)
    check_few_shot(harness, path)
    check_xcopa(
        harness,
        "zh",
        [
            {
                "premise": sentence() + "。",
                "question": ("cause", "effect")[i % 2],
                "choice1": "Éa " + sentence(),
                "choice2": "狐狸" + sentence(),
                "label": i // 2 % 2,
            }
            for i in range(10)
        ],
    )
    check_mmlu(harness)
    noise = " = = Title = = \n It 's 1 @,@ 000 @.@ 5 ( a @-@ b ) , [ c ] { d } \" e \" ' f ' ; N : 3 ° ! ? . \n "
    check_perplexity(harness, [sentence(1, 1), sentence(80, 90) + noise, noise + sentence(20, 30)], window=40)
    check_lambada(harness)
    check_gsm8k(harness)


def check_real_model(model, arc, xcopa, limit=None):
    harness = Harness(model)
    questions = read(arc)[: limit and int(limit)]
    check_arc(harness, questions)
    for language in CONNECTORS:
        check_xcopa(harness, language, read(pathlib.Path(xcopa) / f"val.{language}.jsonl"))
    check_perplexity(harness, [" . ".join(q["query"] for q in questions[i : i + 30]) for i in (0, 30)], window=256)


def test_tiny_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    check_tiny_model()


if __name__ == "__main__":
    ARGUMENTS = [os.path.abspath(a) if os.path.exists(a) else a for a in sys.argv[1:]]
    with scratch() as FOLDER:
        os.chdir(FOLDER)
        check_real_model(*ARGUMENTS)
