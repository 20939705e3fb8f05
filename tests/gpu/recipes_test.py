"""Runs the comparisons of cases.py on the mock. Nothing here shows that a real GPU works."""

import functools
import re

import cases
import changed_llama
import pytest
from devices import CPU, mock_device
from diagnosis import KERNELS
from inputs import Inputs
from program import LONG, ROOT
from side import CaseError, Side

pytestmark = pytest.mark.scalable

# The other families have no layer that these lack, and run in the long suite.
QUICK_FAMILIES = re.compile(r"family (gemma4_text|gpt2|gpt_oss|lfm2|qwen3_5_text)$")


@pytest.fixture(scope="module")
def sides(tmp_path_factory, mock_cuda):
    """Returns a function for each of the two sides."""
    inputs, mock = Inputs(tmp_path_factory.mktemp("gpu") / "inputs"), mock_device(tmp_path_factory.mktemp("mock"))
    return functools.partial(Side, CPU, inputs), lambda **variables: Side(mock.with_variables(**variables), inputs)


def selected_cases():
    return [case for case in cases.all_cases() if LONG or not case.name.startswith("family") or QUICK_FAMILIES.match(case.name)]


def case_named(name):
    return next(case for case in cases.all_cases() if case.name == name)


@pytest.mark.parametrize("case", selected_cases(), ids=lambda case: case.name)
def test_the_mock_agrees_with_the_cpu(sides, case):
    cpu, gpu = sides[0](), sides[1]()
    assert cases.compare(case, case.run(gpu), case.run(cpu)) <= case.tolerance
    assert "cuda:" not in cpu.logs()


@pytest.mark.long
@pytest.mark.parametrize("case", [case for case in cases.all_cases() if case.tolerance == cases.HALF], ids=lambda case: case.name)
def test_an_old_gpu_agrees_with_the_cpu(sides, case):
    assert cases.compare(case, case.run(sides[1](MOCK_CUDA_CAPABILITY="75")), case.run(sides[0]())) <= case.tolerance


@pytest.mark.long  # each side compiles the recipe for two commands
def test_a_custom_architecture_trains_and_decodes_on_the_mock(sides):
    def run(side):
        values = side.train(
            changed_llama.recipe(), *cases.pretraining(side.inputs), "change.block=conv", "checkpoint.enable=true"
        )
        greedy = ["generate.temperature=0", "generate.max_new_tokens=8", *cases.inference(side, "generate")]
        return values | {"text": side.rhea("generate", "run", "Is it fine?", "--recipe", changed_llama.recipe(), *greedy)}

    case = cases.Case("custom architecture", run)
    assert cases.compare(case, run(sides[1]()), run(sides[0]())) <= case.tolerance


def test_the_lists_are_those_of_the_program_and_the_manual():
    assert sorted(cases.listed_recipes()) == sorted(cases.RECIPES)
    documented = re.findall(r"^\|[^|]+\|([^|]+)\|", (ROOT / "docs/models.md").read_text().partition("\n## ")[0], re.MULTILINE)
    multimodal = {"mistral3", "idefics3", "qwen3_5", "qwen3_5_moe", "gemma3", "gemma4", "model_type"}
    multimodal |= {"gemma4_unified", "qwen2_5_vl", "qwen3_vl", "kimi_k2"}
    assert set(re.findall(r"`(\w+)`", " ".join(documented))) - multimodal == set(cases.family_types())


def test_a_disabled_kernel_does_not_run(sides, tmp_path):
    case, events = case_named("finetune in 16 bits"), tmp_path / "events"
    wrong = {"MOCK_CUDA_WRONG": "aten::_flash_attention_backward", "MOCK_CUDA_LOG": str(events)}
    with pytest.raises(CaseError, match="cuda:0 failed the self-check"):
        case.run(sides[1](**wrong))
    events.unlink()
    cases.compare(case, case.run(sides[1](**wrong, RHEA_DISABLE_KERNELS="swiglu, flash_attention")), case.run(sides[0]()))
    assert {"flash", "efficient", "swiglu_forward"} & set(events.read_text().split()) == {"efficient"}


def test_an_unknown_kernel_is_rejected_with_the_known_ones(sides):
    with pytest.raises(CaseError, match=f'RHEA_DISABLE_KERNELS has "flash"; expected some of {",".join(KERNELS)}\n'):
        cases.generate(sides[1](RHEA_DISABLE_KERNELS="flash"))
    assert all(f"`{kernel}`" in (ROOT / "docs/installation.md").read_text() for kernel in KERNELS)
