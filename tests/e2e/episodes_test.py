"""Episodes of several turns with a program, and the defaults with which GRPO fits its budget."""

import json
import os
import re
import shlex
import signal
import subprocess
import sys

import numpy as np
import pytest
from episode_setup import with_environment
from grpo_setup import completions, curve, grpo, prepare, prompts, settings, write_records
from program import BIN, logged_step, rhea, tensors, wait_until_step
from tiny_base import CHATML, require_error
from tokenizers import Tokenizer

LENGTHS = ["grpo.max_new_tokens=100", "training.seq_len=160"]


@pytest.fixture
def root(tmp_path):
    return prepare(tmp_path)


def play(root, *overrides, **options):
    return grpo(root, *with_environment(root), *LENGTHS, *overrides, **options)


def with_defaults(root, *overrides, **options):
    places = [f"model.path={root}/base", f"dataset.path={root}/prompts.jsonl", f"dataset.cache_folder={root}/cache"]
    return rhea(
        "grpo", *places, f"job.dump_folder={root}/run", "result.answers=0", "grpo.save_completions_freq=1", *overrides, **options
    )


def test_only_the_replies_are_masked(root):
    play(root, "training.steps=1")
    tokenizer = Tokenizer.from_file(str(root / "base/tokenizer.json"))
    episodes = completions(root / "run", 1)
    assert {episode["turn"] for episode in episodes} >= {3}
    for episode in episodes:
        inserted = [token for token, is_sampled in zip(episode["tokens"], episode["sampled"], strict=True) if not is_sampled]
        replies = [f"\n<|im_start|>user\nok {turn}<|im_end|>\n<|im_start|>assistant\n" for turn in range(1, episode["turn"])]
        assert tokenizer.decode(inserted, skip_special_tokens=False) == "".join(replies)
        assert episode["reward"] == len(episode["response"]) + episode["turn"]
    assert curve(root / "run", "train_length") == [np.mean([sum(episode["sampled"]) for episode in episodes])]
    assert curve(root / "run", "train_reward_turns") == curve(root / "run", "train_turns")
    assert abs(curve(root / "run", "train_kl")[0]) < 1e-6 < curve(root / "run", "train_entropy")[0]


def test_two_ranks_give_the_loss_of_one(root):
    options = ["optimizer.name=SGD", "optimizer.lr=0.05", "validation.enable=true", "validation.share=0.2", "grpo.probe_size=2"]
    play(root, *options)
    play(root, *options, "--nproc=2", run="two")
    for name in ("loss", "grad_norm", "train_reward", "train_reward_size", "train_entropy", "train_kl", "validation_mean_reward"):
        assert curve(root / "run", name) and np.allclose(curve(root / "two", name), curve(root / "run", name), 1e-4, 1e-6), name


