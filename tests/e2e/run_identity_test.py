"""A status says whether the work is done, and a run or a name always stands for the same model."""

import json
import re
import shlex
import shutil
import signal
import sys

import grpo_setup
import pytest
import tiny_base
from hub_server import Hub, Repository
from program import BIN, losses, rhea, saved_indexes, signal_after_step, tiny, write_texts
from tiny_base import contents, exported, finetune, require_error, same_weights

UNFINISHED = 75
QUICK = ["validation.enable=false", "adapter.replay=0"]


@pytest.fixture
def root(tmp_path):
    return tiny_base.prepare(tmp_path)


def stop_early(root, *settings):
    command = [BIN / "rhea", "finetune", *tiny_base.settings(root, *QUICK, "training.steps=90", *settings)]
    return signal_after_step(command, 3, signal.SIGTERM)


def edit_config(folder, **values):
    path = folder / "config.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | values))


def test_a_stopped_run_is_not_done(root):
    assert stop_early(root) == UNFINISHED
    for command in ["export", root / "run", root / "model.gguf"], ["generate", root / "run", "Hi"]:
        require_error(rhea(*command, check=False), "rhea resume")
    assert not (root / "model.gguf").exists()
    assert exported(root, max((root / "run/checkpoint").glob("step-*")))
    rhea("resume", root / "run")
    assert exported(root, root / "run")


def test_another_command_does_not_continue_a_stopped_run(root):
    stop_early(root, "optimizer.lr=0.5")
    before = contents(root / "run")
    rejected = finetune(root, *QUICK, "training.steps=90", "optimizer.lr=0.001", check=False)
    require_error(rejected, "optimizer.lr")
    assert contents(root / "run") == before
    rhea(*shlex.split(rejected.stderr.rpartition(": rhea ")[2]))
    assert "optimizer.lr" in (root / "run/adapter/README.md").read_text()


@pytest.mark.parametrize("kind", ["none", "lora"])
def test_training_further_keeps_the_earlier_result(root, kind):
    finetune(root, *QUICK, f"adapter.kind={kind}")
    earlier = exported(root, root / "run")
    rhea("resume", root / "run", "training.steps=8")
    assert same_weights(exported(root, root / "run/earlier-1"), earlier)
    assert not same_weights(exported(root, root / "run"), earlier)
    rhea("eval", root / "run", root / "run/earlier-1", root / "chats.jsonl", "eval.max_new_tokens=1", cwd=root)


@pytest.mark.parametrize("change", [{"rope_theta": 777}, {"num_experts_per_tok": 1}])
def test_a_run_rejects_a_base_with_another_config(root, change):
    tiny_base.turn_into_mixture(root / "base")
    finetune(root, *QUICK)
    earlier, config = exported(root, root / "run"), (root / "base/config.json").read_text()
    edit_config(root / "base", **change)
    for command in ["export", root / "run", root / "merged"], ["resume", root / "run", "training.steps=6"]:
        require_error(rhea(*command, check=False), next(iter(change)))
    (root / "base/config.json").write_text(config)
    edit_config(root / "base", transformers_version="9.9", notes="not a part of the model")
    assert same_weights(exported(root, root / "run"), earlier)


def test_a_damaged_adapter_is_not_used(root):
    finetune(root, *QUICK)
    path = root / "run/adapter/adapter_model.safetensors"
    path.write_bytes(path.read_bytes()[:-4096] + bytes(4096))
    for command in ["export", root / "run", root / "merged"], ["generate", root / "run", "Hi"]:
        require_error(rhea(*command, check=False), "adapter_model.safetensors")
    assert not (root / "merged").exists()


@pytest.fixture
def hub():
    server = Hub({})
    yield server
    server.close()


def online(hub, root):
    environment = {"HF_HOME": f"{root}/hf", "HF_HUB_CACHE": f"{root}/hf/hub", "HF_ENDPOINT": hub.address, "HF_TOKEN": ""}
    return {"env": environment | {"HF_HUB_OFFLINE": "0", "no_proxy": "127.0.0.1"}, "cwd": root}


