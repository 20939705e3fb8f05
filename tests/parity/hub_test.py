"""Models and data sets from the hub: a server on loopback from which Python's huggingface_hub downloads as well."""
import hashlib
import json
import os
import pathlib
import random
import resource
import signal
import socket
import subprocess
import sys
import time

import program
import pytest
from hub_server import TOKEN, Hub, Repository
from program import BIN, require

random.seed(1)
WEIGHTS = random.randbytes(3_000_000)
MODEL = {
    ".gitattributes": b"*.safetensors filter=lfs\n",
    "README.md": b"# a model\n",
    "config.json": b'{"model_type": "llama"}',
    "model.safetensors": WEIGHTS,
    "onnx/model.onnx": b"o" * 2000,
    "pytorch_model.bin": b"p" * 2000,
    "tokenizer.json": b"t" * 5000,
    "tokenizer_config.json": b"{}",
}
EMPTY_GGUF = b"GGUF\3" + bytes(19)
WANTED = ["config.json", "model.safetensors", "tokenizer.json", "tokenizer_config.json"]
ROWS = {f"data/{split}-0000{i}-of-00002.jsonl": b'{"text": "%s"}\n' % split.encode() * 100 for split in ("train", "test") for i in (0, 1)}

PYTHON = """
import json, sys
from huggingface_hub import snapshot_download
arguments = json.loads(sys.argv[1])
print(snapshot_download(arguments.pop("name"), **arguments))
"""


@pytest.fixture
def runner():
    return str(BIN / "hub_runner")


@pytest.fixture
def home(tmp_path):
    return tmp_path


@pytest.fixture
def folder(tmp_path):
    return tmp_path


@pytest.fixture
def hub():
    hub = Hub({
        "models/org/model": Repository(MODEL),
        "models/org/gated": Repository(MODEL, gated=True),
        "models/org/gguf": Repository({"README.md": b"", "a-Q4_K_M.gguf": EMPTY_GGUF + b"4" * 2000, "a.Q8_0.gguf": EMPTY_GGUF + b"8" * 3000}),
        "datasets/org/rows": Repository(ROWS | {"README.md": b"# rows\n"}),
    })
    yield hub
    hub.close()


def environment(hub, home, **more):
    values = {key: value for key, value in os.environ.items() if not key.startswith(("HF_", "HUGGING")) and "proxy" not in key.lower()}
    return values | {"HF_HOME": str(home), "HF_ENDPOINT": hub.address, "HF_HUB_DISABLE_TELEMETRY": "1", "OLLAMA_MODELS": f"{home}/ollama"} | more


def rhea(runner, hub, home, *arguments, **more):
    """(exit status, path or message)"""
    result = subprocess.run([runner, *arguments], env=environment(hub, home, **more), capture_output=True, text=True, timeout=120)
    return result.returncode, result.stdout.strip() if result.returncode == 0 else result.stderr.splitlines()[-1]


def download(runner, hub, home, *arguments, **more):
    status, answer = rhea(runner, hub, home, *arguments, **more)
    require(status == 0, f"{arguments}: {answer}")
    return pathlib.Path(answer.splitlines()[0])


def huggingface_hub(hub, home, more=None, **arguments):
    result = subprocess.run([sys.executable, "-c", PYTHON, json.dumps(arguments)], env=environment(hub, home, **(more or {})),
                            capture_output=True, text=True, timeout=300)
    require(result.returncode == 0, f"huggingface_hub: {result.stderr[-3000:]}")
    return pathlib.Path(result.stdout.strip())


def layout(cache):
    """Path -> what is there, of all that matters in a cache."""
    found = {}
    for path in sorted(pathlib.Path(cache).rglob("*")):
        name = str(path.relative_to(cache))
        if path.is_symlink():
            found[name] = ("link", os.readlink(path), hashlib.sha256(path.read_bytes()).hexdigest())
        elif path.is_file() and not name.startswith((".locks", "CACHEDIR.TAG")):
            found[name] = json.loads(path.read_text()) if path.suffix == ".json" else hashlib.sha256(path.read_bytes()).hexdigest()
    return found


