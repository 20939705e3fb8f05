"""Answers of `rhea chat` against llama.cpp's chat endpoint: 20 chats (4 outside the long suite), greedy, 64 tokens each, the same text.

llama.cpp rounds activations to 8 bits where weights are quantised, so it got the same weights in F32. That takes a while: its
answers are kept in chat_answers.json, and asked for again with RHEA_ASK_LLAMA_CPP=1.
"""
import concurrent.futures
import json
import os
import pathlib

import pytest
from program import LONG, require, rhea, scratch

pytestmark = pytest.mark.scalable

ANSWERS = pathlib.Path(__file__).with_name("chat_answers.json")
# One thread, or the two would wait for each other while other tests have the cores.
TOKENS = 64
QUESTIONS = """What is the capital of France?
Write a haiku about rain.
Explain gravity to a child.
List three fruits that are red.
Translate "good morning" into Spanish.
What is 17 + 25?
Who wrote Hamlet?
Give me a recipe for pancakes.
Why is the sky blue?
Name the planets of the solar system.
What does a compiler do?
Tell me a joke about cats.
How do I boil an egg?
What is the opposite of cold?
Summarise the story of Cinderella in one sentence.
Write a Python function that adds two numbers.
What is a verb?
How many legs does a spider have?
Übersetze "Danke" ins Englische. 你好 👋🏽
Describe the sea in five words.""".splitlines()
ASKED = QUESTIONS if LONG else QUESTIONS[::6]


def answers_of_llama_cpp(model):
    import llama_cpp  # only here: the packages that it needs load slowly

    with scratch() as folder:
        same_in_f32 = pathlib.Path(folder) / "f32.gguf"
        llama_cpp.write_f32_copy(model, same_in_f32)
        server = llama_cpp.start(same_in_f32, threads=1, parallel=len(QUESTIONS), context=256 * len(QUESTIONS))
    ask = lambda question: llama_cpp.answer(server, [{"role": "user", "content": question}], TOKENS)[0]
    with concurrent.futures.ThreadPoolExecutor(len(QUESTIONS)) as pool:
        return list(pool.map(ask, QUESTIONS))


def answers_of_rhea(model):
    questions = "".join(f"/reset\n{question}\n" for question in ASKED)
    return rhea("chat", model, "chat.temperature=0", f"chat.max_new_tokens={TOKENS}", input=questions).stdout


def test_responses_equal_those_of_llama_cpp(smollm2_gguf):
    model = str(smollm2_gguf)
    if os.environ.get("RHEA_ASK_LLAMA_CPP"):
        answers = dict(zip(QUESTIONS, answers_of_llama_cpp(model)))
        ANSWERS.write_text(json.dumps(answers, indent=1, ensure_ascii=False) + "\n", encoding="utf-8")
    answers = json.loads(ANSWERS.read_text(encoding="utf-8"))
    expected = "".join(answers[question] + "\n" for question in ASKED)
    said = answers_of_rhea(model)
    require(said == expected, f"rhea:\n{said}\n--- llama.cpp:\n{expected}")
    print(f"{len(ASKED)} chats, greedy, {TOKENS} tokens: the text of llama.cpp")
