"""A run that is started again notices what has changed: built-in keys, a recipe's own keys, and the recipe's source."""

import functools
import json
import pathlib
import re
import tomllib

import pytest
from safetensors.numpy import load_file

from program import losses, require, rhea, scratch, tensors
from tiny_base import contents, finetune, prepare, read_lines, settings, warnings_of

# Replaces main() in a copy of the finetune recipe. Compiling is slow, so the environment chooses how it adds its key.
OWN_MAIN = """
#include <cstdio>
#include <cstdlib>

namespace {

bool is_chosen(const char* variable, std::string_view value) {
  return std::getenv(variable) == value;
}

struct OwnKey {
  double weight = 1;
  void declare(KeyTable& keys) {
    if (is_chosen("OWN_SECTION", "mine")) {
      keys.section("mine", "What this recipe adds");
    }
    keys.add("weight", &weight, "a key of its own");
  }
};

struct Subclass : FinetuneConfig {
  OwnKey own;
  FinetuneConfig& base() { return *this; }
  void declare(KeyTable& keys) override {
    FinetuneConfig::declare(keys);
    own.declare(keys);
  }
};

struct Wrapper {
  FinetuneConfig member;
  OwnKey own;
  FinetuneConfig& base() { return member; }
  void declare(KeyTable& keys) {
    member.declare(keys);
    own.declare(keys);
  }
};

template <typename Config>
void parse_and_train(int argc, char** argv) {
  Config config;
  if (parse_config(config, {"finetune", "a recipe of one's own"}, argc, argv)) {
    check(config.base());
    std::printf("first source, weight %g\\n", config.own.weight);
    finetune(config.base());
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    if (is_chosen("OWN_CONFIG", "subclass")) {
      parse_and_train<Subclass>(argc, argv);
    } else {
      parse_and_train<Wrapper>(argc, argv);
    }
  });
}
"""
# A key that is declared without a section of its own joins the last one.
EXISTING_SECTION = "result"


@pytest.fixture(scope="module")
def workshop():
    with scratch() as name:
        yield pathlib.Path(name)


class OwnRecipe:
    """mine.cpp in a working directory that the tests share, so that it is compiled once."""

    def __init__(self, workshop, config="wrapper", section="mine"):
        self.workshop, self.key = workshop, f"{section}.weight"
        self.environment = {"XDG_CACHE_HOME": f"{workshop}/cache", "OWN_CONFIG": config, "OWN_SECTION": section}
        self.source = workshop / "mine.cpp"
        self.source.write_text(own_source())

    def rhea(self, *arguments, **options):
        return rhea(*arguments, **{"env": self.environment, "cwd": self.workshop, **options})

    def train(self, root, *overrides, **options):
        return self.rhea("run", "mine.cpp", *settings(root, f"{self.key}=2", *overrides), **options)


@functools.cache
def own_source():
    with scratch() as folder:
        rhea("cp", "finetune", f"{folder}/copy.cpp")
        return pathlib.Path(folder, "copy.cpp").read_text().partition("int main(")[0] + OWN_MAIN


def require_refused(result, key):
    refused = result.returncode == 2 and "other settings" in result.stderr and f"{key} = " in result.stderr
    require(refused, f"a finished run with another {key} ends with {result.returncode}:\n{result.stderr}")


def named_changes(result):
    return set(re.findall(r"(\w+\.\w+) = ", result.stderr.partition("the run continues with other settings:")[2].split("\n")[0]))


def a_finished_run_refuses_keys_that_change_training(folder):
    root = prepare(folder)
    finetune(root, "validation.share=0.2")
    before = contents(root / "run")
    require_refused(finetune(root, "validation.share=0.2", "optimizer.lr=0.5", check=False), "optimizer.lr")
    said = finetune(root, "validation.share=0.2", "metrics.log_freq=2").stderr
    require("nothing to do" in said, f"metrics.log_freq does not change a finished run, but:\n{said}")
    require(contents(root / "run") == before, "the finished run was changed")


@pytest.mark.core
def a_finished_run_rewrites_its_results(folder):
    root = prepare(folder)
    finetune(root, "validation.share=0.4", "eval.kind=generation")
    run = root / "run"
    adapter, trained = tensors(run / "adapter"), losses(run)
    require(len(read_lines(run / "eval/examples.jsonl")) > 3, "too few examples are held out")
    rhea("resume", run, "eval.max_examples=3")
    require(len(read_lines(run / "eval/examples.jsonl")) == 3, "eval.max_examples did not change the results")
    rhea("resume", run, "eval.kind=labels")
    require(json.loads((run / "eval/results.json").read_text())["task"] == "labels", "eval.kind did not change the results")
    rhea("resume", run, "result.merged_model=true", "result.dtype=float16")
    require({str(x.dtype) for x in load_file(run / "model/model.safetensors").values()} == {"float16"}, "model/ is not float16")
    require(tensors(run / "adapter") == adapter and losses(run) == trained, "the finished run trained again")
    require("nothing to do" in rhea("resume", run).stderr, "the results are written again without a change")


