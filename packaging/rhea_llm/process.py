"""Runs the `rhea` program: shows its output, answers its requests for rewards, and passes on interrupts."""
import codecs
import contextlib
import ctypes
import functools
import os
import selectors
import signal
import socket
import subprocess
import tempfile
import threading
import weakref
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from rhea_llm import ConfigError, RheaError, launcher, run_files
from rhea_llm.callbacks import Callbacks
from rhea_llm.display import View, choose_view
from rhea_llm.outcome import Outcome, OutcomeFile
from rhea_llm.reward import COMMAND
from rhea_llm.reward_server import RewardServer
from rhea_llm.settings import as_arguments

EXIT_USAGE = 2
EXIT_UNFINISHED = 75
PR_SET_PDEATHSIG = 1
KEEP_SECONDS = 300.0

# By the id of their owners. They belong to the interpreter, because any other command needs their memory.
waiting: dict[int, "KeptProcess"] = {}


def describe_ending(outcome: Outcome, status: int, output: str) -> str:
    if outcome.errors:
        message = "\n".join(error.strip() for error in outcome.errors)
        return message.replace(COMMAND.replace('"', r'\"') + " # ", "")
    if outcome.ending == "stopped":
        return f"rhea stopped early ({outcome.reason or 'a signal asked it to'})"
    if status < 0:
        return f"rhea was killed by {signal.Signals(-status).name}:\n{output[-2000:]}"
    return f"rhea ended with status {status}, and did not say that it had finished:\n{output[-2000:]}"


def describe_exception(cause: Exception, run: Path | None) -> str:
    saved = run_files.checkpoints(run) if run else {}
    advice = f". Step {max(saved)} is saved; the same call resumes from there" if saved else ""
    return f"computing the reward raised {cause!r}{advice}"


def error_of(outcome: Outcome, status: int, output: str, cause: Exception | None = None, run: Path | None = None) -> RheaError:
    """`cause`: what a function of the caller's has raised."""
    message = describe_exception(cause, run) if cause else describe_ending(outcome, status, output)
    if outcome.suggested_settings:
        message += f"\nIn Python: {as_arguments(outcome.suggested_settings)}"
    error = ConfigError(message) if outcome.ending == "usage_error" else RheaError(message)
    error.output = output
    error.suggested_settings = outcome.suggested_settings
    error.ending = "failed" if outcome.ending == "finished" else outcome.ending
    return error


@contextlib.contextmanager
def temporary_outcome_file() -> Iterator[OutcomeFile]:
    with tempfile.TemporaryDirectory(prefix="rhea-") as folder:
        yield OutcomeFile(Path(folder, "outcome.jsonl"))


@contextlib.contextmanager
def interrupts_passed_to(process: subprocess.Popen[bytes]) -> Iterator[list[int]]:
    """Rhea saves at the first interrupt and stops at the second. Only that one breaks into a reward function."""
    received: list[int] = []

    def pass_on(number: int, _: object) -> None:
        received.append(number)
        process.send_signal(signal.SIGINT)
        if len(received) > 1 and process.poll() is None:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(0.2)  # it ignores a repetition within a second
                raise KeyboardInterrupt

    is_main = threading.current_thread() is threading.main_thread()
    before = signal.signal(signal.SIGINT, pass_on) if is_main else None
    try:
        yield received
    finally:
        if before is not None:
            signal.signal(signal.SIGINT, before)


@contextlib.contextmanager
def sigusr1_passed_to(process: subprocess.Popen[bytes]) -> Iterator[list[int]]:
    """A scheduler's warning would kill the interpreter, and so end the job before the save. A handler of the caller's stays."""
    received: list[int] = []

    def pass_on(number: int, _: object) -> None:
        received.append(number)
        process.send_signal(number)

    with contextlib.ExitStack() as stack:
        if threading.current_thread() is threading.main_thread() and signal.getsignal(signal.SIGUSR1) == signal.SIG_DFL:
            signal.signal(signal.SIGUSR1, pass_on)
            stack.callback(signal.signal, signal.SIGUSR1, signal.SIG_DFL)
        yield received


