import pytest
from program import BIN


@pytest.fixture
def compiler():
    return (BIN.parent / "recipe_command.txt").read_text().split()[0]
