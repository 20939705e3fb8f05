"""Turns what has changed since the last call on a run into settings, which the native programs compare with the saved ones."""
import contextlib
import json
import tempfile
import warnings
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from rhea_llm import ConfigError, run_files
from rhea_llm.callbacks import Callbacks
from rhea_llm.fingerprint import fingerprint
from rhea_llm.process import run_until_written
from rhea_llm.reward import COMMAND
from rhea_llm.settings import flatten, overrides

GIVEN_KEYS = ".given_keys"
# A function that counts or logs its calls has another fingerprint afterwards, but is still the same reward.
FINGERPRINT_BEFORE_CALLS: dict[str, str] = {}


def saved_reward_command(run: Path) -> str:
    return str(run_files.read_config(run).get("grpo", {}).get("reward_command", ""))


def has_episodes(run: Path) -> bool:
    return int(run_files.read_config(run).get("grpo", {}).get("max_turns", 1)) > 1


def require_episode_callbacks(run: Path, callbacks: Callbacks | None) -> None:
    """Without them, every call of the model would fail, since the run has saved the schemas of its tools."""
    if has_episodes(run) and saved_reward_command(run).startswith(COMMAND) and not (callbacks and callbacks.plays_episodes):
        raise ConfigError(f"{run} plays episodes in Python: pass its reward=, tools= and environment_factory= again")


def reward_settings(models: list[str], callbacks: Callbacks | None) -> dict[str, Any]:
    """Returns the keys of an evaluation. A run that was trained with functions also knows its other rewards and its turns."""
    if callbacks is None:
        return {}
    runs = [run for model in models for run in (Path(model), Path(model, "..")) if (run / "config.toml").exists()]
    playing = list(filter(has_episodes, runs))
    if playing and not callbacks.plays_episodes:
        raise ConfigError(f"{playing[0]} plays episodes, which a reward cannot answer: also pass tools= or environment_factory=")
    if callbacks.plays_episodes and not playing:
        raise ConfigError("tools= and environment_factory= need a GRPO run with episodes among the models")
    if any(saved_reward_command(run).startswith(COMMAND) for run in runs):
        return {"eval__reward": True}
    return {"eval__reward_command": COMMAND}


def warn_of_other_reward(run: Path, callbacks: Callbacks) -> None:
    if not saved_reward_command(run).startswith(f"{COMMAND} #"):
        return
    with reward_command(run, callbacks) as command:
        if command != saved_reward_command(run):
            warnings.warn(f"{run} was trained with other reward functions, weights or tools than it is scored with", stacklevel=1)


@contextlib.contextmanager
def reward_command(run: Path, callbacks: Callbacks | None) -> Iterator[str | None]:
    """Yields grpo.reward_command, which ends with the fingerprint of the functions. Train inside the context."""
    if callbacks is None:
        yield None
    elif saved_reward_command(run) == COMMAND and run_files.checkpoints(run):
        warnings.warn(f"an earlier release began {run}, so Rhea cannot check that the reward is the same", stacklevel=1)
        yield COMMAND
    else:
        functions = callbacks.identity()
        current = fingerprint(functions)
        original = FINGERPRINT_BEFORE_CALLS.get(current, current)
        try:
            yield f"{COMMAND} # Python function {original}"
        finally:
            FINGERPRINT_BEFORE_CALLS[fingerprint(functions)] = original


def record_reward(path: Path, command: str) -> None:
    """Adds the functions to the fingerprint of an evaluation's reward, whose program is the same for all functions."""
    results = json.loads(path.read_text(encoding="utf-8"))
    if "reward" in results["scorers"]:
        results["scorers"]["reward"] += f" {command.split()[-1]}"
        path.write_text(json.dumps(results, indent=2) + "\n", encoding="utf-8")


def given_keys(run: Path) -> set[str]:
    return set((run / GIVEN_KEYS).read_text().splitlines()) if (run / GIVEN_KEYS).exists() else set()


def record_given_keys(run: Path, names: Iterable[str]) -> None:
    run.mkdir(parents=True, exist_ok=True)
    (run / GIVEN_KEYS).write_text("\n".join(sorted(names)))


def defaults_of_removed_keys(recipe: str, run: Path, keys: dict[str, object]) -> dict[str, object]:
    """A resumed run would keep some of their values. Defaults depend on the model, so a new run is started to resolve them."""
    bookkeeping = ("checkpoint.", "metrics.")
    removed = {name for name in given_keys(run) - keys.keys() if "." in name and not name.startswith(bookkeeping)}
    if not removed or not run_files.checkpoints(run):
        return {}
    with tempfile.TemporaryDirectory(prefix="rhea-", ignore_cleanup_errors=True) as scratch:
        new = {name: value for name, value in keys.items() if not name.startswith(bookkeeping)} | {"job.dump_folder": scratch}
        run_until_written(["run", recipe, *overrides(new)], Path(scratch, "config.toml"))
        defaults = flatten(run_files.read_config(Path(scratch)))
    saved = flatten(run_files.read_config(run))
    return {name: value for name, value in defaults.items() if name in removed and value != saved.get(name)}
