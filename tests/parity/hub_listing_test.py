"""A dataset costs the hub few API requests, however large its repository is and however many ranks start."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from program import rhea

from hub_server import Hub, Repository, encode_texts

C4 = "hf://datasets/allenai/c4"
SHARDS = {"en": 1024, "en.noblocklist": 1024, "en.noclean": 7168, "multilingual": 59400, "realnewslike": 512}


@pytest.fixture
def hub():
    """Has as many files as C4, in pages as large as the hub's."""
    content = encode_texts("a.json.gz", ["a text"])
    files, card = {}, "---\nconfigs:\n"
    for folder, shards in SHARDS.items():
        card += f"- config_name: {folder}\n  data_files:\n"
        for split, count in ("train", shards), ("validation", 8):
            card += f"  - split: {split}\n    path: {folder}/c4-{split}.*.json.gz\n"
            files |= {f"{folder}/c4-{split}.{i:05}-of-{count:05}.json.gz": content for i in range(count)}
    server = Hub({"datasets/allenai/c4": Repository(files | {"README.md": f"{card}---\n".encode()})})
    server.page_size = 1000
    yield server
    server.close()


@pytest.fixture
def count(hub, tmp_path):
    (tmp_path / "a.txt").write_text("a text")
    rhea("tokenize", "--train", 258, "--output", tmp_path / "model", tmp_path / "a.txt")
    environment = {"HF_ENDPOINT": hub.address, "HF_HUB_CACHE": f"{tmp_path}/hub", "HF_HUB_OFFLINE": "0"}
    return lambda words: rhea("tokenize", tmp_path / "model", "--count", *words.split(), env=environment, check=False)


@pytest.mark.parametrize("path", [f"{C4} --subset en --split validation", f"{C4}/en --split validation", f"{C4}/en/*valid*"])
def test_eight_processes_list_one_folder_once(hub, count, path):
    with ThreadPoolExecutor(8) as pool:
        for result in pool.map(count, [path] * 8):
            assert "documents  8\n" in result.stdout, result.stderr
    assert len(hub.api_requests()) <= 4
    hub.requests.clear()
    assert count(path).returncode == 0
    assert [request[1] for request in hub.requests] == ["/api/datasets/allenai/c4/revision/main"]


def test_a_page_is_retried(hub, count):
    hub.page_failures = [504, 502, 504]
    assert "documents  8\n" in count(f"{C4}/en/*valid*").stdout
    assert not hub.page_failures


def test_cached_files_do_not_pass_for_the_whole_dataset(hub, count):
    hub.repositories["datasets/org/set"] = Repository({"a/1.txt": b"one", "b/2.txt": b"two"})
    assert "documents  1\n" in count("hf://datasets/org/set/a").stdout
    hub.status = 403
    assert "denies access" in count("hf://datasets/org/set").stderr
    hub.status = None
    assert "documents  2\n" in count("hf://datasets/org/set").stdout


def test_a_wrong_subset_needs_only_the_card(hub, count):
    assert f"name their folders instead: {C4}/FOLDER" in count(f"{C4} --subset english").stderr
    assert len(hub.api_requests()) == 2
