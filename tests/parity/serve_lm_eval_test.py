"""lm-eval's local-completions backend against `rhea serve` agrees with its hf backend in fp32."""

import pathlib

import pytest
import tiny_base
from lm_eval.api.instance import Instance
from lm_eval.models.huggingface import HFLM
from lm_eval.models.openai_completions import LocalCompletionsAPI
from program import LONG, require, scratch
from server import edit_json, serve

pytestmark = [pytest.mark.named("serve.lm_eval"), pytest.mark.scalable, pytest.mark.network]

# No digit follows two spaces: there transformers departs from the tokenizer.json of SmolLM2, which the server follows.
CONTEXTS = ["Question: Which bird cannot fly?\nAnswer:", "Kérdés: 鸟会飞吗？", "1, 2, 3, 4,", "The capital of France is"]
CONTINUATIONS = [" the rhea", " 5", " Paris", " 会 🐦"]
DOCUMENT = "The rhea is a large flightless bird of South America. It runs fast, and the male hatches the eggs."
TOLERANCE = 1e-3  # of a summed log-likelihood; fp32 summation order explains about 1e-5


def run(backend, method, arguments):
    return getattr(backend, method)([Instance(method, {}, each, i) for i, each in enumerate(arguments)], disable_tqdm=True)


def generate(backend):
    """Drops U+FFFD: decoders differ in how many of them stand for a random model's invalid bytes."""
    prompts = [(context, {"until": ["\n\n"], "max_gen_toks": 12, "do_sample": False}) for context in CONTEXTS]
    return [text.replace("\ufffd", "") for text in run(backend, "generate_until", prompts)]


def compare(model, reference, backend):
    expected_texts, texts = generate(reference), generate(backend)
    require(texts == expected_texts, f"{model}: generated {texts}, expected {expected_texts}")

    pairs = [(context, continuation) for context in CONTEXTS for continuation in CONTINUATIONS]
    pairs += [(context, text[:2]) for context, text in zip(CONTEXTS, texts, strict=True) if text]  # some of these are greedy
    expected, scores = (run(each, "loglikelihood", pairs) for each in (reference, backend))
    expected += [(run(reference, "loglikelihood_rolling", [(DOCUMENT,)])[0], False)]
    scores += [(run(backend, "loglikelihood_rolling", [(DOCUMENT,)])[0], False)]
    error = max(abs(ours[0] - theirs[0]) for ours, theirs in zip(scores, expected, strict=True))
    is_greedy = [score[1] for score in scores]
    print(f"{backend.tokenizer_backend} tokenizer: {len(scores)} log-likelihoods within {error:.1e}, {sum(is_greedy)} greedy")
    require(error < TOLERANCE, f"{model}: {scores}\nexpected {expected}")
    require(is_greedy == [score[1] for score in expected] and any(is_greedy), f"is_greedy: {scores}\nexpected {expected}")


def test_lm_eval_scores_the_server_as_the_model():
    with scratch() as folder:
        if LONG:
            model = "HuggingFaceTB/SmolLM2-135M-Instruct"
        else:
            model = str(tiny_base.make_base(f"{folder}/tiny", tied=False))
            edit_json(pathlib.Path(model) / "tokenizer_config.json", tokenizer_class="PreTrainedTokenizerFast")
        reference = HFLM(model, dtype="float32", device="cpu", max_length=256)
        with serve(model) as server:
            for tokenizer, batch_size in (("auto", 1), ("huggingface", 4)):
                options = {"model": model, "max_length": 256, "tokenizer_backend": tokenizer, "batch_size": batch_size}
                backend = LocalCompletionsAPI(f"{server.url}/v1/completions", **options)
                require(tokenizer != "auto" or backend.tokenizer_backend == "remote", "lm-eval rejects the tokenizer routes")
                compare(model, reference, backend)
