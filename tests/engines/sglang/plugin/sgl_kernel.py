"""Takes the place of SGLang's compiled kernels, whose package on PyPI needs a GPU.

SGLang imports them in any case, but computes with PyTorch on a CPU without AMX. A call fails.
"""
import sys
from collections.abc import Callable
from typing import Any, NoReturn

sys.modules["sgl_kernel.kvcacheio"] = sys.modules[__name__]


def __getattr__(name: str) -> Callable[..., NoReturn]:
    if name.startswith("__"):
        raise AttributeError(name)

    def missing(*_: Any, **__: Any) -> NoReturn:
        raise NotImplementedError(f"sgl_kernel.{name} is not available on a CPU")

    return missing
