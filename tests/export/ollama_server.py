"""A real Ollama server on loopback, with its own home folder and model store."""

import os
import shutil
import subprocess
import time

from common import ROOT, post, require
from program import reserve_port


class Ollama:
    def __init__(self, folder):
        self.program = shutil.which("ollama", path=f"{ROOT}/.venv/ollama/bin:{os.environ['PATH']}")
        require(self.program, "Ollama is not installed: run tools/install_ollama.sh")
        self.address = ("127.0.0.1", reserve_port())
        self.url = f"http://127.0.0.1:{self.address[1]}"
        self.log = folder / "ollama.log"
        self.environment = {
            "HOME": str(folder),
            "PATH": os.environ["PATH"],
            "OLLAMA_HOST": self.url,
            "OLLAMA_NO_CLOUD": "1",
            "OLLAMA_MAX_LOADED_MODELS": "1",
            "OMP_WAIT_POLICY": "passive",
        }

    def __enter__(self):
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([self.program, "serve"], env=self.environment, stdout=log, stderr=log)
        while "Listening on" not in self.log.read_text():
            require(self.process.poll() is None, f"Ollama did not start:\n{self.log.read_text()}")
            time.sleep(0.05)
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()

    def create(self, name, modelfile):
        require(modelfile.exists(), f"{modelfile} was not written")
        result = subprocess.run(
            [self.program, "create", name, "-f", modelfile], env=self.environment, capture_output=True, text=True
        )
        require(result.returncode == 0, f"ollama create: {result.stderr[-500:]}\n{modelfile.read_text()}")

    def show(self, name):
        return post(self.url + "/api/show", model=name)

    def prompt(self, name, messages, think=None, **options):
        reply = post(
            self.url + "/api/chat",
            model=name,
            messages=messages,
            stream=False,
            think=think,
            options=options,
            _debug_render_only=True,
        )
        return reply["_debug_info"]["rendered_template"]

    def answer(self, name, messages, think=None, **options):
        """Returns the greedy response and the number of prompt tokens."""
        options = {"temperature": 0, **options}
        reply = post(self.url + "/api/chat", model=name, messages=messages, stream=False, think=think, options=options)
        return reply["message"]["content"], reply["prompt_eval_count"]
