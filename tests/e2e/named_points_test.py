"""A replica group dies at each point of a step that matters, one after the other, and comes back each time.

The recipe is pretrain_fault_tolerant.cpp, edited to kill itself there.
"""
import os
import pathlib

import pytest
from program import ROOT, require, rhea
from replica_job import LIMIT, Job

pytestmark = pytest.mark.timing

# Each is the text in the recipe before which the group dies.
POINTS = {
    "before the gradients are computed": "    losses = compute_gradients(",
    "before the groups agree": "    return compute_global_losses(",
    "before the update": "    clip_gradients(",
    "before it is counted and saved": "    end_step(",
    "while it is saved": "  }\n  end_run(",
}
DIE = """
// Dies once the test has created the file DIE_FOLDER/PID-POINT.
void die_at(int point) {
  if (access(fmt::format("{}/{}-{}", std::getenv("DIE_FOLDER"), getpid(), point).c_str(), F_OK) == 0) {
    std::raise(SIGKILL);
  }
}

"""


def write_recipe(path):
    text = (ROOT / "recipes/pretrain_fault_tolerant.cpp").read_text()
    for number, place in enumerate(POINTS.values()):
        require(text.count(place) == 1, f"the recipe has {text.count(place)} times {place!r}")
        text = text.replace(place, f"    die_at({number});\n{place}")
    text = text.replace("using namespace rhea;\n\nnamespace {\n", "#include <fmt/format.h>\n#include <unistd.h>\n#include <csignal>\n#include <cstdlib>\n\nusing namespace rhea;\n\nnamespace {\n" + DIE, 1)
    path.write_text(text)


def a_group_may_die_anywhere(folder):
    class DyingJob(Job):
        recipe = f"{folder}/dying.cpp"

    write_recipe(pathlib.Path(DyingJob.recipe))
    rhea("run", DyingJob.recipe, "--help", timeout=600)  # builds it
    os.environ["DIE_FOLDER"] = folder
    job = DyingJob(folder, "dying", 3, checkpoint__interval=1)
    job.wait_for_steps()

    def die(victim, point):
        pathlib.Path(folder, f"{job.processes[victim].pid}-{list(POINTS).index(point)}").touch()
        require(job.processes[victim].wait(LIMIT) == -9, f"group {victim} did not die {point}:\n{job.tail(victim)}")

    for number, point in enumerate(POINTS):
        victim = 0 if "saved" in point else number % 3  # the first group saves
        die(victim, point)
        if "update" in point:  # again, while it replays the steps of the others
            job.processes[victim] = job.start(victim)
            die(victim, point)
        job.heal(victim)
        job.require_equal_weights()
        print(f"  died {point}: the others went on, and it came back", flush=True)
    job.end()
