"""The calls of this release's README, docs/python.md and notebook. The working directory has the models base/ and teacher/."""
import math
import pathlib

import pandas as pd
import rhea_llm

SHORT = {
    "training": {"steps": 2, "seq_len": 128, "mixed_precision_param": "float32"},
    "lr_scheduler": {"warmup_steps": 1},
    "result": {"answers": 0},
}
CHATS = [{"prompt": f"Is shop {i} open on Sunday?", "response": "Ahoy! It opens at ten."} for i in range(40)]


def last_step(run):
    return pd.DataFrame(run.metrics)["step"].max()


def raised(function, *arguments, **keys):
    try:
        function(*arguments, **keys)
    except rhea_llm.RheaError as error:
        return error
    raise AssertionError(f"{function.__name__} did not raise RheaError")


def finetune():
    run = rhea_llm.finetune("base", CHATS, "outputs/python", dataset={"epochs": 2}, optimizer={"lr": 1e-3}, **SHORT)
    assert run.scores["tuned"]["loss"] < run.scores["base"]["loss"]
    assert run.config["optimizer"]["lr"] == 1e-3
    assert run.folder == pathlib.Path("outputs/python").absolute()
    assert isinstance(run.chat("Is shop 7 open?", max_new_tokens=16), str)
    assert run.predict(["Open?", ""], schema={"enum": ["yes"]}) == ['"yes"', None]
    assert last_step(rhea_llm.Run("outputs/python").resume(training={"steps": 3})) == 3
    evaluation = rhea_llm.evaluate(models=["base", run], data=CHATS[:4], output="outputs/scores")
    assert len(evaluation.scores) == 2 and rhea_llm.Run("outputs/scores").scores == evaluation.scores
    return run


def notebook():
    tickets = pd.DataFrame([(f"Where is tent {i}?", "shipping") for i in range(24)], columns=["message", "team"])
    test, train = tickets[:4], tickets[4:]
    dataset = {"column_map": {"prompt": "message", "response": "team"}, "epochs": 4}
    run = rhea_llm.finetune("base", train, "outputs/tickets", validation_data=test, dataset=dataset, **SHORT)
    assert list(pd.DataFrame(run.scores)) == ["base", "tuned"]
    assert run._repr_html_()
    assert test.assign(predicted=run.predict(test, max_new_tokens=4))["predicted"].notna().all()
    assert run.export("tickets.gguf", type="Q8_0").read_bytes().startswith(b"GGUF")


def other_recipes(tuned):
    pairs = [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No."} for i in range(24)]
    run = rhea_llm.dpo(model=tuned, data=pairs, output="outputs/dpo", **SHORT)
    assert run.metrics[0]["loss"] > math.log(2)  # by the supervised term
    run = rhea_llm.dpo(model=tuned, data=pairs, output="outputs/plain", dpo={"loss": "sigmoid"}, **SHORT)
    assert math.isclose(run.metrics[0]["loss"], math.log(2), rel_tol=1e-3)
    run = rhea_llm.distill({"path": "base", "quantize": "q4_0"}, "chats.jsonl", "outputs/distill", teacher="teacher", **SHORT)
    assert last_step(run) == 2 and run.config["model"]["quantize"] == "q4_0"
    tiny = {"model": {"flavor": "debugmodel_tiny", "vocab_size": 300}, "training": SHORT["training"] | {"seq_len": 32}}
    assert last_step(rhea_llm.pretrain(["texts.jsonl"], "outputs/pretrain", config="llama3/small", nproc=1, **tiny)) == 2


def has_the_city(prompts, completions, city, **other_columns):
    return [float(name in text) for name, text in zip(city, completions)]


def two_points(prompts, completions, completion_ids, **other_columns):
    return [2.0 for _ in zip(prompts, completions, completion_ids, strict=True)]


def rewards():
    cities = [{"prompt": f"Where is Louvre {i}?", "city": "Paris"} for i in range(40)]
    reward, grpo = [has_the_city, two_points], {"group_size": 2, "max_new_tokens": 4}
    run = rhea_llm.grpo("base", cities[4:], "outputs/cities", reward=reward, validation_data=cities[:4], grpo=grpo, **SHORT)
    assert run.scores["tuned"]["reward"] == 2
    assert last_step(run.resume(reward=reward, training={"steps": 3})) == 3
    assert {scores["reward"] for scores in rhea_llm.evaluate(run, reward=reward).scores.values()} == {2}


def errors():
    error = raised(rhea_llm.finetune, "base", CHATS, "outputs/wrong", training={"steps": "many"})
    assert isinstance(error, rhea_llm.ConfigError)
    assert "training.steps" in str(error) and "training.steps" in error.output


other_recipes(finetune())
notebook()
rewards()
errors()
