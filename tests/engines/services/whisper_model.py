"""whisper_model.py FOLDER FILE: writes a Whisper model of Hugging Face in whisper.cpp's format,
with float16 weights."""
import json
import os
import re
import struct
import sys

import numpy as np
from safetensors.numpy import load_file

RENAMES = [
    (r"^model\.", ""), (r"\.layers\.", ".blocks."), (r"self_attn_layer_norm", "attn_ln"),
    (r"encoder_attn_layer_norm", "cross_attn_ln"), (r"final_layer_norm", "mlp_ln"),
    (r"self_attn", "attn"),
    (r"encoder_attn", "cross_attn"), (r"q_proj", "query"), (r"k_proj", "key"), (r"v_proj", "value"),
    (r"out_proj", "out"), (r"fc1", "mlp.0"), (r"fc2", "mlp.2"),
    (r"^encoder\.layer_norm", "encoder.ln_post"),
    (r"^decoder\.layer_norm", "decoder.ln"), (r"embed_positions\.weight", "positional_embedding"),
    (r"embed_tokens", "token_embedding")]
SIZES = ["vocab_size", "max_source_positions", "d_model", "encoder_attention_heads",
         "encoder_layers", "max_target_positions", "d_model", "decoder_attention_heads",
         "decoder_layers", "num_mel_bins"]


def bytes_by_character():
    """GPT-2's vocabulary writes each unprintable byte as a character from U+0100 on."""
    printable = [*range(33, 127), *range(161, 173), *range(174, 256)]
    others = [byte for byte in range(256) if byte not in printable]
    return {**{chr(byte): byte for byte in printable},
            **{chr(256 + i): byte for i, byte in enumerate(others)}}


def main(folder, target):
    def read(name):
        with open(os.path.join(folder, name), encoding="utf-8") as file:
            return json.load(file)

    def numbers(*values):
        out.write(struct.pack(f"<{len(values)}i", *values))

    with open(target + ".part", "wb") as out:
        numbers(0x67676D6C, *(read("config.json")[name] for name in SIZES), 1)
        filters = np.array(read("preprocessor_config.json")["mel_filters"], dtype=np.float32)
        numbers(*filters.shape)
        out.write(filters.tobytes())
        vocabulary, table = read("vocab.json"), bytes_by_character()
        numbers(len(vocabulary))
        for token in sorted(vocabulary, key=vocabulary.get):
            numbers(len(token))
            out.write(bytes(table[character] for character in token))
        for name, tensor in load_file(os.path.join(folder, "model.safetensors")).items():
            for old, new in RENAMES:
                name = re.sub(old, new, name)
            is_half = tensor.ndim > 1 and "positional" not in name
            if re.search(r"conv\d\.bias", name):
                tensor = tensor.reshape(-1, 1)
            numbers(tensor.ndim, len(name), int(is_half), *reversed(tensor.shape))
            out.write(name.encode())
            out.write(tensor.astype(np.float16 if is_half else np.float32).tobytes())
    os.replace(target + ".part", target)


if __name__ == "__main__":
    main(*sys.argv[1:])
