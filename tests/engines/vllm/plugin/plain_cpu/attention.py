"""Paged attention, one request after the other.

It uses the scheduler's own blocks, so the prefix cache is real. Encoder models are not supported.
"""
from dataclasses import dataclass

import torch
from torch import Tensor
from torch.nn.functional import scaled_dot_product_attention
from vllm.v1.attention.backends.cpu_attn import TorchSDPABackend, TorchSDPABackendImpl
from vllm.v1.attention.backends.utils import AttentionMetadataBuilder, CommonAttentionMetadata


@dataclass
class Batch:
    starts: list[int]  # of each request among the step's tokens, and the end of the last
    lengths: list[int]  # of each request, its cached tokens included
    blocks: Tensor  # of the cache, a row for each request
    slots: Tensor  # in the cache, for each of the step's tokens


class PlainBuilder(AttentionMetadataBuilder):
    def __init__(self, *arguments: object) -> None:  # abstract in the base class
        super().__init__(*arguments)

    def build(self, common_prefix_len: int, common_attn_metadata: CommonAttentionMetadata,
              fast_build: bool = False) -> Batch:
        step = common_attn_metadata
        return Batch(step.query_start_loc_cpu.tolist(), step.seq_lens_cpu.tolist(),
                     step.block_table_tensor.long(), step.slot_mapping.long())


class PlainAttention(TorchSDPABackendImpl):
    def forward(self, layer: object, query: Tensor, key: Tensor, value: Tensor, cache: Tensor,
                batch: Batch | None, **_: object) -> Tensor:
        if batch is None:  # warming up
            return query
        query = query.view(-1, self.num_heads, self.head_size)
        for half, new in zip(cache, (key, value)):
            half.flatten(0, 1)[batch.slots] = new.view(-1, self.num_kv_heads, self.head_size)
        result = torch.empty_like(query)
        for row, length in enumerate(batch.lengths):
            begin, end = batch.starts[row], batch.starts[row + 1]
            blocks = batch.blocks[row, :-(-length // cache.shape[2])]
            keys, values = cache[:, blocks].flatten(1, 2)[:, None, :length].transpose(2, 3)
            seen = None
            if end - begin > 1:
                seen = torch.arange(length) <= torch.arange(length - (end - begin), length)[:, None]
            result[begin:end] = scaled_dot_product_attention(
                query[None, begin:end].transpose(1, 2), keys, values, seen, scale=self.scale,
                enable_gqa=True)[0].transpose(0, 1)
        return result.flatten(1)


class PlainBackend(TorchSDPABackend):
    @staticmethod
    def get_impl_cls() -> type[PlainAttention]:
        return PlainAttention

    @staticmethod
    def get_builder_cls() -> type[PlainBuilder]:
        return PlainBuilder

    @staticmethod
    def get_kv_cache_shape(num_blocks: int, block_size: int, num_kv_heads: int,
                           head_size: int) -> tuple[int, ...]:
        return 2, num_blocks, block_size, num_kv_heads, head_size
