"""rhea eval with a hosted model, a judge and the user's reward."""

import contextlib
import json
import pathlib
import re
import subprocess

import pytest
import rhea_llm
from grpo_setup import write_records
from hosted_mock import KEY, hosted_mock
from program import BIN, rhea, wait_until
from tiny_base import CHATML, finetune, make_base, prepare, read_lines, require_error

ITEMS = ["rope", "tent", "boot", "lamp", "map", "stove", "cup", "net"]


@pytest.fixture
def mock(tmp_path):
    with hosted_mock() as server, contextlib.chdir(tmp_path):
        write_records("test.jsonl", [{"prompt": f"Any {item}?", "response": f"We stock {item} in aisle 4."} for item in ITEMS])
        yield server


def evaluate(*arguments, **options):
    result = rhea("eval", *arguments, "eval.output=scores", **options)
    return result, json.loads(pathlib.Path("scores/results.json").read_text())


def part(question, name):
    return re.search(f"<{name}>\n(.*?)</{name}>", question, re.DOTALL)[1]


def fair_judge(request):
    """Prefers the response that names the item. As a model, it is right in other words than the reference."""
    question = request["messages"][-1]["content"]
    item = re.search(r"Any (\w+)\?", question)[1]
    if "<response_a>" not in question:
        return f"Yes: {item}!"
    lead = (item in part(question, "response_a")) - (item in part(question, "response_b"))
    return "```json\n" + json.dumps({"reason": f"<b>names {item}", "winner": {1: "A", -1: "B", 0: "tie"}[lead]}) + "\n```"


def test_a_hosted_model_gets_the_messages_and_stands_beside_a_run(mock):
    root = prepare(".")
    finetune(root, "validation.share=0.3")
    mock.answer = lambda _: "Yes."
    result, scores = evaluate(
        "run", mock.address, "eval.system=Be brief.", "dataset.cache_folder=cache", env={"RHEA_API_KEY": KEY}
    )
    assert [model["name"] for model in scores["models"]] == ["run", mock.address]
    assert scores["models"][1]["metrics"][scores["primary"]]["value"] == 1 and scores["models"][0]["dtype"] == "float32"
    asked = sorted([message["content"] for message in body["messages"]] for _, _, body in mock.requests)
    assert asked == sorted(["Be brief.", line["prompt"]] for line in read_lines("scores/examples.jsonl"))
    assert KEY not in result.stderr and not any(KEY.encode() in path.read_bytes() for path in root.rglob("*") if path.is_file())
    assert not list(root.glob("cache/replies-*"))