@pytest.mark.core
def a_continuing_run_names_every_changed_key(folder):
    root = prepare(folder)
    finetune(root)
    changes = ["training.steps=6", "optimizer.lr=0.01", "validation.freq=3", "eval.freq=2", "eval.keep_best=false",
               "validation.max_overhead=0.5", "checkpoint.interval=3", "activation_checkpoint.mode=full", "result.answers=1"]
    named = named_changes(rhea("resume", root / "run", *changes))
    require(named == {change.partition("=")[0] for change in changes}, f"{changes} are named as {named}")


def require_resumes_with_its_key(root, recipe):
    """The resumed run has the bits of an uninterrupted one, and the other commands open it."""
    schedule = "lr_scheduler.total_steps=8"
    recipe.train(root, schedule, "training.steps=8", f"job.dump_folder={root}/whole")
    recipe.train(root, schedule)
    recipe.train(root, schedule, "training.steps=6")
    run = root / "run"
    resumed = recipe.rhea("resume", run, "training.steps=8")
    require("weight 2\n" in resumed.stdout, f"{recipe.key} was not restored:\n{resumed.stdout}")
    require(named_changes(resumed) == {"training.steps"}, resumed.stderr)
    require(tensors(run / "adapter") == tensors(root / "whole/adapter"), "the resumed run has other weights")
    rhea("chat", run, "chat.max_new_tokens=2", input="Hello\n")
    rhea("export", run, root / "exported")
    require(rhea("validate", run / "config.toml").stdout.endswith("valid\n"), "rhea validate does not accept the run's config")
    named = named_changes(recipe.rhea("resume", run, "training.steps=9", f"{recipe.key}=5"))
    require(named == {"training.steps", recipe.key}, f"only {named} are named")


def a_subclass_with_its_own_section_resumes(folder, workshop):
    require_resumes_with_its_key(prepare(folder), OwnRecipe(workshop, "subclass"))


def a_subclass_with_a_key_in_an_existing_section_resumes(folder, workshop):
    require_resumes_with_its_key(prepare(folder), OwnRecipe(workshop, "subclass", EXISTING_SECTION))


def a_wrapper_with_its_own_section_resumes(folder, workshop):
    require_resumes_with_its_key(prepare(folder), OwnRecipe(workshop, "wrapper"))


def a_wrapper_with_a_key_in_an_existing_section_resumes(folder, workshop):
    require_resumes_with_its_key(prepare(folder), OwnRecipe(workshop, "wrapper", EXISTING_SECTION))


def a_sweep_over_an_own_key_is_refused_in_one_folder(folder, workshop):
    for config in ("wrapper", "subclass"):
        root, recipe = prepare(f"{folder}/{config}"), OwnRecipe(workshop, config)
        recipe.train(root)
        require("nothing to do" in recipe.train(root).stderr, f"{config}: the same command trains again")
        require_refused(recipe.train(root, "mine.weight=5", check=False), "mine.weight")
        require_refused(recipe.rhea("resume", root / "run", "mine.weight=5", check=False), "mine.weight")
        require(tomllib.loads((root / "run/config.toml").read_text())["mine"] == {"weight": 2}, "the refused value was saved")


def a_continuing_run_names_its_own_key(folder, workshop):
    root, recipe = prepare(folder), OwnRecipe(workshop)
    recipe.train(root)
    result = recipe.rhea("resume", root / "run", "training.steps=5", "mine.weight=5")
    require(named_changes(result) == {"training.steps", "mine.weight"}, f"only {named_changes(result)} are named")
    require("weight 5\n" in result.stdout, result.stdout)


def source_warnings(result):
    """Leaves out the warning that a header of the library is newer than its build."""
    return [line for line in warnings_of(result, "has changed") if ".cpp" in line]


def a_copied_recipe_resumes_from_any_directory(folder, workshop):
    root, recipe = prepare(folder), OwnRecipe(workshop)
    recipe.train(root)
    (root / "mine.cpp").write_text("#error another file of the same name\n")
    result = recipe.rhea("resume", "run", "training.steps=5", cwd=root)
    require(max(losses(root / "run")) == 5 and not source_warnings(result), result.stderr)


def the_run_keeps_the_source_of_its_recipe(folder, workshop):
    root, recipe = prepare(folder), OwnRecipe(workshop)
    recipe.train(root)
    recipe.source.unlink()
    result = recipe.rhea("resume", root / "run", "training.steps=5")
    require(max(losses(root / "run")) == 5 and "first source, weight 2\n" in result.stdout, result.stdout)
    require((root / "run/recipe.cpp").read_text() == own_source(), "recipe.cpp is not the source that trained the run")
    require(not source_warnings(result), result.stderr)


def a_changed_source_continues_a_run_only_if_it_is_named(folder, workshop):
    root, recipe = prepare(folder), OwnRecipe(workshop)
    recipe.train(root)
    recipe.source.write_text(own_source().replace("first source", "second source"))
    resume = ["resume", root / "run", "training.steps=5"]
    for result in (recipe.rhea(*resume, check=False), recipe.train(root, "training.steps=5", check=False)):
        require(result.returncode == 2 and "--recipe FILE" in result.stderr, result.stderr)
    result = recipe.rhea(*resume, "--recipe", "mine.cpp")
    require("second source" in result.stdout and max(losses(root / "run")) == 5, f"the edit has no effect:\n{result.stdout}")
