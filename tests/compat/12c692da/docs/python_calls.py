"""The calls that this release's docs/python.md adds to dbd1301c's. The working directory has the model base/."""

import json
import pathlib

import rhea_llm

SHORT = {"training": {"steps": 2, "seq_len": 192}, "result": {"answers": 0}}


class Writer:
    def reset(self, **columns):
        return "Go on."

    def get_reward(self):
        return 1.0


def length(completions, log_metric, **others):
    log_metric("parsed", 0.5)
    return [len(each) for each in completions]


config = pathlib.Path("base/config.json")
config.write_text(json.dumps(json.loads(config.read_text()) | {"max_position_embeddings": 2048}))
rows = [{"text": f"{'xy'[i % 2] * 20} {i}", "label": ["left", "right"][i % 2]} for i in range(40)]
run = rhea_llm.classifier("base", rows, "outputs/labels")
assert run.ending == "finished" and run.verdict == rhea_llm.Run(run.folder).verdict
assert run.verdict and {"standing", "headline", "scores", "findings"} <= set(run.summary)
assert run.warnings and all(warning["kind"] and warning["text"] for warning in run.warnings)

try:
    rhea_llm.finetune("base", "missing.jsonl", "outputs/missing")
except rhea_llm.RheaError as error:
    assert error.ending in ("failed", "usage_error")
else:
    raise AssertionError("a missing file was accepted")

brief = SHORT | {"grpo": {"max_new_tokens": 4}}
run = rhea_llm.grpo("base", [{"prompt": f"Go {i}"} for i in range(24)], "outputs/logged", reward=length, **brief)
assert any(line.get("train_reward_parsed") == 0.5 for line in run.metrics)
assert rhea_llm.grpo("base", None, "outputs/written", environment_factory=Writer, **brief).metrics[-1]["step"] == 2
