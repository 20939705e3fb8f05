"""`rhea validate` and the run agree on every pair of features, and every accepted pair trains."""

import contextlib
import json
import math
import os
import pathlib
import re

import feature_pairs as table
import pytest
from program import BIN, metrics, rhea, tensors
from replica_job import start_lighthouse
from tiny_base import TOOL_CHAT_TOKENS, make_base, tool_chat
from tiny_vision import color_rows, make_vision_base, write_rows

pytestmark = pytest.mark.timing

COMMON = """dataset.path=DATA dataset.cache_folder=cache training.steps=3 training.seq_len=64 training.local_batch_size=1
    training.global_batch_size=4 training.mixed_precision_param=float32 lr_scheduler.warmup_steps=1 metrics.final_plot=false"""
OF_RECIPE = {
    "distill": "distill.teacher=narrow",
    "grpo": "grpo.rewards=regex grpo.regex=^[a-z0-9A-Z] grpo.max_new_tokens=2 grpo.temperature=9",
    "pretrain_diloco": "fault_tolerance.sync_steps=1",
}
# Half of the GRPO runs play episodes.
EPISODES = [
    "grpo.rewards=regex,program",
    "grpo.max_turns=2",
    "grpo.probe_size=2",
    """grpo.reward_command=sed -u 's/.*"final": true.*/0/; s/^{.*/{}/'""",
]
PARTS = 8
TABLE = "dataset.inputs=q dataset.outputs=a,b"
TOOLS = f"dataset.chat_template=with_tools training.seq_len={TOOL_CHAT_TOKENS}"


def write_tool_chats():
    chats = [tool_chat(f"p{i}", f"c{i}") | {"w": 1 + i % 2} for i in range(24)]
    write_rows("tool_chats.jsonl", chats)
    for chat in chats:
        *prompt, answer = chat.pop("messages")
        chat |= {"prompt": prompt, "chosen": [answer], "rejected": [answer | {"content": "no"}]}
    write_rows("tool_pairs.jsonl", chats)