def caches_are_the_same(runner, hub, home):
    """The same files, links, references and lists; either program finds without the hub what the other has downloaded."""
    ours = download(runner, hub, home / "rhea", "model", "org/model")
    theirs = huggingface_hub(hub, home / "python", name="org/model", allow_patterns=WANTED)
    require(sorted(path.name for path in ours.iterdir()) == WANTED, f"downloaded: {list(ours.iterdir())}")
    a, b = layout(home / "rhea/hub"), layout(home / "python/hub")
    require(a == b, f"the caches differ:\n{json.dumps(a, indent=1)}\n{json.dumps(b, indent=1)}")
    before = len(hub.requests)
    require(huggingface_hub(hub, home / "rhea", {"HF_HUB_OFFLINE": "1"}, name="org/model", allow_patterns=WANTED) == ours, "other folder")
    require(download(runner, hub, home / "python", "model", "org/model") == theirs, "other folder")
    require(all("/revision/" in path for _, path, _ in hub.requests[before:]), "the hub was asked for what the cache has")


def old_caches_are_used(runner, hub, home):
    """Earlier versions of huggingface_hub left no list of files."""
    folder = download(runner, hub, home, "model", "org/model")
    for path in home.glob("hub/*/trees/*"):
        path.unlink()
    require(download(runner, hub, home, "model", "org/model", HF_HUB_OFFLINE="1") == folder, "not found")
    (folder / "config.json").unlink()
    download(runner, hub, home, "model", "org/model")
    require((folder / "config.json").read_bytes() == MODEL["config.json"], "the missing file was not linked again")


def broken_connections(runner, hub, home):
    hub.break_after = len(WEIGHTS) // 20 - 1
    folder = download(runner, hub, home, "model", "org/model")
    require((folder / "model.safetensors").read_bytes() == WEIGHTS, "other bytes")
    require(len(hub.downloads("model.safetensors")) > 20, "it was not broken off 20 times")
    hub.break_after, hub.ignore_ranges = None, True
    partial = next((home / "hub").glob("*/blobs")) / (hashlib.sha256(WEIGHTS).hexdigest() + ".incomplete")
    for left in (WEIGHTS[:1000], b"damaged" * 100, WEIGHTS + b"more"):
        (folder / "model.safetensors").resolve().unlink()
        partial.write_bytes(left)
        download(runner, hub, home, "model", "org/model")
        require((folder / "model.safetensors").read_bytes() == WEIGHTS and not partial.exists(), f"after {left[:20]}")


def stopped_downloads_continue(runner, hub, home):
    """Ctrl-C and kill -9 leave what has arrived."""
    hub.slow = 0.1
    for number, status in ((signal.SIGINT, 0), (signal.SIGKILL, -9)):
        began = len(hub.requests)
        running = subprocess.Popen([runner, "model", "org/model"], env=environment(hub, home), stderr=subprocess.PIPE, text=True)
        partial = pathlib.Path(f"{home}/hub/models--org--model/blobs/{hashlib.sha256(WEIGHTS).hexdigest()}.incomplete")
        size = partial.stat().st_size if partial.exists() else 0
        while running.poll() is None and not (partial.exists() and partial.stat().st_size > size):
            time.sleep(0.01)
        running.send_signal(number)
        said = running.communicate(timeout=10)[1]
        require(running.returncode == status, f"ended with {running.returncode}: {said}")
        require(partial.stat().st_size > size, "what had arrived is gone")
        require(status != 0 or "run the same command" in said, said)
        require(len(hub.requests) > began, "nothing was asked for")
    hub.slow = 0
    left = partial.stat().st_size
    folder = download(runner, hub, home, "model", "org/model")
    ranges = [headers.get("Range") for _, path, headers in hub.requests if path.endswith("model.safetensors")]
    require(ranges[-1] == f"bytes={left}-", f"the last download was of {ranges[-1]}, with {left} bytes there")
    require((folder / "model.safetensors").read_bytes() == WEIGHTS, "other bytes")


def two_programs_at_once(runner, hub, home):
    programs = [subprocess.Popen([runner, "model", "org/model"], env=environment(hub, home), stdout=subprocess.PIPE,
                                 stderr=subprocess.DEVNULL, text=True) for _ in range(3)]
    folders = {running.communicate(timeout=60)[0] for running in programs}
    require(len(folders) == 1 and "snapshots" in folders.pop(), f"{folders}")
    require(len(hub.downloads("/model.safetensors")) == 2, f"downloaded more than once: {hub.downloads()}")  # with its redirect


