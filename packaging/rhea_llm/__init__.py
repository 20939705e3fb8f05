"""Fine-tune, evaluate and export LLMs. This package starts Rhea's native programs, which do all the work.

`finetune`, `classifier`, `dpo`, `distill`, `grpo` and `pretrain` train a model. Each returns a `Run`, which has the verdict and
the scores, and applies or exports the model. `evaluate` compares models, and `predict` applies any model to new rows.

Examples:
    >>> run = rhea_llm.finetune("HuggingFaceTB/SmolLM2-135M-Instruct", "chats.jsonl", "outputs/mine")
    >>> print(run.verdict)
    >>> run.chat("What is a rhea?")
"""
import importlib
import os

PREFIX: str = os.path.join(os.path.dirname(os.path.abspath(__file__)), "native")
"""The installation prefix. Pass it as CMAKE_PREFIX_PATH for find_package(Rhea)."""

__all__ = ["PREFIX", "ConfigError", "Reply", "RheaError", "Run"]
__all__ += ["classifier", "distill", "dpo", "evaluate", "finetune", "grpo", "predict", "pretrain"]


class RheaError(RuntimeError):
    """A command has failed, or has not finished.

    Attributes:
        output: The end of the log, as the program wrote it.
        ending: How the command ended, such as "failed" or "stopped".
        suggested_settings: What the arguments that Rhea does not know may mean, such as `{"dataset.epochs": 3}` for `epochs=3`.
    """

    output: str = ""
    ending: str = "failed"

    def __init__(self, *args: object) -> None:
        super().__init__(*args)
        self.suggested_settings: dict[str, object] = {}


class ConfigError(RheaError, ValueError):
    """Rhea has rejected a setting or an input."""

    ending = "usage_error"


TYPE_CHECKING = bool(0)  # importing typing would delay every `rhea` command, and Jedi skips the block after a plain False
if TYPE_CHECKING:
    from rhea_llm.api import classifier, distill, dpo, evaluate, finetune, grpo, predict, pretrain
    from rhea_llm.reply import Reply
    from rhea_llm.run import Run

    __version__: str
else:

    def __getattr__(name: str) -> object:
        """Imports the API at its first use, because every `rhea` command imports this file."""
        if name == "__version__":
            return importlib.import_module("rhea_llm.launcher").version()
        if name not in __all__:
            raise AttributeError(f"module 'rhea_llm' has no attribute {name!r}")
        return getattr(importlib.import_module("rhea_llm.reply" if name == "Reply" else "rhea_llm.api"), name)

    def __dir__() -> list[str]:
        return [*__all__, "__version__", *(name for name in globals() if name.startswith("__"))]
