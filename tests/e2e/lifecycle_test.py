"""Drives the programs through random histories of a run. lifecycle_checks.py has what must hold after each event.

To repeat one: pytest 'tests/e2e/lifecycle_test.py::test_history[7]', with RHEA_LONG=1 for most seeds. The seed fixes
the events, but a kill may land some steps later. To spread the histories over the cores, add -n auto --dist=load.
"""

import pytest
from lifecycle_history import History
from lifecycle_project import FAULT_TOLERANT, FIRST_SEED_WITH_EXPERTS, FIRST_SEED_WITH_PICTURES, FIRST_SEED_WITH_TOOLS, Project
from program import repeats

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

WITH_PICTURES = [FIRST_SEED_WITH_PICTURES + i for i in range(repeats(2, 24))]
WITH_EXPERTS = [FIRST_SEED_WITH_EXPERTS + i for i in range(repeats(2, 24))]
WITH_TOOLS = [FIRST_SEED_WITH_TOOLS + i for i in range(repeats(2, 24))]


def choose_events(history):
    """Returns rounds of training, using the result, and changing something; then a last training and every use."""
    project, random = history.project, history.random
    changes = [history.edit_training_data, history.edit_training_data, history.change_learning_rate, history.extend, history.copy]
    if "validation.path" in project.settings:
        changes.append(history.edit_validation_data)
    if project.recipe == "grpo":
        changes += [history.change_reward] * 2
    trainings = [history.kill, history.kill, history.train, history.resume]
    if project.recipe == FAULT_TOLERANT:
        trainings += [history.heal] * 3
    uses = [history.evaluate, history.export, history.predict]
    events = []
    for _ in range(random.randint(1, 3)):
        events += [random.choice(trainings), random.choice(uses), *random.sample(changes, random.choice([0, 1, 1, 2]))]
    return [*events, random.choice([history.train, history.resume]), *uses, history.serve, history.start_child]


@pytest.fixture
def history(tmp_path, seed, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    project = Project(tmp_path, seed)
    yield History(project)
    print(f"seed {seed}:", *project.log, sep="\n")  # pytest shows it if the case fails


# History 47 trains in int8. In history 167, a resume of a table run is rejected after its schema has widened.
@pytest.mark.parametrize("seed", sorted({*range(repeats(6, 300)), 47, 167, *WITH_PICTURES, *WITH_EXPERTS, *WITH_TOOLS}))
def test_history(history):
    for event in choose_events(history):
        history.project.log.append(f"# {event.__name__}")
        event()


@pytest.mark.parametrize("seed", [2])
def test_restart_on_worse_data(history):
    """Random histories rarely kill a run that has best weights but no checkpoint, and then replace its data."""
    project = history.project
    project.settings.pop("eval.find_length", None)
    project.settings |= {"validation.path": "valid.jsonl", "checkpoint.interval": 1000, "dataset.epochs": 4}
    project.settings |= {"eval.freq": 10, "eval.keep_best": "true", "eval.metric": "loss"}
    history.train(kill_after=32)
    project.write_examples("train.jsonl", project.new_examples(range(40), "wxyz"))
    history.train()


@pytest.mark.parametrize("seed", [44])
def test_new_data_after_a_kill_before_a_rename(history):
    """Random histories rarely kill a run between the last file of its only checkpoint and the rename."""
    history.project.settings |= {"checkpoint.interval": 1000}
    history.train()
    (checkpoint,) = history.run.glob("checkpoint/step-*")
    checkpoint.rename(f"{checkpoint}.tmp-elsewhere-1")
    history.edit_training_data()
    history.train()
