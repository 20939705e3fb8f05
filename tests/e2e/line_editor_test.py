"""Types at the chat's line editor through a pseudo-terminal, in the C locale."""
import os
import pty
import re
import select
import termios

import pytest
from program import BIN

UP, LEFT, HOME, DELETE = "\x1b[A", "\x1b[D", "\x1b[H", "\x1b[3~"
LONG = "a long pasted line\n" * 150 + "the end"
# (keys, message), in order: some recall earlier messages.
CASES = [
    ("hello\r", "hello"),
    (f"wrld{LEFT * 3}o\r", "world"),
    (f"{UP}{UP}!\r", "hello!"),
    ("\x12wor\x05\r", "world"),
    ("Grüße, été 日本語\x7f 🙂\r", "Grüße, été 日本 🙂"),
    (f"{UP}\r", "Grüße, été 日本 🙂"),
    (f"xab{HOME}{DELETE}\x04\r", "b"),
    ("one two\x17three\r", "one three"),
    ("one two\x1b[1;5D\x15\r", "two"),
    (f"one two{LEFT * 4}\x0b\r", "one"),
    ("a\\\rb\x1b\rc\nd\te\r", "a\nb\nc\nd\te"),
    ("\x1b[200~a\\\r\tb\x03\nc\x1b[201~\r", "a\\\n\tb\nc"),
    (f"\x1b[200~{LONG}\x1b[201~\r", LONG),
    (f"{UP}\r", LONG),
    (f"discarded{LEFT}\x03", ""),
    ("\x03", ""),
]


def read_until(terminal, pattern):
    shown = b""
    while not (found := re.search(pattern, shown, re.DOTALL)):
        assert select.select([terminal], [], [], 30)[0], f"waited for {pattern!r}; the terminal shows {shown[-300:]!r}"
        shown += os.read(terminal, 65536)
    return found


def check(runner, terminal_type):
    process, terminal = pty.fork()
    if process == 0:
        termios.tcsetwinsize(0, (24, 80))
        os.execve(runner, [runner], {"TERM": terminal_type, "LC_ALL": "C"})
    read_until(terminal, b">>>")
    for keys, expected in CASES:
        os.write(terminal, keys.encode())
        message = bytes.fromhex(read_until(terminal, rb"message=(\w*);.*>>>")[1].decode()).decode()
        assert message == expected, f"{keys!r} gave {message!r}"
    os.write(terminal, b"\x04")
    assert os.waitpid(process, 0)[1] == 0
    cooked = termios.ECHO | termios.ICANON | termios.ISIG
    assert termios.tcgetattr(terminal)[3] & cooked == cooked, "the terminal was not restored"
    os.close(terminal)


@pytest.mark.parametrize("terminal", ["xterm", "unknown-terminal"])
def test_editing(terminal):
    check(str(BIN / "line_editor_runner"), terminal)
