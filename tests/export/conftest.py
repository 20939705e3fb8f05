import pathlib

import pytest
from ollama_server import Ollama
from program import scratch


@pytest.fixture(scope="module")
def ollama():
    with scratch() as home, Ollama(pathlib.Path(home)) as server:
        yield server