def test_a_new_run_takes_the_newest_commit_and_a_resume_its_own(root, hub):
    def publish(answer):
        tiny_base.write_chats(root / "train.jsonl", answer=answer)
        hub.repositories["datasets/team/chats"] = Repository({"train.jsonl": (root / "train.jsonl").read_bytes(), answer: b""})

    def scored_answers(run):
        return set(re.findall("Old|New", (root / run / "eval/examples.jsonl").read_text()))

    def train(run):
        data = ["dataset.path=hf://datasets/team/chats", "validation.share=0.2", "eval.max_new_tokens=1"]
        finetune(root, *data, "eval.general_questions=false", f"job.dump_folder={root}/{run}", **online(hub, root))
        return scored_answers(run)

    publish("Old")
    assert train("first") == {"Old"}
    publish("New")
    assert train("second") == {"New"}
    rhea("resume", root / "first", "training.steps=6", **online(hub, root))
    assert scored_answers("first") == {"Old"}
    hub.status = 503
    assert train("third") == {"New"}


def test_a_mistyped_path_is_not_sent_to_the_hub(root, hub):
    hub.repositories["models/outputs/tunde"] = Repository({path.name: path.read_bytes() for path in (root / "base").iterdir()})
    shutil.copytree(root / "base", root / "outputs/tuned")
    prompt = ["Hi", "generate.max_new_tokens=1"]
    require_error(rhea("generate", "outputs/tunde", *prompt, check=False, **online(hub, root)), "outputs/tunde")
    assert hub.requests == []
    rhea("generate", "hf://outputs/tunde", *prompt, **online(hub, root))


@pytest.mark.parametrize("family", ["llama", "mistral", "granite"])
def test_keys_that_transformers_ignores_are_ignored(root, family):
    def text():
        return rhea("generate", root / "base", "Hi", "generate.temperature=0", "generate.max_new_tokens=8").stdout

    edit_config(root / "base", model_type=family, num_key_value_heads=2)
    plain = text()
    edit_config(root / "base", is_encoder_decoder=False, pruned_heads={}, num_beam_groups=1, made_with="another trainer")
    assert text() == plain


def test_a_printed_command_can_be_pasted(root):
    run, gguf = "under $5", "it's my model.gguf"
    trained = finetune(root, "validation.share=0.2", "eval.max_new_tokens=1", f"job.dump_folder={run}", cwd=root)
    written = rhea("export", run, gguf, cwd=root)
    for result, pattern, path in (trained, r"rhea report .*", run), (written, r"rhea chat [^,\n]*", gguf):
        hint = re.findall(pattern, result.stdout + result.stderr)[-1]
        assert shlex.split(hint)[2] == path


def test_the_earlier_result_keeps_its_scores(root):
    finetune(root, "validation.share=0.2", "eval.max_new_tokens=1", "eval.general_questions=false")
    scores = (root / "run/eval/results.json").read_text()
    rhea("resume", root / "run", "training.steps=8")
    assert (root / "run/earlier-1/eval/results.json").read_text() == scores != (root / "run/eval/results.json").read_text()


def test_pretraining_further_keeps_the_earlier_end(tmp_path):
    write_texts(tmp_path)
    rhea(
        "pretrain",
        *tiny(tmp_path, training__steps=4, checkpoint__enable="true", checkpoint__interval=1, checkpoint__keep_latest_k=2),
    )
    rhea("resume", tmp_path / "run", "training.steps=9")
    assert sorted(saved_indexes(tmp_path / "run")) == [4, 8, 9]