@pytest.fixture(scope="module", autouse=True)
def workshop(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("pairs")):
        make_base("narrow", context=TOOL_CHAT_TOKENS)
        make_base("wide", dim=128, tied=False, context=TOOL_CHAT_TOKENS)
        make_base("widest", dim=256, tied=False, context=TOOL_CHAT_TOKENS)  # infers in int16
        os.environ["XDG_CACHE_HOME"] = os.path.abspath("pictures_cache")
        make_vision_base("seeing", dim=128)
        write_rows(
            "pictures.jsonl", [{"prompt": "?", "completion": row.pop("color"), "w": 2} | row for row in color_rows(range(48))]
        )
        fields = {"texts": ["text"], "chats": ["prompt", "completion"], "pairs": ["prompt", "chosen", "rejected"]}
        for name, keys in fields.items():
            text = "the quick brown fox " if name == "texts" else ""
            records = ({key: f"{text}{key[0]}{i}" for key in keys} | {"w": 1 + i % 2} for i in [*range(44), 0, 0, 1, 2])
            pathlib.Path(f"{name}.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
        write_rows("unstreamed.jsonl", [{"text": f"a lazy dog {i}"} for i in range(12)])
        write_tool_chats()
        rows = "".join(f"a{i} b{i},a{i},{f'b{i}' if i % 3 else ''},{1 + i % 2}\n" for i in range(16))
        pathlib.Path("table.csv").write_text("q,a,b,w\n" + rows)
        _, settings = command_of({"pretrain"}, "experts")
        rhea("pretrain", *settings, "model.name=qwen3_moe", "model.dim=128")
        rhea("export", "experts", "exported_experts")  # which have no load-balancing loss
        _, settings = command_of({"finetune", "adapter.kind=none"}, "parent")
        rhea("finetune", *settings, *TABLE.split(), "dataset.path=table.csv", "validation.share=0.25")
        yield


def model_settings(names):
    has_experts = table.EXPERT in names or table.EXPERT_ADAPTERS in names
    if "fine-tuning" in table.implied(names):
        tokens = "<|im_end|>" if "optimizer.embedding_lr_ratio" in names else "none"
        return f"model.path={'exported_experts' if has_experts else 'wide'} adapter.train_tokens={tokens} result.answers=0"
    family = "qwen3_moe" if has_experts else "llama3"
    flavor = "debugmodel" if {table.TENSOR, "optimizer.name=AdamW8bit"} <= names else "debugmodel_tiny"
    return f"model.name={family} model.flavor={flavor} model.vocab_size=272 tokenizer.path=narrow"


def has_replicas(recipe):
    return "_" in recipe


def command_of(names, folder):
    (recipe,) = names & table.RECIPES.keys()
    plain = recipe.removesuffix("_fault_tolerant")
    words = f"--nproc={table.ranks_of(names)} {COMMON} {model_settings(names)} {OF_RECIPE.get(plain, '')}".split()
    words += [f"{key}={value}" for name in sorted(names - {recipe}) for key, value in table.settings_of(name).items()]
    if plain == "grpo" and len(names) % 2 and names.isdisjoint({"dataset.columns", "dataset.streaming", table.TENSOR}):
        words += EPISODES
    if "dataset.streaming" in names:  # a stream must not read its validation file
        words = [word.replace("validation.path=DATA", "validation.path=unstreamed.jsonl") for word in words]
    words += ["fault_tolerance.group_size=1"] * has_replicas(recipe)
    data = "pictures" if "pictures" in names else {"dpo": "pairs", "pretrain": "texts"}.get(recipe.partition("_")[0], "chats")
    return recipe, [word.replace("DATA", f"{data}.jsonl") for word in words] + [f"job.dump_folder={folder}"]


def verdict(result):
    error = re.search(r"ERROR (?:rank \d+: )?(.*)", result.stderr)  # any rank may be the first to reject
    return result.returncode, error[1] if error else ""


def validate(recipe, settings):
    named = recipe if recipe.startswith("pretrain") else recipe.removesuffix("_fault_tolerant")
    return verdict(rhea("validate", f"job.recipe={named}", *settings, check=False))


def run(recipe, settings):
    return verdict(rhea("run", recipe, *settings, check=False, timeout=120, env={"OMP_NUM_THREADS": "1"}))


def test_both_reject_the_pairs_that_the_tables_exclude():
    runs = list(table.rejected_runs())
    for names in runs:
        command = command_of(names, "rejected")
        status, message = validate(*command)
        assert status == 2 and " cannot be used with " in message, (sorted(names), message)
        assert run(*command) == (status, message)
    assert not pathlib.Path("rejected").exists()
    covered = {rule for names in runs for rule in table.broken_rules(names)}
    assert {other for _, other in set(table.rules()) - covered} == table.MODEL_FEATURES.keys()


@pytest.mark.parametrize(
    ("words", "settings"),
    [
        *table.MODEL_FEATURES.items(),
        ("has no token", "adapter.train_tokens=nosuchtoken"),
        ("eval.metric = reward", "eval.keep_best=true eval.freq=1 eval.metric=reward"),
        ("nowhere", "checkpoint.initial_load_path=nowhere"),
        ("another recipe", "job.dump_folder=experts"),
        (f"model.qat cannot be used with {table.EXPERT}", f"--nproc=2 model.path=experts model.qat=q4_0 {table.EXPERT}=2"),
    ],
)
def test_both_reject_what_the_model_or_the_folder_rules_out(words, settings):
    arguments = command_of({"finetune"}, "rejected")[1] + settings.split()
    status, message = validate("finetune", arguments)
    assert status == 2 and words in message
    assert run("finetune", arguments) == (status, message)


def has_changed_weights(folder):
    steps = sorted(folder.glob("**/checkpoint/step-*/"), key=lambda path: int(path.name.removeprefix("step-")))
    first, last = tensors(steps[0]), tensors(steps[-1])
    return any(first[name] != last[name] for name in last if name.startswith("model"))


def problem_of(names, folder, number):
    """Some rows also read a table or tool chats, start from a fine-tune, infer in int16, or run a recipe with its own key."""
    recipe, settings = command_of(names, folder)
    settings += ["checkpoint.interval=1", "checkpoint.keep_latest_k=0"]
    prefers_table = number % 2 == 1 and "pictures" not in names
    if number % 3 == 0:
        settings = [setting.replace("model.path=wide", "model.path=parent") for setting in settings]
    if number % 3 == 1:
        settings = [re.sub("=wide$", "=widest", setting).replace("param=float32", "param=auto") for setting in settings]
    program = BIN / "own_key_runner" if recipe == "finetune" and number % 4 < 2 else recipe
    if prefers_table and recipe.startswith(("finetune", "distill")):
        settings = [setting.replace("chats.jsonl", "table.csv") for setting in settings] + TABLE.split()
        settings += ["dataset.response_form=lines"] * (number % 4 == 1)
    if number % 6 == 2 and "model.path=wide" in settings:
        settings = [re.sub("=(chats|pairs).jsonl", r"=tool_\1.jsonl", setting) for setting in settings] + TOOLS.split()
    with contextlib.ExitStack() as stack:
        if has_replicas(recipe):
            lighthouse, port = start_lighthouse("lighthouse.log", "--min_replicas=1", "--bind=localhost:0")
            stack.callback(lighthouse.wait)
            stack.callback(lighthouse.kill)
            settings.append(f"fault_tolerance.lighthouse=http://localhost:{port}")
        verdicts = validate(recipe, settings), run(program, settings)
    if verdicts == ((0, ""), (0, "")):
        norms = [line.get("grad_norm") or 0 for line in metrics(next(folder.rglob("metrics.jsonl")).parent)]
        for results in folder.rglob("eval/results.json"):
            findings = json.loads(results.read_text())["summary"]["findings"]
            failed = [each for each in findings if (each["kind"], each["level"]) == ("not_measured", "doubt")]
            assert not failed, (settings, failed)
        saves_nothing = "checkpoint.enable=false" in settings
        # The first checkpoint already has the first update, and GRPO's later groups may all have equal rewards.
        has_one_update = recipe.startswith("grpo") and not any(norms[1:])
        if any(0 < norm < math.inf for norm in norms) and (saves_nothing or has_one_update or has_changed_weights(folder)):
            return None
    return f"rhea run {program} {' '.join(settings)}\n{verdicts}"


@pytest.mark.parametrize("part", range(PARTS))
def test_every_accepted_pair_trains(part, tmp_path):
    rows = table.covering_array()[part::PARTS]
    problems = [problem_of(names, tmp_path / str(number), number) for number, names in enumerate(rows)]
    assert rows and not any(problems), "\n\n".join(filter(None, problems))
