"""Lets the CUDA build of vLLM 0.10.2 run on a CPU, with PyTorch alone.

Only arithmetic is replaced. The API server, the EngineCore process, the scheduler, the prefix
cache, the sampler and the metrics are vLLM's own. vLLM finds the plug-in through
plain_cpu-1.dist-info.
"""


def register() -> str:
    return "plain_cpu.platform.PlainPlatform"


def know_llama() -> None:
    """Saves a third of the start: vLLM would ask one more Python process about this class."""
    from vllm import ModelRegistry
    from vllm.model_executor.models.llama import LlamaForCausalLM
    ModelRegistry.register_model("LlamaForCausalLM", LlamaForCausalLM)
