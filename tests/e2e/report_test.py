"""`rhea report`, read in Chromium. RHEA_SCREENSHOTS=FOLDER saves pictures of the pages."""

import json
import os
import pathlib
import statistics
import tarfile

import pytest
from browser import screenshot
from program import ROOT, require, rhea, tiny
from tiny_base import make_base

MARKUP = "</title></svg></dd><script>alert(1)</script><img src=x onerror=alert(2)>&amp;\"'"
KINDS = {"harm": "forgetting", "doubt": "overlap"}  # of the findings of each level


def equal(found, expected):
    require(found == expected, f"expected {expected!r}, found {found!r}")


def write_lines(path, records):
    path.write_text("".join(json.dumps(record) + "\n" for record in records))


def append(path, text):
    with open(path, "a", encoding="utf-8") as file:
        file.write(text)


def score(value, stderr, is_accuracy=True):
    return {"value": value, "stderr": stderr, "higher_is_better": is_accuracy, "is_fraction": is_accuracy}


def mean_and_error(values):
    return statistics.mean(values), statistics.stdev(values) / len(values) ** 0.5


def write_evaluation(folder, grades, metric="accuracy", prompt="Question", wrong="no"):
    """`grades` has a string per model, with 1 for each correct example."""
    folder.mkdir(parents=True, exist_ok=True)
    hits = [[int(digit) for digit in digits] for digits in grades.values()]
    confusions = [{"expected": "yes", "predicted": f"{wrong}{count}", "count": count} for count in range(1, 13)]
    models = [{"name": name, "metrics": {metric: score(*mean_and_error(own))}, "confusions": confusions}
              for name, own in zip(grades, hits, strict=True)]
    difference, stderr = mean_and_error([after - before for before, after in zip(hits[0], hits[-1], strict=True)])
    comparison = {"baseline": 0, "model": len(hits) - 1, "metric": metric, "difference": difference, "stderr": stderr,
                  "within_noise": abs(difference) <= 1.96 * stderr}
    results = {"version": 1, "task": "labels", "dataset": f"{prompt}.jsonl", "examples": len(hits[0]), "primary": metric,
               "models": models, "comparisons": [comparison] if len(hits) > 1 else []}
    (folder / "results.json").write_text(json.dumps(results))
    outputs = [{"text": "yes" if hit else wrong, "correct": bool(hit), "logprob": -1.5, "tokens": 3, "scores": {metric: hit}}
               for hit in (0, 1)]
    write_lines(folder / "examples.jsonl",
                [{"index": i, "prompt": f"{prompt} {i}", "reference": "yes", "outputs": [outputs[own[i]] for own in hits]}
                 for i in range(len(hits[0]))])


def write_run(folder, grades, setting="lr = 0.001", metric="accuracy", **texts):
    write_evaluation(folder / "eval", grades, metric, **texts)
    (folder / "config.toml").write_text(f'[job]\ndump_folder = {json.dumps(str(folder))}\n[optimizer]\neps = 1e-8\n{setting}\n')
    write_lines(folder / "metrics.jsonl", [{"step": step, "loss": 4 / step} for step in range(1, 17)]
                + [{"step": step, "validation_loss": 6 / step} for step in (10, 20)])
    write_lines(folder / "eval/history.jsonl",
                [{"step": step, "metrics": {metric: score(step / 25, 0.05)}} for step in (0, 10, 20, 10)])
    return folder


def report(folder, *arguments):
    """Returns the report's URL and the warnings."""
    result = rhea("report", *arguments, cwd=folder)
    return (pathlib.Path(folder) / "report.html").as_uri(), result.stderr


def texts(page, selector):
    return page.locator(selector).all_text_contents()


def rows(page, table):
    return [row.locator("td").all_text_contents() for row in page.locator(f"{table} tbody tr").all()]


