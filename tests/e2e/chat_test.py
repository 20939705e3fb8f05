"""rhea chat as people use it: at a terminal, and from a pipe."""
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import time

import pytest
from program import BIN, require, rhea, scratch

pytestmark = pytest.mark.timing

# One thread, or the two would wait for each other while other tests have the cores.
GREEDY = ["chat.temperature=0", "chat.max_new_tokens=2000"]


@pytest.fixture
def model(smollm2_gguf):
    signal.signal(signal.SIGTTOU, signal.SIG_IGN)
    return str(smollm2_gguf)


class Terminal:
    """A program at a pseudo-terminal. What it has shown so far is in `text`."""

    def __init__(self, *arguments):
        controller, terminal = pty.openpty()
        environment = dict(os.environ, TERM="xterm", COLUMNS="80", NO_COLOR="1")
        self.program = subprocess.Popen([BIN / "rhea", *arguments], stdin=terminal, stdout=terminal, stderr=terminal,
                                        env=environment, start_new_session=True, preexec_fn=lambda: set_controlling(0))
        os.close(terminal)
        self.controller, self.text = controller, ""

    def wait_for(self, pattern, timeout=120):
        """Reads until the pattern has come since the last call, and forgets what was before. The text is that without colours and
        moves of the cursor."""
        end = time.time() + timeout
        while not (found := re.search(pattern, self.text, re.DOTALL)):
            ready = select.select([self.controller], [], [], max(end - time.time(), 0))[0]
            require(ready, f"{pattern!r} did not come; the terminal shows {self.text[-500:]!r}")
            self.text = re.sub(r"\x1b\[[?\d;]*[A-Za-z]|\r", "", self.text + os.read(self.controller, 65536).decode(errors="replace"))
        self.text = self.text[found.end():]
        return found

    def type(self, keys):
        os.write(self.controller, keys.encode())


def set_controlling(descriptor):
    import fcntl
    import termios

    fcntl.ioctl(descriptor, termios.TIOCSCTTY, 0)


def at_a_terminal(model):
    chat = Terminal("chat", model, *GREEDY)
    chat.wait_for(r"135M parameters.*/help.*>>> ")
    chat.type("Count from 1 to 1000, one number a line.\r")
    chat.wait_for(r"line\.\n.*\d")
    begin = time.time()
    chat.type("\x03")  # Ctrl-C, amid the answer
    require("cut off" not in chat.wait_for(r".*>>> ")[0], "Ctrl-C did not stop the response")
    print(f"  Ctrl-C was heard after {time.time() - begin:.2f} s")
    require(chat.program.poll() is None, "Ctrl-C ended the program")

    chat.type("/system You are a pirate.\r")
    chat.wait_for(r"pirate\.\n.*>>> ")
    chat.type("/reste\x7f\x7fet\x1b[D\x1b[C\r")  # corrected with backspace and arrows
    chat.wait_for(r"empty.*>>> ")
    chat.type("\x1b[A")  # up: the line before
    chat.wait_for(r"/reset")
    chat.type("\x15What is the capital\\\rof France?\r")
    chat.wait_for(r"of France\?\n.*Paris.*>>> ")
    chat.type("\x04")
    require(chat.program.wait(30) == 0, f"Ctrl-D ended the program with {chat.program.returncode}")


def from_a_pipe(model):
    questions = "What is the capital of France?\n\n/reset\nWhat is the capital\\\nof France?\n"
    said = rhea("chat", model, *GREEDY, "chat.max_new_tokens=10", input=questions)
    lines = said.stdout.splitlines()
    require(len(lines) == 2 and all("Paris" in line for line in lines), f"from a pipe: {said.stdout!r}")
    require(">>>" not in said.stdout + said.stderr, "a prompt, but nobody to see it")


def remembers_and_forgets(model):
    questions = "What is the capital of France?\nSay that again.\n" + "Tell me about birds.\n" * 3
    said = rhea("chat", model, "chat.temperature=0", "chat.max_new_tokens=12", "chat.context=120", input=questions)
    require("Paris" in said.stdout.splitlines()[1], f"the question before is forgotten: {said.stdout!r}")
    require("context is full" in said.stderr, f"nothing was forgotten: {said.stderr!r}")


def keeps_thoughts_apart(model):
    """With a template that lets the model think first, whatever it writes is a thought."""
    with scratch() as folder:
        thinker = pathlib.Path(folder) / "thinker.jinja"
        thinker.write_text("{{ messages[0].content }} {% if add_generation_prompt %}<think>{% endif %}")
        options = [f"chat.template={thinker}", "chat.temperature=0", "chat.max_new_tokens=5"]
        said = rhea("chat", model, *options, input="Hello\n").stdout
        require(said == "\n", f"thoughts in a pipe: {said!r}")
