"""Keeps a hosted model's replies beyond the temporary folder of a call that fails, so that the same call finds them."""

import contextlib
import hashlib
import os
from collections.abc import Iterator
from pathlib import Path


@contextlib.contextmanager
def kept_replies(output: Path, arguments: list[str]) -> Iterator[None]:
    """Links the file in which `rhea predict` saves replies to one in the cache, which stays while any request has failed."""
    call = repr([argument.replace(str(output.parent), "") for argument in arguments])
    cache = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "rhea", "replies").absolute()
    kept = cache / f"{hashlib.sha256(call.encode()).hexdigest()[:16]}.jsonl"
    unfinished = Path(f"{output}.unfinished")
    with contextlib.suppress(OSError):  # without a cache, the replies last as long as the call
        cache.mkdir(mode=0o700, parents=True, exist_ok=True)
        kept.open("a").close()
        unfinished.mkdir()
        (unfinished / ".replies").symlink_to(kept)
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            if not unfinished.exists() or kept.stat().st_size == 0:
                kept.unlink()