def fine_tune(folder, page):
    write_run(pathlib.Path(folder, "run"), {"base": "1000000010", "tuned": "1110111101"})
    page.goto(report(folder, "run", "--examples", "4")[0])
    screenshot(page, "fine_tune")
    equal(texts(page, ".figure"), ["80.0% (8/10) [49.0, 94.3]", "20.0% (2/10) [5.7, 51.0]"])
    equal(page.locator(".verdict.good, .headline .good, #scores .good").count(), 0)  # these results have no summary
    tuned = "80.0% (8/10) [49.0, 94.3]"  # Wilson's interval, for results that store none
    equal(rows(page, "#scores"), [["accuracy", "20.0% (2/10) [5.7, 51.0]", tuned, "+60.0 points [6.8, 93.2] higher"]])
    equal(texts(page, ".facts, .runs"), ["step 20 · loss 0.2500 · validation loss 0.3000"])
    equal(texts(page, ".chart .title"), ["loss (nats per token)", "evaluation: accuracy (%)"])
    equal(page.locator(".chart").last.locator("circle").count(), 3)
    equal([row[2] for row in rows(page, ".confusions")][:11], [*map(str, range(12, 2, -1)), "12"])
    equal(texts(page, "article header"), ["#8regressed", "#3still wrong", "#1fixed", "#2fixed"])
    equal(texts(page, "article dd")[:4], ["Question 8", "yes", "loss 0.500 yes", "loss 0.500 no"])
    equal(texts(page, ".outcomes .badge"), ["1 regressed", "1 still wrong", "7 fixed", "1 still correct"])
    require("Showing 4 of 10 examples, wrong ones first" in texts(page, ".selection")[0], "the selection is not explained")
    page.goto(report(folder, "run", "--examples=0")[0])
    require("Question 8" not in page.content(), "--examples=0 leaves examples in the file")
    results = pathlib.Path(folder, "run/eval/results.json")
    write_run(pathlib.Path(folder, "other"), {"tuned": "01"})
    for step, label in ((20, "accuracy"), (10, "accuracy at step 10")):  # the last weights, or the best ones
        results.write_text(json.dumps(json.loads(results.read_text()) | {"step": step}))
        page.goto(report(folder, "run", "other")[0])
        equal(rows(page, ".runs")[0], ["run", "–", "20", "0.2500", "0.3000", f"{label} {tuned}"])
    page.goto(report(folder, "run")[0])
    equal(texts(page, ".facts"), ["step 20 · loss 0.2500 · validation loss 0.3000 · scored at step 10"])


def add_results(folder, **fields):
    path = folder / "results.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | fields))


def write_judged_run(folder, standing, findings):
    write_run(folder, {"base": "1000000010", "tuned": "1110111101"})
    scores = [("model", "tuned", "80.0 %", "49.0 to 94.3"), ("start", "base", "20.0 %", ""), ("trivial", "yes", "50.0 %", "")]
    summary = {"standing": standing, "headline": f"It is {standing}", "model": 1, "baseline": 0, "label": "right"}
    summary["scores"] = [dict(zip(("role", "name", "text", "interval_text"), each, strict=True)) for each in scores]
    summary["findings"] = [{"kind": KINDS[level], "level": level, "text": text} for level, text in findings.items()]
    add_results(folder / "eval", summary=summary, verdict="the sentence")
    return folder


def test_the_saved_verdict_leads(tmp_path, page):
    write_judged_run(tmp_path / "good", "better", {})
    run = write_judged_run(tmp_path / "harmed", "mixed", {"harm": "It forgot.", "doubt": MARKUP})
    lost = [{"prompt": "Capital?", "base": "Paris", "tuned": MARKUP}]
    add_results(run / "eval", general_questions={"summary": "It lost 1.", "lost": lost})
    write_evaluation(run / "eval/parent", {"base": "1111111111", "tuned": "0000000001"})
    warnings = [{"event": "warning", "kind": "data", "text": MARKUP}] * 2  # of two ranks
    events = [*warnings, {"event": "error", "text": "The disk is full"}, {"event": "end", "ending": "failed", "reason": ""}]
    (run / "outcome.jsonl").write_text("\n".join(['{"event":"start"}', *map(json.dumps, events), '{"eve']))
    page.goto(report(tmp_path, "harmed")[0])
    screenshot(page, "harm")
    harm = "harm It forgot. See the lost answers."
    assert texts(page, ".verdict.bad .standing, .findings li") == ["It is mixed", harm, f"doubt {MARKUP}"]
    assert page.locator(".findings li").first.evaluate("item => getComputedStyle(item).color") == "rgb(179, 38, 30)"
    assert texts(page, ".measure, .figure") == ["right", "80.0 %", "20.0 %", "50.0 %"] and not texts(page, "#scores .good")
    assert texts(page, ".headline .name") == ["tuned", "base", "baseline: yes"]
    assert rows(page, ".lost") == [["Capital?", "Paris (read up to the answer)", MARKUP]]
    assert texts(page, ".parent .bad") == ["worse"]
    assert rows(page, ".warnings") == [["data", MARKUP]] and "The disk is full" in texts(page, ".ending.bad p")
    links = [link.get_attribute("href") for link in page.locator("nav a").all()]
    assert links[1:] == ["#" + section.get_attribute("id") for section in page.locator("section").all()]
    page.goto(report(tmp_path, "good", "harmed")[0])
    screenshot(page, "standings")
    assert texts(page, ".good .standing, .bad .standing, li.bad") == ["It is better", "It is mixed", harm]