def start(arguments: Sequence[str], variables: dict[str, str], stdin: int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
    """The process gets SIGTERM if this one dies, so it saves and exits."""
    for owner in list(waiting):
        end_waiting(owner)
    program, environment = launcher.locate()
    end_with_parent = functools.partial(ctypes.CDLL(None).prctl, PR_SET_PDEATHSIG, int(signal.SIGTERM))
    files: dict[str, Any] = {"stdin": stdin, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    command = [program, *arguments]
    return subprocess.Popen(command, env=environment | variables, start_new_session=True, preexec_fn=end_with_parent, **files)


def watch(
    process: subprocess.Popen[bytes],
    selector: selectors.BaseSelector,
    view: View,
    outcome_file: OutcomeFile,
    is_waiting: Callable[[], bool],
) -> None:
    """Calls the handlers of the selector's files until the process has exited or waits, and its output is read."""
    assert process.stdout
    output = process.stdout.fileno()
    decoder = codecs.getincrementaldecoder("utf-8")("replace")

    def read_output() -> None:
        if chunk := os.read(output, 1 << 16):
            view.feed(decoder.decode(chunk), outcome_file.read())
        else:
            selector.unregister(output)

    selector.register(output, selectors.EVENT_READ, read_output)
    while True:
        is_done = is_waiting() or process.poll() is not None
        events = selector.select(0 if is_done else 0.2)
        for key, _ in events:
            key.data()
        view.show_warnings(outcome_file.read())
        view.refresh(is_running=True)
        if output not in selector.get_map():
            process.wait()
            return
        if is_done and not events:
            return


def stop(process: subprocess.Popen[bytes]) -> None:
    """Lets a process that is still running save, if it does so soon."""
    if process.poll() is None:
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired, KeyboardInterrupt):
            process.communicate(timeout=60)
        process.kill()
        process.wait()


def inherited_state() -> object:
    """Returns what a process takes from its caller. It gets SIGTERM when the thread that started it ends."""
    folder = os.stat(".")
    return os.getpid(), threading.current_thread(), folder.st_dev, folder.st_ino, dict(os.environ)


class KeptProcess:
    """A `rhea run predict` that keeps its model for further calls, by the protocol in rhea/serve/predict/kept_model.h."""

    def __init__(self, owner: object, arguments: Sequence[str], variables: dict[str, str]) -> None:
        self.inherited = inherited_state()
        self.is_waiting = self.is_reused = False
        self.channel, other_end = socket.socketpair()
        with other_end:
            self.process = start(arguments, variables | {"RHEA_KEEP_SECONDS": str(KEEP_SECONDS)}, other_end.fileno())
        self.finalizer = weakref.finalize(owner, end_waiting, id(owner))

    def takes(self, arguments: Sequence[str], outcome_file: OutcomeFile) -> bool:
        """Sends it another call, if it is still there and a new process would inherit the same."""
        if self.inherited == inherited_state() and self.process.poll() is None:
            words = [str(outcome_file.path), *arguments[2:], ""]
            with contextlib.suppress(OSError):
                self.channel.sendall(b"".join(os.fsencode(word) + b"\0" for word in words), socket.MSG_NOSIGNAL)
                self.is_waiting, self.is_reused = False, True
                return True
        self.end()
        return False

    def read_channel(self, selector: selectors.BaseSelector) -> None:
        selector.unregister(self.channel)
        with contextlib.suppress(ConnectionError):
            self.is_waiting = bool(self.channel.recv(1))

    def end(self) -> None:
        self.finalizer.detach()
        with self.channel, self.process:
            stop(self.process)


def end_waiting(owner: int) -> None:
    if kept := waiting.pop(owner, None):
        kept.end()


def start_or_reuse(owner: object, arguments: Sequence[str], variables: dict[str, str], outcome_file: OutcomeFile) -> KeptProcess:
    kept = waiting.pop(id(owner), None)
    return kept if kept and kept.takes(arguments, outcome_file) else KeptProcess(owner, arguments, variables)


def rhea(
    *arguments: str, run: Path | None = None, quiet: bool = False, callbacks: Callbacks | None = None, owner: object = None
) -> None:
    """Runs a command to its end. `run`: the folder that it trains in. `quiet`: shows only warnings.

    `owner`: the object for whose next prediction the process stays.
    """
    __tracebackhide__ = True  # for IPython and pytest
    view = choose_view(run, quiet)
    with contextlib.ExitStack() as stack:
        outcome_file = stack.enter_context(temporary_outcome_file())
        selector = stack.enter_context(selectors.DefaultSelector())
        server = stack.enter_context(RewardServer(callbacks, selector))
        variables = server.variables | view.variables | outcome_file.variables
        kept = start_or_reuse(owner, arguments, variables, outcome_file) if owner else None
        process = kept.process if kept else start(arguments, variables)
        stack.callback(view.refresh, is_running=False)
        stopping = stack.enter_context(contextlib.ExitStack())
        stopping.callback(kept.end if kept else functools.partial(stop, process))
        if kept:
            selector.register(kept.channel, selectors.EVENT_READ, functools.partial(kept.read_channel, selector))
        stack.callback(server.hang_up)
        interrupts = stack.enter_context(interrupts_passed_to(process))
        warnings_of_scheduler = stack.enter_context(sigusr1_passed_to(process))
        watch(process, selector, view, outcome_file, lambda: kept is not None and kept.is_waiting)
        outcome = outcome_file.read()
        is_signaled = interrupts or warnings_of_scheduler
        if kept and kept.is_waiting and not is_signaled and waiting.setdefault(id(owner), kept) is kept:
            stopping.pop_all()
            return
    if kept and kept.is_reused and not kept.is_waiting and not is_signaled and process.returncode in (0, EXIT_USAGE):
        # It has declined the call. Only a new process opens another model, and has the command line's advice on errors.
        rhea(*arguments, quiet=quiet, owner=owner)
        return
    # A user's program that does not end through run_program() has only its status.
    has_finished = outcome.ending == "finished" or (arguments[0] == "run" and outcome.ending == "unfinished")
    has_failed = (process.returncode != 0 or not has_finished) and not (kept and kept.is_waiting)
    # A notebook must not exit for a stop. A job script needs the status to requeue.
    wants_status = warnings_of_scheduler or "job.fail_if_unfinished=true" in arguments
    exits = process.returncode == EXIT_UNFINISHED and wants_status
    if has_failed and not interrupts and not exits:
        raise error_of(outcome, process.returncode, view.text(), server.error, run) from server.error
    view.show_held_errors()
    if interrupts:
        raise KeyboardInterrupt
    if exits:
        raise SystemExit(EXIT_UNFINISHED)


def run_until_written(arguments: Sequence[str], path: Path) -> None:
    """Runs a command silently, and kills it once the file exists."""
    with temporary_outcome_file() as outcome_file, start(arguments, outcome_file.variables) as process:
        try:
            while not path.exists():
                with contextlib.suppress(subprocess.TimeoutExpired):
                    output = process.communicate(timeout=0.05)[0].decode(errors="replace")
                    if not path.exists():
                        raise error_of(outcome_file.read(), process.returncode, output)
        finally:
            process.kill()
