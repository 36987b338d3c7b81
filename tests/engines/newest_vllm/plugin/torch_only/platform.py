"""vLLM's CPU platform, set up as for a processor that has no Triton compiler."""
from typing import Any

from vllm.platforms import CpuArchEnum
from vllm.platforms.cpu import CpuPlatform


class Platform(CpuPlatform):
    simple_compile_backend = "eager"

    @classmethod
    def get_cpu_architecture(cls) -> CpuArchEnum:
        return CpuArchEnum.OTHER

    @classmethod
    def check_and_update_config(cls, config: Any) -> None:
        super().check_and_update_config(config)
        config.parallel_config.worker_cls = "torch_only.kernels.CPUWorker"
        if config.parallel_config.nnodes == 1:
            # As with one GPU, the model runs in the EngineCore process.
            config.parallel_config.distributed_executor_backend = "uni"
        config.compilation_config.custom_ops = ["none"]