def test_the_mistakes_of_a_table_are_cells(tmp_path, page):
    write_evaluation(tmp_path / "scores", {"base": "01", "tuned": "01"})
    add_results(tmp_path / "scores", declared_kinds="")
    wrong = [{"name": "place", "expected": '"Rome"', "predicted": ""}, {"name": "time", "expected": "", "predicted": "x"}]
    tuned = {"text": json.dumps({"people": 2, "time": MARKUP}), "correct": False, "wrong_fields": wrong}
    outputs = [{"text": "No idea", "correct": False}, tuned]
    example = {"index": 0, "prompt": "Two in Rome", "reference": '{"people": 2, "place": "Rome"}', "outputs": outputs}
    write_lines(tmp_path / "scores/examples.jsonl", [example])
    page.goto(report(tmp_path, "scores")[0])
    assert texts(page, ".cells thead th") == ["", "people", "place", "time", ""]
    assert rows(page, ".cells") == [["2", "Rome", "–", ""], ["No idea", ""], ["2", "–", MARKUP, ""]]
    assert texts(page, ".cells .wrong") == ["No idea", "–", MARKUP]


def write_forgetful_run(folder):
    now = '<tool_call>\n{"name": "order_status", "arguments": {"order_id": "France"}}\n</tool_call>'
    sentence = f'It forgot 31 answers. To "What is the capital of France?" it now says {json.dumps(now)}'
    run = write_judged_run(folder, "mixed", {"harm": sentence + ".", "doubt": "Some examples were trained on."})
    lost = [{"prompt": "What is the capital of France?", "base": "The capital of France is Paris.", "tuned": now}]
    add_results(run / "eval", general_questions={"summary": sentence + ".", "lost": lost})
    warnings = {
        "forgetting": f"{sentence} (eval.general_questions). To forget less: rhea run finetune adapter.replay=2",
        "overlap": "Some examples were trained on",
        "data": "Two records were skipped",
    }
    events = [{"event": "warning", "kind": kind, "text": text} for kind, text in warnings.items()]
    events.append({"event": "end", "ending": "finished", "reason": ""})
    (run / "outcome.jsonl").write_text("\n".join(['{"event":"start"}', *map(json.dumps, events), ""]))
    append(run / "config.toml", '[model]\npath = "HuggingFaceTB/SmolLM2-135M-Instruct"\n')
    return run


def test_the_examples_follow_the_verdict_and_nothing_is_said_twice(tmp_path, page):
    page.goto(report(tmp_path, write_forgetful_run(tmp_path / "run"))[0])
    assert texts(page, "h2")[:3] == ["Examples", "What it could do before", "Warnings"]
    shown = page.inner_text("main")
    once = ["It forgot 31", "What is the capital", "were trained on", "To forget less: rhea run finetune", "were skipped"]
    assert [shown.count(text) for text in once] == [1] * len(once) and "\\" not in shown


def add_coverage(folder, counts):
    """`counts` has the rows that pass each threshold, and the right ones among them."""
    models = json.loads((folder / "results.json").read_text())["models"]
    coverage = [
        {"threshold": i / 10, "count": count, "correct": correct, "mean_confidence": 0.9}
        for i, (count, correct) in enumerate(counts)
    ]
    models[-1]["confidence"] = {"calibration_examples": 0, "cross_fitted": 0, "coverage": coverage}
    add_results(folder, models=models)


