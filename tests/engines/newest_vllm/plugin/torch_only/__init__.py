"""Lets the CUDA build of vLLM run on a CPU. Only compiled kernels are replaced, by PyTorch."""


def register() -> str:
    return "torch_only.platform.Platform"