def test_a_killed_run_resumes_bitwise(root):
    options = [
        *with_environment(root),
        *LENGTHS,
        "lr_scheduler.total_steps=8",
        "lr_scheduler.min_lr_factor=0.5",
        "checkpoint.interval=2",
    ]
    endless = [BIN / "rhea", "grpo", *settings(root, *options, "training.steps=1000000", run="killed")]
    with subprocess.Popen(endless, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as process:
        wait_until_step(process, root / "killed", 3)
        process.kill()
    assert process.returncode == -signal.SIGKILL
    steps = logged_step(root / "killed") + 3
    for run in ("run", "killed"):
        grpo(root, *options, f"training.steps={steps}", run=run)
    assert tensors(root / "run/adapter") == tensors(root / "killed/adapter") != {}


def test_eval_plays_the_episodes_of_the_run(root):
    play(root, "validation.enable=true", "validation.share=0.3", "training.seq_len=102")  # which ends some episodes
    require_error(rhea("eval", root / "run", f"eval.output={root}/none", check=False), "eval.reward=true")
    rhea("eval", root / "run", "eval.reward=true", f"eval.output={root}/scores", "--nproc=2")
    in_run, again = (json.loads((root / name / "results.json").read_text())["models"] for name in ("run/eval", "scores"))
    assert [model["metrics"]["reward"]["value"] for model in again] == [model["metrics"]["reward"]["value"] for model in in_run]
    assert "user: ok 1" in (root / "scores/examples.jsonl").read_text()
    command = with_environment(root)[1].replace("grpo.", "eval.", 1)
    rhea("eval", root / "run", command, f"dataset.path={root}/prompts.jsonl", f"eval.output={root}/file")
    assert "user: ok 1" in (root / "file/examples.jsonl").read_text()


def test_a_reply_that_never_comes_costs_only_its_episode(root):
    (root / "fault").write_text("if (request['episode'], turn, request['final']) == (1, 1, False): answer = None")
    said = play(root, "training.steps=1", "grpo.turn_timeout_seconds=2").stderr
    (root / "fault").unlink()
    play(root, "training.steps=1", run="undisturbed")
    (first, *others), (whole, *expected) = completions(root / "run", 1), completions(root / "undisturbed", 1)
    assert first["turn"] == 1 < whole["turn"] and "overdue" in said
    assert [episode["tokens"] for episode in others] == [episode["tokens"] for episode in expected]


def test_a_slow_call_does_not_time_out_those_in_its_queue(root):
    (root / "fault").write_text("if turn == 1 and not globals().get('slept'): slept = True; time.sleep(3)")
    play(root, "training.steps=1", "grpo.turn_timeout_seconds=2")
    assert 0 < curve(root / "run", "train_timed_out")[0] <= 2 / 16


def test_the_others_go_on_while_a_reply_is_slow(root):
    """The first episode's reply is held back until another one has reached its third turn."""
    hold = "if (request['episode'], turn) == (1, 1) and not request['final']: held, answer = (request, answer), None\n"
    (root / "fault").write_text(hold + "elif turn == 3 and globals().get('held'): send(*held); held = None")
    said = play(root, "training.steps=1").stderr
    assert completions(root / "run", 1)[0]["turn"] > 1 and "overdue" not in said


@pytest.mark.parametrize(
    ("fault", "words"),
    [
        ("request['episode'] == 20 and turn == 1 and sys.exit(7)", "exited with status 7. Step 1 is saved"),
        ("answer = {'reward': 1}", "before the first response"),
        ("if turn == 1: answer = {'observation': '6', 'reward': 0}", "observation"),
        ("if turn == 1: answer = {'messages': [{'role': 'tool', 'content': 'x'}]}", 'drops a reply with the role "tool"'),
        ("if turn == 0: answer = {'tools': [{'name': 'triple'}]}", 'does not show the tool "triple"'),
    ],
)
def test_a_wrong_program_stops_the_run(root, fault, words):
    (root / "fault").write_text(fault)
    (root / "chat.jinja").write_text(CHATML.replace("in messages", "in messages if m.role != 'tool'"))
    require_error(play(root, f"dataset.chat_template={root}/chat.jinja", check=False), words)


def test_a_null_reward_is_left_out_of_its_group(root):
    (root / "nulls.py").write_text("import sys\nfor i, _ in enumerate(sys.stdin): print(['null', -1, -2, -3][i % 4], flush=True)")
    command = f"grpo.reward_command={shlex.join([sys.executable, f'{root}/nulls.py'])}"
    said = grpo(
        root, "grpo.rewards=program", command, "grpo.scale_rewards=false", "validation.enable=true", "validation.share=0.2"
    )
    assert [x["advantage"] for x in completions(root / "run", 1)[:4]] == pytest.approx([0, 1, 0, -1])
    assert curve(root / "run", "train_reward")[0] == -2 and curve(root / "run", "train_unscored")[0] == 0.25
    assert "count as failures" in said.stderr


def with_rewards(root, *rewards):
    program = f"i=0; while read -r _; do i=$((i + 1)); set -- {' '.join(rewards)}; shift $((i % 4)); echo $1; done"
    (root / "reward.sh").write_text(program)
    return ["grpo.rewards=program", f"grpo.reward_command=sh {root}/reward.sh"]


@pytest.mark.parametrize("option", ["grpo.beta=0", "grpo.beta=0.1", "--nproc=2"])
def test_a_resume_does_not_escape_the_stop_for_nulls(root, option):
    nulls = [option, *with_rewards(root, "null", "1", "1", "1")]
    grpo(root, *nulls, "training.steps=4")
    for _ in range(2):  # the second time from a checkpoint of the run that failed
        result = grpo(root, *nulls, "training.steps=12", "checkpoint.interval=3", check=False)
        require_error(result, "for 10 steps there was nothing to learn from")


def test_nulls_stop_only_a_run_that_has_never_learned(root):
    grpo(root, *with_rewards(root, "null", "0", "1", "1"), "training.steps=1")
    learned = [*with_rewards(root, "null", "1", "1", "1"), "training.steps=11"]
    assert "nothing to learn from" in rhea("resume", root / "run", *learned).stderr and logged_step(root / "run") == 11
    require_error(grpo(root, *learned, run="new", check=False), "for 10 steps there was nothing to learn from")


def test_a_resume_scores_again_where_an_earlier_release_took_the_mean_for_nulls(root):
    """That mean is within the tolerance of a resume."""
    program = "i=0; while read -r _; do i=$((i + 1)); case $((i % 4)) in 0) echo null;; 1) echo -101;; *) echo -100;; esac; done"
    selection = ["validation.enable=true", "validation.share=0.2", "eval.freq=1", "eval.keep_best=true"]
    grpo(root, "grpo.rewards=program", f"grpo.reward_command={program}", *selection, "training.steps=2")
    assert "scored differently" not in rhea("resume", root / "run", "training.steps=3").stderr
    for path in [root / "run/eval/history.jsonl", *root.glob("run/best/*/scores.json")]:
        path.write_text(re.sub(r',"unscored_share":[^}]*', "", path.read_text()))
    assert "scored differently" in rhea("resume", root / "run", "training.steps=4").stderr


def test_an_evaluated_episode_that_times_out_earns_nothing(root):
    (root / "fault").write_text("if turn == 1 and not request['final']: answer = None")
    held_out = ["validation.enable=true", "validation.share=0.1"]
    play(root, *held_out, "training.steps=1", "grpo.turn_timeout_seconds=0.02", "--nproc=2")
    models = json.loads((root / "run/eval/results.json").read_text())["models"]
    assert [model["metrics"]["reward"]["value"] for model in models] == [0, 0]


def test_only_a_prompt_with_a_signal_gets_its_whole_group(root):
    grpo(root, "grpo.probe_size=2", "training.steps=1", "training.global_batch_size=12")
    grpo(root, "training.steps=1", "training.global_batch_size=12", run="whole")
    expected = []
    for first in range(0, 48, 4):
        group = completions(root / "whole", 1)[first : first + 4]
        expected += group if group[0]["reward"] != group[1]["reward"] else group[:2]
    assert 24 < len(expected) < 48
    assert [x["tokens"] for x in completions(root / "run", 1)] == [x["tokens"] for x in expected]


def test_a_default_run_measures_its_limit_and_stops_when_the_reward_stalls(root):
    said = with_defaults(root, "grpo.rewards=regex", "grpo.regex=.").stderr
    assert "in the first step, 0 % of the prompts gave a signal" in said and "eval.patience" in said
    assert logged_step(root / "run") < 200 and len(completions(root / "run", 1)) == 32
    limit = int(said.split("cut off after ")[1].split()[0])
    assert 32 <= limit < 128 and max(len(x["tokens"]) for step in range(1, 40) for x in completions(root / "run", step)) <= limit
    cut_off = [x for step in range(1, 40) for x in completions(root / "run", step) if x["truncated"]]
    assert cut_off and all(x["reward"] is None and x["advantage"] == 0 for x in cut_off)


def test_the_measured_limit_lasts_through_a_resume(root):
    """The run learns to write nothing, so measuring again would give the shortest limit."""
    (root / "base/generation_config.json").write_text(json.dumps({"eos_token_id": [0, 2, 200, 201]}))
    options = ["grpo.rewards=regex", "grpo.regex=^.{0,20}$", "optimizer.lr=0.03", "validation.enable=false"]
    first = with_defaults(root, *options, "training.steps=20").stderr
    later = rhea("resume", root / "run", "training.steps=21").stderr
    limits = [said.split("cut off after ")[1].split()[0] for said in (first, later)]
    assert limits[0] == limits[1] != "32"
    assert "cut off after" not in rhea("resume", root / "run", "training.steps=22", "grpo.max_new_tokens=4").stderr


def test_a_long_reference_stays_whole_and_a_long_prompt_is_left_out(root):
    records = [x | {"answer": x["answer"] + "-so-on" * 40 * (i % 2)} for i, x in enumerate(prompts(7))]
    earlier = [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Hello"}]
    write_records(
        root / "prompts.jsonl", [*records, {"messages": [*earlier, {"role": "user", "content": "x" * 99}], "answer": "1"}]
    )
    said = grpo(root, "training.steps=1", "training.global_batch_size=8", "training.local_batch_size=2").stderr
    assert {(x["prompt"], x["reference"]) for x in completions(root / "run", 1)} == {(x["prompt"], x["answer"]) for x in records}
    assert "1 of 8 prompts are left out" in said


def test_a_templated_prompt_is_rejected_but_not_one_about_templates(root):
    tail = "<|im_end|>\n<|im_start|>assistant\n"
    write_records(root / "prompts.jsonl", [{"prompt": f"<|im_start|>user\nSay 1.{tail}<think>"}])
    require_error(grpo(root, check=False), "has the chat template already")
    write_records(root / "prompts.jsonl", [{"prompt": f"What is {tail}?"}, {"prompt": "<b>Say 1.</b>"}])
    grpo(root, "training.steps=1")
    assert os.path.exists(root / "run/adapter")