def test_only_thresholds_that_reject_mistakes_are_listed(tmp_path, page):
    write_evaluation(tmp_path / "scores", {"tuned": "1111111100"})
    add_coverage(tmp_path / "scores", [(10, 8), (9, 8), (7, 7), (5, 5), (2, 2)])
    page.goto(report(tmp_path, "scores")[0])
    assert [row[0] for row in rows(page, "#confidence")] == ["any", "above 0.1", "above 0.2"]
    write_evaluation(tmp_path / "scores", {"tuned": "1111111111"})
    add_coverage(tmp_path / "scores", [(10, 10), (5, 5)])
    page.goto(report(tmp_path, "scores")[0])
    assert not rows(page, "#confidence") and "suggest no threshold" in page.inner_text("#confidence")
    assert texts(page, ".selection") == ["10 examples."]


def tool_exchange(order, result, answer):
    call = {"type": "function", "function": {"name": "status", "arguments": json.dumps({"id": order})}}
    return [
        {"role": "user", "content": f"Is order {order} ok?"},
        {"role": "assistant", "tool_calls": [call]},
        {"role": "tool", "content": result},
        {"role": "assistant", "content": answer},
    ]


@pytest.mark.parametrize(
    ("prompt", "reference", "turns"),
    [
        ("tool\nok", "It left.", ["Is order 2 ok?", 'status({"id": 2})', "ok"]),
        ('"<b>\\"late\\""', "It is late.", ["Is order 4 ok?", 'status({"id": 4})', '<b>"late"']),  # as Llama 3.1 writes it
        ("tool\nok", "Yes.", None),  # two turns fit
        ("Is order 2 ok?", '{"name": "status", "arguments": {"id": 2}}', None),
    ],
)
def test_a_turn_after_a_tool_shows_the_request_and_the_call(prompt, reference, turns, tmp_path, page):
    exchanges = [(1, "ok", "Yes."), (2, "ok", "It left."), (3, "ok", "Yes."), (4, '<b>"late"', "It is late.")]
    chat = {"messages": [message for exchange in exchanges for message in tool_exchange(*exchange)]}
    write_evaluation(tmp_path / "scores", {"tuned": "01"})
    example = {"index": 0, "prompt": prompt, "reference": reference, "outputs": [{"text": "No."}]}
    write_lines(tmp_path / "scores/examples.jsonl", [example | {"columns": chat}, example | {"columns": {"other": 1}}])
    page.goto(report(tmp_path, "scores")[0])
    assert texts(page, "article dd") == [*(turns or [prompt]), reference, "No.", prompt, reference, "No."]


# Returns the boxes that scroll sideways, and the words that lie on more than one line.
FLAWS_OF_LAYOUT = """() => {
  const boxes = [...document.querySelectorAll("html, .table")].filter(box => box.scrollWidth > box.clientWidth);
  const flaws = boxes.map(box => `scrolls: ${box.firstChild.className}`);
  const walker = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    for (const word of walker.currentNode.data.matchAll(/\\w{2,20}/g)) {
      const range = new Range();
      range.setStart(walker.currentNode, word.index);
      range.setEnd(walker.currentNode, word.index + word[0].length);
      const lines = new Set([...range.getClientRects()].map(part => part.top));
      if (lines.size > 1 && walker.currentNode.parentElement.checkVisibility()) flaws.push(word[0]);
    }
  }
  return flaws;
}"""


