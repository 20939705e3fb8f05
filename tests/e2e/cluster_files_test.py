"""The shipped files for clusters that no test can run: the large configs, and the Kubernetes Job."""

import re

import kubernetes_validate
import pytest
import yaml
from program import ROOT, rhea

GPUS = ["--memory=80", "job.device=cuda"]


@pytest.mark.parametrize(
    "arguments",
    [
        "7B --world=8",
        "8B --world=8",
        "13B --world=8",
        "40B --world=16",
        "70B --world=32",
        "70B --world=256",
        "405B --world=256 parallelism.tensor_parallel_degree=8",
    ],
)
def test_a_large_config_fits_80_gb(arguments):
    plan = rhea("validate", *f"llama3/{arguments}".split(), *GPUS).stdout
    assert plan.endswith("\nvalid\n")
    assert float(re.search(r"([\d.]+) GiB at most", plan)[1]) * 2**30 < 80e9


def test_the_kubernetes_job_is_valid():
    service, job = yaml.safe_load_all((ROOT / "examples/cluster/kubernetes.yaml").read_text())
    for resource in service, job:
        kubernetes_validate.validate(resource, "1.34", strict=True)
    with pytest.raises(kubernetes_validate.ValidationError):
        kubernetes_validate.validate(job | {"spec": job["spec"] | {"completion": 8}}, "1.34", strict=True)

    pod = job["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    variables = {variable["name"]: variable.get("value") for variable in container["env"]}
    assert int(variables["WORLD_SIZE"]) == job["spec"]["completions"] == job["spec"]["parallelism"]
    assert pod["subdomain"] == service["metadata"]["name"]
    assert variables["MASTER_ADDR"] == f"{job['metadata']['name']}-0.{pod['subdomain']}"
    config, *settings = [word for word in container["args"][1:] if "=/data/" not in word]
    plan = rhea("validate", config.removeprefix("--config="), f"--world={variables['WORLD_SIZE']}", *settings, *GPUS).stdout
    assert plan.endswith("\nvalid\n")