def gguf_files(runner, hub, home):
    for name, file in (("org/gguf", "a-Q4_K_M.gguf"), ("org/gguf:q8_0", "a.Q8_0.gguf"), ("org/gguf@main/a.Q8_0.gguf", "a.Q8_0.gguf")):
        path = download(runner, hub, home, "model", name)
        require(path.name == file and path.is_file(), f"{name}: {path}")
    refused(rhea(runner, hub, home, "model", "org/gguf:Q2_K"), "no such GGUF file", "a.Q8_0.gguf")


def data_sets(runner, hub, home):
    """Only what is asked for is downloaded."""
    name = "hf://datasets/org/rows"
    status, files = rhea(runner, hub, home, "dataset", name)
    require(status == 0 and [path.split("/")[-1][:7] for path in files.split()] == ["train-0"] * 2, files)
    require(not hub.downloads("test-00000-of-00002.jsonl"), "the other split was downloaded too")
    asked = [("", "test", 2), ("/data", "test", 2), ("/data/*-00001-*", "", 2), ("/data/test-00001-of-00002.jsonl", "", 1)]
    for path, split, count in asked:
        status, files = rhea(runner, hub, home, "dataset", name + path, split)
        require(status == 0 and len(files.split()) == count and all(map(os.path.exists, files.split())), f"{path}: {files}")
    folder = huggingface_hub(hub, home, {"HF_HUB_OFFLINE": "1"}, name="org/rows", repo_type="dataset", allow_patterns="data/*")
    require(len(list(folder.glob("data/*"))) == 4, "huggingface_hub does not find it")
    refused(rhea(runner, hub, home, "dataset", name + "/data/test.jsonl"), "no such file or folder", "there are: README.md")


def refused(result, *expected):
    status, message = result
    require(status in (1, 2) and all(text in message for text in expected), f"expected {expected}, got {status}: {message}")
    print("   ", message)


def refusals(runner, hub, home):
    """One sentence each, which says what to do."""
    refused(rhea(runner, hub, home, "model", "org/model", HF_TOKEN="hf_wrong"), "rejects the token in HF_TOKEN", "/settings/tokens")
    refused(rhea(runner, hub, home, "model", "org/gated"), "accept conditions", "/org/gated", "set HF_TOKEN")
    refused(rhea(runner, hub, home, "model", "orq/model"), "no such file or folder", 'did you mean "org/model"')
    refused(rhea(runner, hub, home, "model", "org/model@v9"), 'no revision "v9"')
    refused(rhea(runner, hub, home, "dataset", "hf://datasets/org/none"), "no public dataset of this name")
    refused(rhea(runner, hub, home, "model", "org/other", HF_HUB_OFFLINE="1"), "not in the cache", "HF_HUB_OFFLINE is set")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        refused(rhea(runner, hub, home, "model", "org/other", HF_ENDPOINT=f"http://127.0.0.1:{closed.getsockname()[1]}"), "cannot be reached", "Check the network")
    (home / "token").write_text(TOKEN + "\n")
    require(download(runner, hub, home, "model", "org/gated").is_dir(), "the token in its file was not used")
    hub.status = 503
    refused(rhea(runner, hub, home, "model", "org/other"), "status 503", "wait some minutes")


def unknown_models_are_not_downloaded(runner, hub, home):
    """What is not supported shows in config.json, before the weights."""
    hub.repositories["models/org/encoder"] = Repository(MODEL | {"config.json": b'{"model_type": "bert"}'})
    result = subprocess.run([program.BIN / "rhea", "generate", "org/encoder", "Once"], env=environment(hub, home), capture_output=True, text=True)
    refused((result.returncode, result.stderr.splitlines()[-1]), 'models of type "bert" are not supported')
    require(not hub.downloads("model.safetensors"), "the weights were downloaded")
    # Beside an adapter, config.json says what its base is.
    hub.repositories["models/org/adapter"] = Repository({"config.json": b'{"model_type": "bert"}', "adapter_config.json": b"{}"} | {"adapter_model.safetensors": WEIGHTS})
    result = subprocess.run([program.BIN / "rhea", "generate", "org/adapter", "Once"], env=environment(hub, home), capture_output=True, text=True)
    refused((result.returncode, result.stderr.splitlines()[-1]), "does not say what its base is")


