"""vLLM's CPU worker. Importing it from here supplies the kernels that the CUDA build lacks.

They cover text generation without speculative decoding, penalties, seeds or a sliding window.
`rows` maps a request's place in the batch to its row in the worker's tables, and `starts` holds
the place of its first token in the batch.
"""
from collections.abc import Callable, Iterator
from typing import Any

import torch
from torch import Tensor
from torch.nn.functional import scaled_dot_product_attention
from vllm import _cpu_ops
from vllm.v1.worker.cpu_worker import CPUWorker

__all__ = ["CPUWorker"]

torch.ops._C.init_cpu_memory_env = lambda nodes: None


def kernel(function: Callable[..., Any]) -> None:
    setattr(_cpu_ops, function.__name__, function)


def requests(rows: Tensor, starts: Tensor) -> Iterator[tuple[int, int, int]]:
    """The row of each request, and where its tokens begin and end."""
    return zip(rows.tolist(), starts.tolist(), starts[1:].tolist())


@kernel
def gather_block_table_cpu(table: Tensor, output: Tensor, rows: Tensor, *_: Any) -> None:
    output[:len(rows)] = table[rows]


@kernel
def compute_slot_mapping_cpu(table: Tensor, slots: Tensor, rows: Tensor, starts: Tensor,
                             positions: Tensor, size: int, _: bool, padding: int) -> None:
    slots.fill_(padding)
    for row, begin, end in requests(rows, starts):
        at = positions[begin:end]
        slots[begin:end] = table[row, at // size] * size + at % size


@kernel
def prepare_prefill_inputs_cpu(inputs: Tensor, _: Tensor, rows: Tensor, starts: Tensor,
                               tokens: Tensor, prompts: Tensor, computed: Tensor) -> None:
    for row, begin, end in requests(rows, starts):
        if computed[row] < prompts[row]:
            inputs[begin:end] = tokens[row, computed[row]:computed[row] + end - begin]


@kernel
def prepare_pos_seq_lens_cpu(rows: Tensor, starts: Tensor, computed: Tensor, positions: Tensor,
                             lengths: Tensor) -> None:
    lengths.zero_()
    for place, (row, begin, end) in enumerate(requests(rows, starts)):
        lengths[place] = computed[row] + end - begin
        positions[begin:end] = computed[row] + torch.arange(end - begin)


@kernel
def combine_sampled_and_draft_tokens_cpu(inputs: Tensor, rows: Tensor, sampled: Tensor,
                                         starts: Tensor, lengths: Tensor, prompts: Tensor,
                                         *_: Any) -> Tensor:
    for place, (row, _begin, end) in enumerate(requests(rows, starts)):
        if lengths[place] > prompts[row]:
            inputs[end - 1] = sampled[row].item()
    return starts[1:len(rows) + 1].long() - 1


@kernel
def post_update_cpu(rows: Tensor, computed: Tensor, last: Tensor, _counts: Tensor | None,
                    sampled: Tensor, how_many: Tensor, _rejected: Tensor, starts: Tensor | None,
                    tokens: Tensor, lengths: Tensor) -> None:
    for place, row in enumerate(rows.tolist()):
        if row < 0:
            continue
        if starts is not None:  # an earlier stage of a pipeline has counted them already
            computed[row] += starts[place + 1] - starts[place]
        if how_many[place]:
            last[row] = tokens[row, lengths[row]] = sampled[place, 0].item()
            lengths[row] += 1


@kernel
def gumbel_sample_cpu(logits: Tensor, rows: Tensor, temperatures: Tensor, *_: Any) -> Tensor:
    noise = -torch.empty_like(logits).exponential_().log()
    return torch.where(temperatures[rows, None] > 0, logits + noise, logits).argmax(-1)


@kernel
def cpu_attn_get_scheduler_metadata(**_: Any) -> None:
    return None


@kernel
def cpu_attn_reshape_and_cache(key: Tensor, value: Tensor, keys: Tensor, values: Tensor,
                               slots: Tensor, *_: Any, **__: Any) -> None:
    size = keys.shape[2]
    keys[slots // size, :, slots % size] = key
    values[slots // size, :, slots % size] = value


@kernel
def cpu_attention_with_kv_cache(*, query: Tensor, key_cache: Tensor, value_cache: Tensor,
                                output: Tensor, query_start_loc: Tensor, seq_lens: Tensor,
                                scale: float, block_table: Tensor, **_: Any) -> None:
    for place, (length, begin, end) in enumerate(requests(seq_lens, query_start_loc)):
        blocks = block_table[place, :-(-length // key_cache.shape[2])]
        keys, values = (cache[blocks].transpose(0, 1).flatten(1, 2)[:, :length]
                        for cache in (key_cache, value_cache))
        seen = torch.arange(length) <= torch.arange(length - (end - begin), length)[:, None]
        output[begin:end] = scaled_dot_product_attention(
            query[begin:end].transpose(0, 1), keys, values, seen, scale=scale,
            enable_gqa=True).transpose(0, 1)