def test_selecting_again_does_not_replace_the_base_of_an_adapter(root):
    tiny_base.write_chats(root / "other.jsonl", question="Was {} fine?", answer="Quick, jump!")
    selection = [f"validation.path={root}/other.jsonl", "eval.keep_best=true", "eval.freq=4", "eval.metric=loss"]
    finetune(root, *selection, "adapter.kind=none", "training.steps=24", "optimizer.lr=0.02", "eval.max_new_tokens=1")
    finetune(root, *QUICK, f"model.path={root}/run", f"job.dump_folder={root}/child")
    before = contents(root / "run/model")
    require_error(rhea("resume", root / "run", "eval.keep_best=false", check=False), "model.keep")
    assert contents(root / "run/model") == before


def test_a_run_keeps_its_batch_on_other_ranks(root):
    finetune(root, *QUICK, "training.local_batch_size=2", "lr_scheduler.total_steps=6", "optimizer.name=SGD")
    shutil.copytree(root / "run", root / "ranks")
    rhea("resume", root / "run", "training.steps=6")
    rhea("resume", root / "ranks", "training.steps=6", "--nproc=2")
    assert losses(root / "ranks")[6] == pytest.approx(losses(root / "run")[6], rel=1e-4)


def test_a_resume_does_not_fetch_a_newer_base(root, hub):
    def publish(seed):
        files = {path.name: path.read_bytes() for path in tiny_base.make_base(root / "base", seed=seed).iterdir()}
        hub.repositories["models/team/tiny"] = Repository(files | {f"version-{seed}": b""})

    publish(0)
    rhea(
        "finetune",
        "team/tiny",
        "chats.jsonl",
        "eval.max_new_tokens=1",
        "training.steps=2",
        "job.dump_folder=run",
        **online(hub, root),
    )
    hub.earlier |= hub.repositories
    publish(1)
    hub.requests.clear()
    rhea("resume", "run", "training.steps=3", **online(hub, root))
    assert hub.downloads(".safetensors") == []


def test_a_command_for_fewer_steps_or_the_default_rate_is_not_the_run(root):
    finetune(root, *QUICK, "optimizer.lr=0.05")
    require_error(finetune(root, *QUICK, "optimizer.lr=0.05", "training.steps=2", check=False), "beyond training.steps = 2")
    require_error(finetune(root, *QUICK, check=False), "(was 0.05)")


@pytest.mark.parametrize("kind", ["none", "lora"])
def test_a_repeated_second_round_notices_a_new_first_one(root, kind):
    first = [*QUICK, f"adapter.kind={kind}"]
    second = [*first, f"model.path={root}/run", f"job.dump_folder={root}/child"]
    finetune(root, *first)
    finetune(root, *second)
    assert "nothing to do" in finetune(root, *second).stderr
    rhea("resume", root / "run", "training.steps=6")
    require_error(finetune(root, *second, check=False), "has other weights than when the run")
    rhea("resume", root / "child", "training.steps=6")


def test_a_student_is_not_scored_against_a_changed_teacher(root):
    finetune(root, *QUICK)
    student = [f"distill.teacher={root}/run", f"job.dump_folder={root}/student", "validation.share=0.2", "eval.max_new_tokens=1"]
    rhea("distill", *tiny_base.settings(root, *student))
    rhea("resume", root / "run", "training.steps=8")
    result = rhea("eval", root / "student", f"eval.output={root}/scores")
    assert "has other weights" in " ".join((result.stdout + result.stderr).split())
    assert '"kl"' not in (root / "scores/results.json").read_text()


def test_a_reward_command_that_begins_with_a_path_is_compared(tmp_path):
    root = grpo_setup.prepare(tmp_path)
    (root / "reward.py").write_text("import sys\nfor line in sys.stdin:\n    print(len(line) % 3, flush=True)\n")
    reward = ["grpo.rewards=program", f"grpo.reward_command={sys.executable} {root}/reward.py"]
    grpo_setup.grpo(root, *reward, "training.steps=1")
    require_error(
        grpo_setup.grpo(root, reward[0], f"{reward[1]} --short", "training.steps=2", check=False), "grpo.reward_command"
    )