def test_a_phone_shows_whole_words_and_whole_tables(tmp_path, page):
    add_coverage(write_forgetful_run(tmp_path / "shop") / "eval", [(10, 8), (7, 7)])
    table = write_judged_run(tmp_path / "requests", "better", {}) / "eval"
    models = json.loads((table / "results.json").read_text())["models"]
    models[0]["name"] = "HuggingFaceTB/SmolLM2-135M-Instruct"
    models[1]["fields"] = [{"name": "order_status.order_id", "expected": 100, "predicted": 100, "correct": 100}]
    add_results(table, declared_kinds="", models=models)
    cells = {"intent": "BookRestaurant", "place": "Clarenceville", "time": "the day after tomorrow", "people": "eight"}
    wrong = [{"name": "time", "expected": '"the day after tomorrow"', "predicted": '"tomorrow"'}]
    base = {"text": json.dumps(cells | {"time": "tomorrow"}), "correct": False, "wrong_fields": wrong}
    outputs = [base, {"text": json.dumps(cells), "correct": True, "confidence": 0.9}]
    write_lines(table / "examples.jsonl", [{"index": 0, "prompt": "A table", "reference": json.dumps(cells), "outputs": outputs}])
    page.set_viewport_size({"width": 390, "height": 800})
    flaws = []
    for runs in ["shop"], ["requests"], ["shop", "requests"]:
        page.goto(report(tmp_path, *runs)[0])
        page.evaluate("document.querySelectorAll('details:not(#settings *)').forEach(each => each.open = true)")
        screenshot(page, "phone_" + "_".join(runs))
        flaws += page.evaluate(FLAWS_OF_LAYOUT)
    visible = texts(page, ".cells td[data-label]:visible")
    page.set_viewport_size({"width": 1200, "height": 900})
    assert not flaws and visible == [*cells.values(), "tomorrow"]


def several_runs(folder, page):
    first, second = "1110111101", "0100100100"
    write_run(pathlib.Path(folder, "a/run"), {"base": second, "tuned": first})
    write_run(pathlib.Path(folder, "b/run"), {"base": "0100100010", "tuned": second}, "lr = 0.01\nmomentum = 0.9")
    write_run(pathlib.Path(folder, "other_data"), {"base": first, "tuned": second}, prompt="Another")
    page.goto(report(folder, "a/run", "b/run/", "other_data", "./a/run")[0])
    screenshot(page, "several_runs")
    equal(texts(page, ".legend span"), ["a/run", "b/run", "other_data"])
    equal(texts(page, "#scores table:not(.between) .badge"), ["higher", "within noise", "worse"])
    noise = "within noise"  # five losses and no win: the sign test gives p = 2 / 32
    equal(rows(page, ".between"), [["b/run − a/run", "accuracy", f"−50.0 points [−77.9, 0.0] {noise}"]])
    equal(rows(page, "#settings > .table"), [["optimizer.lr", "0.001", "0.01", "0.001"], ["optimizer.momentum", "–", "0.9", "–"]])
    equal(page.locator("article:visible").count(), 0)
    page.click("#examples > details > summary >> nth=1")
    equal(page.locator("article:visible").count(), 5)
    write_run(pathlib.Path(folder, "b/run"), {"tuned": "0100100000"})  # six losses: p = 2 / 64
    page.goto(report(folder, "a/run", "b/run")[0])
    equal(texts(page, ".between .badge"), ["worse"])
    write_run(pathlib.Path(folder, "c"), {"tuned": "1111111101"}, "lr = 0.003")
    page.goto(report(folder, "b/run", "c", "a/run")[0])
    (verdict,) = texts(page, ".best")
    require("c has the best accuracy. Against the second, a/run: +10.0" in verdict and verdict.endswith(noise), verdict)
    equal([row[2] for row in rows(page, ".runs")], ["0.001", "0.003", "0.001"])


def markup_is_text(folder, page):
    name = "<img src=x onerror=alert(3)>"
    grades, setting = {MARKUP: "0011", "tuned": "0101"}, f"{json.dumps(MARKUP)} = {json.dumps(MARKUP[:-2])}"
    write_run(pathlib.Path(folder, name), grades, setting, MARKUP, prompt=MARKUP + "é" * 9000, wrong=MARKUP + "\n\t\x1b")
    write_run(pathlib.Path(folder, "plain"), grades)
    for runs in [name], [name, "plain"]:
        page.goto(report(folder, *runs)[0])
        equal(page.locator("script, img").count(), 0)
        for part in ".headline", "#scores", "#curves", "#confusions", "#settings", "#examples":
            require(MARKUP in page.locator(part).first.text_content(), f"{part} does not show the markup as text")
        require(name in texts(page, "h1, .runs td"), "the run's name is not shown as text")
        equal(texts(page, "dd.wrong")[0], f"loss 0.500 {MARKUP}\n\t\\x1b")
    page.set_viewport_size({"width": 400, "height": 800})
    page.click("#examples summary >> nth=0")
    equal(page.evaluate("document.documentElement.scrollWidth"), 400)
    page.set_viewport_size({"width": 1200, "height": 900})


