"""damage.py ORIGINAL COPY NOISE [SEED]: writes ORIGINAL's layers into COPY, with noise.

NOISE is a share of each row's root mean square: 0 repairs the copy, and NaN makes the weights
NaN. The copy changes in place, so a server that has mapped it computes with the new weights.
"""

import sys

import gguf
import numpy as np


def damage(original: str, file: str, noise: float, seed: int = 1) -> None:
    random = np.random.default_rng(seed)
    copy = np.memmap(file, mode="r+")
    for tensor in gguf.GGUFReader(original).tensors:
        if not tensor.name.startswith("blk.") or tensor.data.ndim != 2:
            continue
        weights = tensor.data.astype(np.float32)
        size = noise * np.sqrt(np.mean(weights**2, axis=1, keepdims=True))
        weights += size * random.standard_normal(weights.shape, np.float32)
        start = tensor.data_offset
        copy[start:start + tensor.n_bytes] = weights.astype(np.float16).view(np.uint8).ravel()


if __name__ == "__main__":
    damage(sys.argv[1], sys.argv[2], float(sys.argv[3]), *map(int, sys.argv[4:]))
