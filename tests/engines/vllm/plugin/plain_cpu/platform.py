"""vLLM's CPU platform, without anything that is compiled."""
from typing import TYPE_CHECKING

from vllm.platforms.cpu import CpuPlatform

if TYPE_CHECKING:  # vllm.config itself loads the platform
    from vllm.config import VllmConfig

KV_CACHE_BYTES = 384 << 20  # holds one request of SmolLM2's whole context, 8,192 tokens


class PlainPlatform(CpuPlatform):
    simple_compile_backend = "eager"

    @classmethod
    def get_attn_backend_cls(cls, *_: object, **__: object) -> str:
        return "plain_cpu.attention.PlainBackend"

    @classmethod
    def opaque_attention_op(cls) -> bool:
        return False

    @classmethod
    def check_and_update_config(cls, config: "VllmConfig") -> None:
        super().check_and_update_config(config)
        config.compilation_config.custom_ops = ["none"]
        config.cache_config.cpu_kvcache_space_bytes = KV_CACHE_BYTES