def write_rewards(folder, rewards, inputs=()):
    write_evaluation(folder, {"tuned": "0" * len(rewards)}, "reward")
    (folder / "config.toml").write_text('[grpo]\nregex = "a"\n')  # only runs with the same reward are compared
    metric = score(*mean_and_error(rewards)) | {"is_fraction": False}
    add_results(folder, models=[{"name": "tuned", "metrics": {"reward": metric}}])
    outputs = [{"text": "a", "scores": {"reward": own}} for own in rewards]
    examples = [{"index": i, "prompt": f"Say {i}", "outputs": [output]} for i, output in enumerate(outputs)]
    for example, number in zip(examples, inputs, strict=False):
        example["input"] = number
    write_lines(folder / "examples.jsonl", examples)


def test_one_wild_reward_hides_no_difference_between_runs(tmp_path, page):
    write_rewards(tmp_path / "wild", [-1e6] + [0.1 * (i % 3) for i in range(11)])
    write_rewards(tmp_path / "higher", [2 + 0.1 * (i % 4) for i in range(12)])
    write_rewards(tmp_path / "alike", [0.1 * (i % 3) for i in range(12)])
    page.goto(report(tmp_path, "wild", "higher", "alike")[0])
    assert [badge == "within noise" for badge in texts(page, ".between .badge")] == [False, True]


def test_examples_show_the_score_that_orders_them(tmp_path, page):
    write_rewards(tmp_path / "scores", [0.75, 0.25, 0.5])
    page.goto(report(tmp_path, "scores")[0])
    assert [text.strip() for text in texts(page, "#examples .loss")] == ["reward 0.250", "reward 0.500", "reward 0.750"]


def test_one_repeated_input_is_no_difference_between_runs(tmp_path, page):
    inputs = [0, 0, 0, *range(60)]
    write_rewards(tmp_path / "before", [0.1 * (number % 7) for number in inputs], inputs)
    write_rewards(tmp_path / "after", [0.1 * (number % 7) + 5 * (number == 0) for number in inputs], inputs)
    page.goto(report(tmp_path, "before", "after")[0])
    assert texts(page, ".between .badge") == ["within noise"]


def evaluation_folders(folder, page):
    scores = pathlib.Path(folder, "scores")
    write_evaluation(scores, {"only": "0111"})
    page.goto(report(folder, scores)[0])
    equal(texts(page, "h2"), ["Examples", "Commonest confusions", "Scores"])
    equal(texts(page, ".figure"), ["75.0% (3/4) [30.1, 95.4]"])

    models = [{"name": name, "metrics": {"perplexity": score(value, None, False), "bits_per_byte": score(None, None, False)}}
              for name, value in (("a", 20), ("b", 12.5))]
    comparison = {"baseline": 0, "model": 1, "metric": "perplexity", "difference": -7.5, "stderr": 1, "within_noise": False}
    (scores / "results.json").write_text(json.dumps(
        {"version": 1, "task": "text", "examples": 3, "primary": "perplexity", "models": models, "comparisons": [comparison]}))
    write_lines(scores / "examples.jsonl", [{"index": i, "prompt": "Once", "outputs": [{"logprob": -8, "tokens": tokens}] * 2}
                                            for i, tokens in enumerate([4, 2, 8])])
    page.goto(report(folder, scores)[0])
    screenshot(page, "text")
    equal(rows(page, "#scores"), [["perplexity", "20.000", "12.500", "−7.500 ± 1.000 lower"], ["bits_per_byte", "–", "–", "–"]])
    equal(texts(page, "article header"), ["#1", "#0", "#2"])