def test_a_hosted_model_alone_is_scored_on_tool_calls(mock):
    tools = [{"type": "function", "function": {"name": "stock", "parameters": {"type": "object"}}}]
    call = {"type": "function", "function": {"name": "stock", "arguments": {"item": "rope"}}}
    history = [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Hello"}, {"role": "user", "content": "Rope?"}]
    write_records("calls.jsonl", [{"messages": [*history, {"role": "assistant", "tool_calls": [call]}], "tools": tools}])
    mock.answer = lambda _: [{"id": "c", "type": "function", "function": {"name": "stock", "arguments": '{"item":"rope"}'}}]
    _, scores = evaluate(mock.address, "dataset.path=calls.jsonl")
    assert scores["models"][0]["metrics"]["tool_call_match"]["value"] == 0.5  # it also calls the tool instead of greeting
    asked = [(body["messages"], body["tools"]) for _, _, body in mock.requests]
    assert len(asked) == 2 and (history[:1], tools) in asked and (history, tools) in asked


def test_a_hosted_model_writes_the_json_of_a_table_in_lines(mock):
    rows = [{"text": f"{item} {i}", "item": item, "size": "SL"[i % 2]} for item in ITEMS for i in range(4)]
    write_records("table.jsonl", rows)
    table = ["dataset.path=table.jsonl", "dataset.inputs=text", "dataset.outputs=item,size", "dataset.response_form=lines"]
    finetune(prepare("."), *table, "validation.share=0.3")
    cells = {row["text"]: json.dumps({"item": row["item"], "size": row["size"]}) for row in rows}
    mock.answer, mock.rejects_schemas = lambda request: cells[request["messages"][-1]["content"]], True
    _, scores = evaluate(mock.address, "run", "dataset.cache_folder=cache")
    assert scores["models"][0]["metrics"]["json_match"]["value"] == 1
    assert sum("response_format" in body for _, _, body in mock.requests) == 3  # each form is tried once
    assert '"size"' in mock.requests[-1][2]["messages"][0]["content"]


def test_bare_functions_are_sent_as_tools(mock):
    function = {"name": "stock", "parameters": {"type": "object"}}
    write_records("calls.jsonl", [{"prompt": "Rope?", "response": "Yes.", "tools": [function]}])
    evaluate(mock.address, "dataset.path=calls.jsonl")
    assert mock.requests[0][2]["tools"] == [{"type": "function", "function": function}]


def test_a_hosted_row_is_scored_by_its_cells(mock):
    rows = {f"Ann{i} has {3 * i}": {"name": f"Ann{i}" if i % 4 else "", "count": 3 * i} for i in range(24)}
    write_records("table.jsonl", [{"text": text} | row for text, row in rows.items()])
    replies = {text: row | {"count": str(row["count"] or 1)} for text, row in rows.items()}  # the first is wrong
    mock.answer = lambda request: json.dumps(replies[request["messages"][-1]["content"]])
    _, scores = evaluate(mock.address, "dataset.path=table.jsonl", "dataset.inputs=text", "dataset.outputs=name,count")
    assert scores["models"][0]["metrics"]["json_match"]["count"] == 23


@pytest.mark.parametrize("form", ['{"item": "%s"}', "SELECT * FROM %s"])
def test_a_code_fence_is_no_proof_of_a_mistake(mock, form):
    write_records("test.jsonl", [{"prompt": item, "response": form % item} for item in ITEMS])
    replies = {item: f"```\n{form % item}\n```" for item in ITEMS} | {"net": form % "other"}
    mock.answer = lambda request: replies[request["messages"][-1]["content"]]
    result, _ = evaluate(mock.address, "dataset.path=test.jsonl")
    assert "7 of 8 requests got no response that could be used" in " ".join(result.stdout.split())


def test_failed_requests_are_counted_and_a_kill_loses_no_reply(mock):
    prompts = ["fine", "refuse", "400", "429", "late", "last"]
    write_records("test.jsonl", [{"prompt": prompt, "response": f"Re: {prompt}"} for prompt in prompts])
    arguments = [mock.address, "dataset.path=test.jsonl", "eval.batch_size=1"]
    with subprocess.Popen([BIN / "rhea", "eval", *arguments, "eval.output=scores"], stderr=subprocess.DEVNULL) as process:
        wait_until(lambda: mock.asked["late"])
        process.kill()
    mock.released.set()
    result, scores = evaluate(*arguments)
    del mock.asked["400"]  # as the first request, it is sent in every form
    assert mock.asked == {"fine": 1, "refuse": 1, "429": 3, "late": 2, "last": 1}
    assert scores["models"][0]["metrics"]["exact_match"]["count"] == 4 and "2 of 6 requests got no response" in result.stdout


def test_a_judge_prefers_the_right_answer_in_other_words(mock):
    mock.answer = fair_judge
    judge = [f"eval.judge={mock.address}", "eval.criterion=names the item"]
    result, scores = evaluate(make_base("base"), mock.address, "dataset.path=test.jsonl", *judge)
    rate = scores["models"][1]["metrics"]["win_rate"]
    assert scores["primary"] == "win_rate" and rate["value"] == 1 and 0.5 < rate["interval"][0] < 1
    assert "wins 8, ties 0 and loses 0" in " ".join(result.stdout.split()) and scores["best"]["model"] == 1
    assert scores["comparisons"][0]["difference"] == 0.5 and scores["comparisons"][0]["interval"][0] > 0
    assert sum("names the item" in prompt for prompt in mock.asked) == 2 * 8 + 2 * 8
    rhea("report", "scores", "--output", "report.html")
    page = pathlib.Path("report.html").read_text()
    assert "opinion, with http" in page and "&lt;b&gt;names rope" in page


def test_a_local_judge_that_guesses_gives_no_verdict(mock):
    base = make_base("base")
    config = json.loads((base / "config.json").read_text())
    (base / "config.json").write_text(json.dumps(config | {"max_position_embeddings": 2048}))
    result, scores = evaluate(base, "dataset.path=test.jsonl", f"eval.judge={base}")
    assert "win_rate" not in scores["models"][0]["metrics"] and not scores["judge"]["has_verdict"]
    assert "gives no verdict" in result.stderr and not mock.requests


def test_a_reward_function_scores_any_model(mock):
    mock.answer = fair_judge

    def names_item(completions, response, **_):
        return [float(right.split()[2] in text) for text, right in zip(completions, response, strict=True)]

    rhea_llm.evaluate([make_base("base"), mock.address], "test.jsonl", "scores", reward=names_item)
    scores = json.loads(pathlib.Path("scores/results.json").read_text())
    assert [model["metrics"]["reward"]["value"] for model in scores["models"]] == [0, 1]


def test_a_reward_gets_whole_and_empty_hosted_responses(mock):
    write_records("test.jsonl", [{"prompt": prompt, "response": f"Re: {prompt}"} for prompt in ("42", "refuse")])
    base = make_base("base")
    (base / "chat_template.jinja").write_text(CHATML.replace("assistant\n{% endif", "assistant\n<think>{% endif"))
    command = "eval.reward_command=while read -r line; do printf '%s\\n' \"$line\" >> seen.jsonl; echo 1; done"
    evaluate(mock.address, base, "dataset.path=test.jsonl", command)
    seen = [(line["completion"], line["response"], line["messages"][0]["content"]) for line in read_lines("seen.jsonl")]
    assert seen[:2] == [("Re: 42",) * 3, ("",) * 3]


def test_a_label_is_not_asked_for_as_json(mock):
    write_records("table.jsonl", [{"text": f"{item} {i}", "item": item} for item in ITEMS for i in range(4)])
    table = ["dataset.path=table.jsonl", "dataset.inputs=text", "dataset.outputs=item", "dataset.output_kinds=item=label"]
    finetune(prepare("."), *table, "validation.share=0.3")
    mock.answer = lambda request: request["messages"][-1]["content"].split()[0].title() + "."
    _, scores = evaluate(mock.address, "run", "dataset.cache_folder=cache")
    assert scores["models"][0]["metrics"]["accuracy"]["value"] == 1
    assert all(item in body["messages"][0]["content"] for item in ITEMS for _, _, body in mock.requests)
    assert not any("response_format" in body for _, _, body in mock.requests)


def score_on_prices(mock, prices, errors, repeats=0, forms=None):
    """`errors` has for each model what it adds to each price, and `forms` those of its first replies. The first row repeats."""
    rows = [{"text": f"item {i}", "price": price} for i, price in enumerate(prices)]
    write_records("prices.jsonl", rows + rows[:1] * repeats)

    def answer(request):
        i = int(request["messages"][-1]["content"].split()[-1])
        own_forms = (forms or {}).get(request["model"], [])
        form = own_forms[i] if i < len(own_forms) else "{}"
        return form.format(prices[i] + errors[request["model"]][i])

    mock.answer = answer
    models = [mock.address.replace("teacher", name) for name in errors]
    table = ["dataset.inputs=text", "dataset.outputs=price", "dataset.output_kinds=price=amount", "dataset.cache_folder=cache"]
    return evaluate(*models, "dataset.path=prices.jsonl", *table)[1]


def compare_on_prices(*arguments, **options):
    return next(entry for entry in score_on_prices(*arguments, **options)["comparisons"] if entry["metric"] == "price.abs_error")


def test_one_wild_number_hides_no_difference(mock):
    prices = [100 + 13 * i for i in range(30)]
    close, wild = [1 + i % 3 for i in range(30)], [10**9] + [50 + i for i in range(29)]
    assert compare_on_prices(mock, prices, {"wild": wild, "close": close})["within_noise"] is False
    assert compare_on_prices(mock, prices, {"close": close, "wild": wild})["within_noise"] is False
    assert compare_on_prices(mock, prices, {"close": close, "once": [10**9, *close[:-1]]})["within_noise"]


def test_a_wild_reference_hides_no_difference(mock):
    prices, barcode = [100 + 13 * i for i in range(30)], 4006381333931
    far, close = [-barcode] + [200] * 29, [-barcode] + [1 + i % 3 for i in range(29)]
    assert compare_on_prices(mock, [barcode, *prices[1:]], {"far": far, "close": close})["within_noise"] is False


@pytest.mark.parametrize("gap, others", [(5, 0), (10**5, 20)])
def test_one_repeated_input_is_no_difference(mock, gap, others):
    prices, errors = [100 + 13 * i for i in range(60)], [1 + i % 7 for i in range(60)]
    models = {"a": [errors[0] + gap, *errors[1:]], "b": [errors[0], *(error + others for error in errors[1:])]}
    assert compare_on_prices(mock, prices, models, repeats=3)["within_noise"]


@pytest.mark.parametrize("form", ["${}", "**{}**", "The price is {}.", "```\n{}\n```", "I cannot tell."])
def test_an_estimate_in_another_form_gives_its_rival_no_gain(mock, form):
    prices = [1000 + 37 * i for i in range(30)]
    errors = {"close": [1 + i % 2 for i in range(30)], "far": [50 + i % 3 for i in range(30)]}
    summary = score_on_prices(mock, prices, errors, forms={"close": [form] * 30})["summary"]
    assert summary["standing"] == ("unproven" if "{}" in form else "better")


@pytest.mark.parametrize("close, standing", [(1, "unproven"), (300, "better")])
def test_a_third_model_with_unusable_replies_is_named(mock, close, standing):
    """Its place is in doubt only if its usable replies leave it open."""
    prices, rows = [1000 + 37 * i for i in range(30)], range(30)
    errors = {"close": [close] * 30, "far": [50 + i % 3 for i in rows], "farther": [150 + i % 3 for i in rows]}
    unusable = 30 if standing == "unproven" else 2
    summary = score_on_prices(mock, prices, errors, forms={"close": ["${}"] * unusable})["summary"]
    assert summary["standing"] == standing
    assert any("#close" in each["text"] and f"{unusable} of the 30" in each["text"] for each in summary["findings"])


def test_one_wild_number_and_one_unusable_reply_hide_no_difference(mock):
    prices = [1000 + 37 * i for i in range(30)]
    errors = {"close": [1 + i % 3 for i in range(30)], "far": [200 + i for i in range(29)] + [10**9]}
    assert score_on_prices(mock, prices, errors, forms={"far": ["${}"]})["summary"]["standing"] == "better"


@pytest.mark.parametrize("form", ["{}", '{{"id": 1, "kind": "{}"}}'])
def test_failed_requests_are_no_harm(mock, form):
    def reply(i, shift=0):
        return form.format("abc"[(i + shift) % 3])

    def answer(request):
        i = int(request["messages"][-1]["content"].split()[-1])
        if request["model"] == "weak":
            return reply(i, i % 10 < 4)
        return (400, {"error": {"message": "filtered"}}) if i % 25 == 4 else reply(i)

    mock.answer = answer
    write_records("kinds.jsonl", [{"prompt": f"item {i}", "response": reply(i)} for i in range(200)])
    models = [mock.address.replace("teacher", name) for name in ("right", "weak")]
    summary = evaluate(*models, "dataset.path=kinds.jsonl", "dataset.cache_folder=cache")[1]["summary"]
    assert summary["standing"] == "better", summary


NULL_FOR_EUROS = """while read -r line; do case $line in *'999 EUR'*) echo null;; *other*) echo 0;; *) echo 1;; esac; done"""


@pytest.mark.parametrize(
    "wrong_price, failures, settings",
    [("999 USD", 10, []), ("999 EUR", 0, []), ("999 EUR", 0, ["eval.reward_command=sh reward.sh"])],
    ids=["failures_of_the_rival", "another_currency", "a_null_reward"],
)
def test_real_harm_stays_beside_unscored_examples(mock, wrong_price, failures, settings):
    """The winner has the right kind more often, and the wrong price in every tenth row."""
    rows = [{"text": f"item {i}", "kind": "abc"[i % 3], "price": f"{1000 + 7 * i} USD"} for i in range(200)]

    def answer(request):
        i = int(request["messages"][-1]["content"].split()[-1])
        if request["model"] == "winner":
            return json.dumps({"kind": rows[i]["kind"], "price": rows[i]["price"] if i % 10 else wrong_price})
        if i % 10 == 5 and i < 10 * failures:
            return 400, {"error": {"message": "filtered"}}
        return json.dumps({"kind": rows[i]["kind"] if i % 2 else "other", "price": rows[i]["price"]})

    mock.answer = answer
    write_records("goods.jsonl", [*rows, {"text": "item 0", "kind": "other", "price": "5 EUR"}])
    pathlib.Path("reward.sh").write_text(NULL_FOR_EUROS)
    models = [mock.address.replace("teacher", name) for name in ("winner", "rival")]
    table = ["dataset.inputs=text", "dataset.outputs=kind,price", "dataset.output_kinds=price=amount"]
    summary = evaluate(*models, "dataset.path=goods.jsonl", "dataset.cache_folder=cache", *table, *settings)[1]["summary"]
    assert (summary["model"], summary["standing"]) == (0, "mixed")
    (harm,) = (each["text"] for each in summary["findings"] if each["level"] == "harm" and "price" in each["text"])
    assert ("examples with replies" in harm) == (failures > 0)


def test_cut_off_replies_are_no_harm(mock):
    rows = [{"prompt": f"question {i}", "response": f"You find item {7 * i} in aisle {i} today."} for i in range(120)]

    def answer(request):
        i = int(request["messages"][-1]["content"].split()[-1])
        if request["model"] == "weak":
            return f"Ask in aisle {i}."
        cut_off = {"message": {"role": "assistant", "content": "You find"}, "finish_reason": "length"}
        return (200, {"choices": [cut_off]}) if i % 10 == 5 else rows[i]["response"]

    mock.answer = answer
    write_records("aisles.jsonl", rows)
    models = [mock.address.replace("teacher", name) for name in ("right", "weak")]
    assert evaluate(*models, "dataset.path=aisles.jsonl", "dataset.cache_folder=cache")[1]["summary"]["standing"] == "better"


def test_the_ranking_counts_failed_requests_as_errors(mock):
    """The rewards are within noise, so word overlap decides. It is higher for "fails" only where that has answered."""

    def answer(request):
        i = int(request["messages"][-1]["content"].split()[-1])
        if request["model"] == "steady":
            return f"You find item {7 * i} in aisle {'none' if i % 14 == 3 else i} now."
        return (400, {"error": {"message": "filtered"}}) if i % 7 == 1 else f"You find item {7 * i} in aisle {i} today, friend."

    mock.answer = answer
    rows = [{"prompt": f"item {i}", "response": f"You find item {7 * i} in aisle {i} today."} for i in range(100)]
    write_records("aisles.jsonl", rows)
    pathlib.Path("reward.sh").write_text("while read -r line; do case $line in *none*) echo 0;; *) echo 1;; esac; done")
    models = [mock.address.replace("teacher", name) for name in ("steady", "fails")]
    _, scores = evaluate(*models, "dataset.path=aisles.jsonl", "dataset.cache_folder=cache", "eval.reward_command=sh reward.sh")
    assert scores["summary"]["model"] == 0


def test_a_failed_request_is_wrong_also_where_no_call_is_expected(mock):
    def reply(i):
        call = {"id": "c", "type": "function", "function": {"name": "stock", "arguments": json.dumps({"id": i})}}
        return {"content": None, "tool_calls": [call]} if i % 2 else {"content": f"We never had {i}."}

    def answer(request):
        i = int(request["messages"][-1]["content"].split()[-1])
        return (400, {"error": {"message": "filtered"}}) if i % 4 == 0 else reply(i)["content"] or reply(i)["tool_calls"]

    mock.answer = answer
    tools = [{"type": "function", "function": {"name": "stock", "parameters": {"type": "object"}}}]
    chats = [[{"role": "user", "content": f"item {i}"}, {"role": "assistant", **reply(i)}] for i in range(40)]
    write_records("calls.jsonl", [{"tools": tools, "messages": messages} for messages in chats])
    metrics = evaluate(mock.address, "dataset.path=calls.jsonl", "dataset.cache_folder=cache")[1]["models"][0]["metrics"]
    assert [metrics[name]["value"] for name in ("tool_call_match", "right_tool", "valid_tool_call")] == [0.75] * 3


def test_what_a_hosted_model_cannot_do_is_rejected(mock):
    pathlib.Path("notes.txt").write_text("Plain text.")
    require_error(rhea("eval", mock.address, "dataset.path=notes.txt", check=False), "needs probabilities")
    result = rhea("eval", mock.address.replace("#", f"?key={KEY}#"), "dataset.path=test.jsonl", check=False)
    require_error(result, "RHEA_API_KEY")
    assert KEY not in result.stderr and not mock.requests
