"""The recipes of examples/recipes/ train as they say, resume exactly and shard. The build compiles them together."""

import program
import pytest
import tiny_base

STEPS = 5


def pretrain(recipe, folder, name, *arguments, steps=STEPS):
    options = program.tiny(
        folder,
        job__dump_folder=f"{folder}/{name}",
        model__vocab_size=0,
        tokenizer__vocab_size=300,
        training__steps=steps,
        lr_scheduler__total_steps=STEPS,
        training__global_batch_size=4,
        optimizer__lr=0.005,
    )
    program.rhea("run", recipe, *options, *arguments, env={"OMP_NUM_THREADS": "1"})
    return losses(f"{folder}/{name}")


def losses(run):
    return [loss for loss, _, _ in program.losses(run).values()]


@pytest.mark.parametrize("name", ["z_loss", "muon", "parallel_block", "sam"])
def test_a_pretraining_example_resumes_and_shards(folder, name):
    example = program.BIN / f"example_{name}"
    expected = pretrain(example, folder, "uninterrupted")
    assert len(expected) == STEPS
    assert expected != pretrain("pretrain", folder, "built_in")

    pretrain(example, folder, "resumed", steps=2)
    program.rhea("resume", f"{folder}/resumed", f"training.steps={STEPS}", env={"OMP_NUM_THREADS": "1"})
    assert program.losses(f"{folder}/resumed") == program.losses(f"{folder}/uninterrupted")

    sharded = pretrain(example, folder, "sharded", "--nproc", 2, "parallelism.data_parallel_shard_degree=2")
    assert sharded == pytest.approx(expected, rel=1e-5)  # the order of summation differs


@pytest.mark.parametrize("tied", ["false", "true"])
def test_the_llama_in_one_file_is_the_built_in_one(folder, tied):
    shape = ["model.n_layers=3", "model.n_heads=4", "model.n_kv_heads=2", f"model.tie_embeddings={tied}"]
    layout = ["--nproc", 2, "parallelism.data_parallel_shard_degree=2", "activation_checkpoint.mode=full"]
    own = pretrain(program.BIN / "example_llama", folder, "own", *shape, *layout)
    assert own == pytest.approx(pretrain("pretrain", folder, "built_in", *shape), rel=1e-5)
    program.rhea("export", f"{folder}/own", f"{folder}/exported")


def test_a_recipes_own_key_reaches_its_loop(folder):
    near, far = (pretrain(program.BIN / "example_sam", folder, radius, f"sam.radius={radius}") for radius in ("0", "0.5"))
    assert near[0] == far[0] and near[1] != far[1]


def test_a_loss_reads_columns(tmp_path):
    tiny_base.prepare(tmp_path)
    (tmp_path / "answers.csv").write_text("prompt,response,source,votes\nBoots?,We do.,forum,3\nSunday?,I think so.,forum,3\n")
    settings = tiny_base.settings(tmp_path, "dataset.path=answers.csv", "dataset.columns=source,votes", "validation.enable=false")
    example = program.BIN / "example_column_loss"
    program.rhea("run", "finetune", *settings, "job.dump_folder=plain", cwd=tmp_path)
    program.rhea("run", example, *settings, "job.dump_folder=by_votes", cwd=tmp_path)
    assert losses(tmp_path / "by_votes")[0] == pytest.approx(0.3 * losses(tmp_path / "plain")[0], rel=1e-5)

    weighted = program.rhea("run", example, *settings, "dataset.weight_column=votes", cwd=tmp_path, check=False)
    tiny_base.require_error(weighted, "this recipe's loss does not apply label_weights()")


@pytest.mark.long
@pytest.mark.parametrize("source", sorted(program.ROOT.glob("examples/recipes/*.cpp")), ids=lambda path: path.stem)
def test_an_example_compiles_alone(tmp_path, source):
    assert "dump_folder" in program.rhea("run", source, "--help", env={"XDG_CACHE_HOME": str(tmp_path)}).stdout