def unfinished_runs(folder, page):
    run = write_run(pathlib.Path(folder, "run"), {"base": "0000", "tuned": "0111"})
    append(run / "metrics.jsonl", '{"step":21,"lo')
    append(run / "eval/history.jsonl", '{"step":30,"metrics":{"accu')
    os.truncate(run / "eval/examples.jsonl", (run / "eval/examples.jsonl").stat().st_size - 20)
    url, warnings = report(folder, run)
    equal(warnings, "")
    page.goto(url)
    require("Another 1 could not be read" in texts(page, ".selection")[0], "the missing example is not mentioned")

    append(run / "eval/history.jsonl", "\n")
    (run / "eval/results.json").unlink()
    url, warnings = report(folder, run)
    require("history.jsonl:5" in warnings, warnings)
    page.goto(url)
    equal((texts(page, "h2"), page.locator(".chart").count()), (["Curves", "Settings"], 2))

    (run / "eval/history.jsonl").unlink()
    (run / "metrics.jsonl").write_text('{"step":1,')
    page.goto(report(folder, run)[0])
    equal(texts(page, "h1, .facts, h2"), ["run", "Settings"])


def current_and_old_runs(folder, page):
    rhea("pretrain", *tiny(folder))
    for archive in (ROOT / "tests/data/versions").glob("*/*.tar.xz"):
        with tarfile.open(archive) as files:
            files.extractall(folder)
    page.goto(report(folder, "run", "gpt2_sgd", "lora", "full", "sharded", "replicas")[0])
    screenshot(page, "old_runs")
    equal([row[0] for row in rows(page, ".runs")], ["run", "gpt2_sgd", "lora", "full", "sharded", "replica-0", "replica-1"])
    plot = rhea("plot", f"{folder}/replicas").stdout
    assert "replica-0" in plot and "replica-1" in plot
    equal(page.locator(".chart").first.locator("polyline:not([stroke-dasharray])").count(), 7)
    require(["optimizer.name", '"AdamW"', '"SGD"'] in [row[:3] for row in rows(page, "#settings > .table")], "SGD is not listed")


def real_evaluation(folder, page):
    make_base(f"{folder}/base")
    write_lines(pathlib.Path(folder, "labels.jsonl"), [{"prompt": f"{MARKUP} {i}", "completion": "ab"[i % 2]} for i in range(40)])
    rhea("finetune", "model.path=base", "dataset.path=labels.jsonl", "validation.path=labels.jsonl", "dataset.cache_folder=cache",
         "job.dump_folder=run", "training.steps=4", "training.seq_len=128", "eval.freq=2", "result.answers=0", cwd=folder)
    results = json.loads(pathlib.Path(folder, "run/eval/results.json").read_text())
    base, tuned = (model["metrics"]["loss"]["value"] for model in results["models"])
    url, warnings = report(folder, "run")
    equal(warnings, "")
    page.goto(url)
    loss = next(row for row in rows(page, "#scores") if row[0] == "loss")
    equal([cell.split()[0] for cell in loss[1:3]], [f"{base:.3f}", f"{tuned:.3f}"])
    equal(page.locator(".chart", has_text="evaluation: accuracy").locator("circle").count(), 3)
    equal(page.locator("article", has_text=MARKUP).count(), 40)


def wrong_use(folder):
    def rejects(message, *arguments):
        result = rhea("report", *arguments, cwd=folder, check=False)
        require(result.returncode in (1, 2) and message in result.stderr, f"{arguments}: {result.stderr}")

    run = write_run(pathlib.Path(folder, "outputs/run"), {"tuned": "01"})
    pathlib.Path(folder, "page.html").write_text("<!DOCTYPE html>\nmine")
    pathlib.Path(folder, "link.html").symlink_to(run / "metrics.jsonl")
    rejects("ends in .html", run, "--output", run / "metrics.jsonl")
    rejects("is not a Rhea report", run, "--output", "page.html")
    rejects("is not a Rhea report", run, "--output", "link.html")
    rejects("no such folder", "nothing")
    rejects("did you mean outputs/run?", "outputs")
    rejects("expected an integer", run, "--examples", "-1")
    rejects("--output", run, "--outptu", "a.html")
    results = json.loads((run / "eval/results.json").read_text())
    for message, change in [("newer than this Rhea", {"version": 2}), ("at least one model", {"models": []}),
                            ("results.json: comparisons", {"comparisons": [{"baseline": 0, "model": 1}]})]:
        (run / "eval/results.json").write_text(json.dumps(results | change))
        rejects(message, run)
    require(not pathlib.Path(folder, "report.html").exists(), "a failed command left a report")
