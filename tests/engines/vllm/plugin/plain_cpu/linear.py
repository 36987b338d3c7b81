"""Linear layers through PyTorch's oneDNN. A batch of four then takes about as long as one request.

vLLM's CPU build has its own binding of oneDNN. Without that it would use MKL, which takes twice as
long for such a batch.
"""
import torch
from vllm.model_executor.layers import utils

USUAL_BATCH = 4


def pack(layer: torch.nn.Module, remove_weight: bool) -> None:
    if layer.weight.dtype != torch.float32:  # oneDNN has no bf16 for a CPU with only AVX2
        layer.cpu_linear = torch.nn.functional.linear
        return
    packed = torch.ops.mkldnn._reorder_linear_weight(layer.weight.data, USUAL_BATCH)
    layer.cpu_linear = lambda x, _, bias: torch.ops.mkldnn._linear_pointwise(
        x, packed, bias, "none", [], "")
    if remove_weight:
        layer.weight = torch.nn.Parameter(torch.empty(0), requires_grad=False)


def use_onednn() -> None:
    if torch.backends.mkldnn.is_available():
        utils.dispatch_cpu_unquantized_gemm = pack
