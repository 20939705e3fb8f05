"""Fine-tune, evaluate and export LLMs. This package starts Rhea's native programs, which do all the work."""
import importlib
import os

# The installation prefix. Pass it as CMAKE_PREFIX_PATH for find_package(Rhea).
PREFIX: str = os.path.join(os.path.dirname(os.path.abspath(__file__)), "native")

__all__ = ["PREFIX", "ConfigError", "RheaError", "Run"]
__all__ += ["classifier", "distill", "dpo", "evaluate", "finetune", "grpo", "predict", "pretrain"]


class RheaError(RuntimeError):
    """Rhea has failed. The message is Rhea's, `output` is the end of its log, and `ending` is as in Run."""

    output = ""
    ending = "failed"


class ConfigError(RheaError, ValueError):
    """Rhea has rejected a setting or an input."""

    ending = "usage_error"


TYPE_CHECKING = False
if TYPE_CHECKING:
    from rhea_llm.api import classifier, distill, dpo, evaluate, finetune, grpo, predict, pretrain
    from rhea_llm.run import Run
else:

    def __getattr__(name: str) -> object:
        """Imports the API at its first use, because every `rhea` command imports this file."""
        if name not in __all__:
            raise AttributeError(f"module 'rhea_llm' has no attribute {name!r}")
        return getattr(importlib.import_module("rhea_llm.api"), name)