def tokens_stay_at_the_hub(runner, hub, home):
    """The servers that it redirects to must not get them, not even one on the same machine."""
    download(runner, hub, home, "model", "org/gated", HF_TOKEN=TOKEN)
    sent = {(path.startswith("/models/"), headers.get("Authorization")) for _, path, headers in hub.requests}
    require(sent == {(False, f"Bearer {TOKEN}"), (True, None)}, f"{sent}")


def withheld_and_expired_tokens(runner, hub, home):
    result = rhea(runner, hub, home, "model", "org/gated", HF_TOKEN=TOKEN, HF_HUB_DISABLE_IMPLICIT_TOKEN="1")
    refused(result, "unset HF_HUB_DISABLE_IMPLICIT_TOKEN")
    require(not any("Authorization" in headers for _, _, headers in hub.requests), "the token was sent")
    (home / "token").write_text("hf_expired")
    refused(rhea(runner, hub, home, "model", "org/gated"), "run `hf auth login` again")


@pytest.mark.timing
def rate_limits_are_waited_out(runner, hub, home):
    hub.limited_until = time.time() + 1.9
    download(runner, hub, home, "model", "org/model")
    hub.status = 429
    refused(rhea(runner, hub, home, "model", "org/other"), "rate limit", "set HF_TOKEN")


def huge_files_point_to_xet(runner, hub, home):
    download(runner, hub, home, "model", "org/gguf")
    listing = next(home.glob("hub/*/trees/*.json"))
    listing.write_text(listing.read_text().replace(f": {len(EMPTY_GGUF) + 3000}", f": {60 * 10**9}"))
    hub.status = 400
    result = subprocess.run([runner, "model", "org/gguf:Q8_0"], env=environment(hub, home), capture_output=True, text=True)
    refused((result.returncode, result.stderr), "hf download")


def encrypted_connections(runner, hub, home):
    certificate = str(home / "certificate.pem")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=127.0.0.1 -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*command.split(), "-keyout", certificate, "-out", str(home / "public.pem")], check=True, capture_output=True)
    with open(certificate, "a", encoding="utf-8") as file:
        file.write((home / "public.pem").read_text())
    encrypted = Hub({"models/org/model": Repository(MODEL)}, certificate)
    public = "/etc/ssl/certs/ca-certificates.crt"
    refused(rhea(runner, encrypted, home, "model", "org/model", SSL_CERT_FILE=public), "cannot be reached", "certificate")
    folder = download(runner, encrypted, home, "model", "org/model", SSL_CERT_FILE=str(home / "public.pem"))
    require((folder / "model.safetensors").read_bytes() == WEIGHTS, "other bytes")
    encrypted.close()


def damaged_files(runner, hub, home):
    hub.damage = True
    refused(rhea(runner, hub, home, "model", "org/model"), "download is corrupt", "Run the same command again")
    require(not list(home.glob("hub/*/blobs/*.incomplete")), "the damaged file is still there")
    hub.damage = False
    download(runner, hub, home, "model", "org/model")


def full_disks(runner, hub, home):
    def limit():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1_000_000, 1_000_000))

    result = subprocess.run([runner, "model", "org/model"], env=environment(hub, home), capture_output=True, text=True, preexec_fn=limit)
    refused((result.returncode, result.stderr.splitlines()[-1]), "cannot write", "Free some space", "HF_HOME")
    download(runner, hub, home, "model", "org/model")
    # A list that claims more than any disk has.
    lists = next(home.glob("hub/*/trees/*.json"))
    listed = json.loads(lists.read_text())
    listed["files"]["model.safetensors"] |= {"size": 10**18, "lfs_size": 10**18}
    lists.write_text(json.dumps(listed))
    next(home.glob("hub/*/snapshots/*/model.safetensors")).resolve().unlink()
    before = len(hub.requests)
    refused(rhea(runner, hub, home, "model", "org/model"), "free some space, or set HF_HOME")
    require(all("/revision/" in path for _, path, _ in hub.requests[before:]), "the download began")
