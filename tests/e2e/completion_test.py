"""Tab in interactive bash and zsh."""

import os
import pty
import select
import subprocess

import pytest
from program import BIN, ROOT, rhea

LINES = {
    "rhea finet\t": "finetune",
    "rhea finetune m d optim\tna\tMu\tx": "finetune m d optimizer.name=Muon x",
    "rhea finetune m data\t": "finetune m data.csv",
    "rhea finetune dataset.path=da\t": "finetune dataset.path=data.csv",
    "rhea finetune --conf\tfinetune/fir\t": "finetune --config finetune/first_run",
    "rhea validate dpo dpo.be\t1": "validate dpo dpo.beta=1",
    "rhea export m --ty\t": "export m --type",
}


def wait_for_prompt(terminal):
    text = b""
    while b"prompt42" not in text.rpartition(b"\n")[2] or b"\n" not in text:  # zsh also redraws the line before
        assert select.select([terminal], [], [], 60)[0], text
        text += os.read(terminal, 4096)


@pytest.mark.parametrize("shell", [["bash", "--norc", "-i"], ["zsh", "-f", "-i"]], ids=["bash", "zsh"])
def test_tab_completes(shell, tmp_path):
    (tmp_path / "data.csv").touch()
    (tmp_path / "bin").mkdir()
    recorder = tmp_path / "bin/rhea"
    recorder.write_text(f'#!/bin/sh\n[ "$1" = completion ] && exec "{BIN}/rhea" "$@"\necho "$*" >> typed\n')
    recorder.chmod(0o755)
    environment = {"PATH": f"{recorder.parent}:{os.environ['PATH']}", "HOME": str(tmp_path), "TERM": "xterm"}
    terminal, inner = pty.openpty()
    streams = {"stdin": inner, "stdout": inner, "stderr": inner}
    with subprocess.Popen(["setsid", "--ctty", "--wait", *shell], cwd=tmp_path, env=environment, **streams) as process:
        try:
            os.write(terminal, f'PS1=prompt$((6 * 7)); eval "$(rhea completion {shell[0]})"\n'.encode())
            for line in LINES:
                wait_for_prompt(terminal)
                os.write(terminal, f"{line}\n".encode())
            os.write(terminal, b"exit\n")
            process.wait(60)
        finally:
            process.kill()
            os.close(inner)
            os.close(terminal)
    assert (tmp_path / "typed").read_text().splitlines() == list(LINES.values())


def completions(*words):
    return rhea("completion", "--words", *words, cwd=ROOT).stdout.split()


def test_the_words_come_from_the_tables():
    assert {"dpo", "completion", "lighthouse"} <= set(completions(""))
    assert completions("chat", "m", "chat.top") == ["chat.top_k=", "chat.top_p="]
    assert completions("run", "--config", "dpo/smollm2_135m_lora", "dpo.l") == ["dpo.loss="]
    assert completions("finetune", "tokenizer.") == ["tokenizer.path="]  # without the keys that it rejects
    assert "dataset." in completions("finetune", "m", "a.jsonl", "d")  # although it begins docs/
    assert completions("finetune", "--he") == ["--help"]
    assert completions("cp", "finetune", "") == []


def test_another_shell_is_rejected():
    result = rhea("completion", "fish", check=False)
    assert result.returncode == 2 and "only for bash and zsh" in result.stderr
