"""to_gguf.py FOLDER FILE: converts a model from Hugging Face's form to GGUF in float16.

It knows SmolLM2, BERT and BERT rerankers. llama.cpp's `gguf` package reads, names and writes the
weights. llama.cpp's own script is in neither that package nor conda-forge's, and `ollama create`
takes no reranker.
"""

import json
import sys
from pathlib import Path
from typing import Any

import gguf
import numpy as np
from gguf.utility import LocalTensor, SafetensorsLocal

Config = dict[str, Any]

TYPES = {"F32": gguf.GGMLQuantizationType.F32, "BF16": gguf.GGMLQuantizationType.BF16}
ARCHITECTURES = {"llama": gguf.MODEL_ARCH.LLAMA, "bert": gguf.MODEL_ARCH.BERT}
# llama.cpp ranks by `cls`, tanh and `cls.output`, which is what BERT's pooler and classifier do.
RANKING_HEAD = {"pooler.dense": "cls", "classifier": "cls.output"}
# llama.cpp adds these to float32 values.
FLOAT32 = ("position_embd.weight", "token_types.weight")


def is_reranker(config: Config) -> bool:
    return config["architectures"] == ["BertForSequenceClassification"]


def add_llama(writer: gguf.GGUFWriter, config: Config) -> None:
    writer.add_head_count_kv(config["num_key_value_heads"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    writer.add_rope_freq_base(config["rope_theta"])
    writer.add_rope_dimension_count(config["hidden_size"] // config["num_attention_heads"])
    writer.add_vocab_size(config["vocab_size"])
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_add_bos_token(False)


def add_bert(writer: gguf.GGUFWriter, config: Config) -> None:
    writer.add_layer_norm_eps(config["layer_norm_eps"])
    writer.add_causal_attention(False)
    writer.add_pooling_type(gguf.PoolingType.RANK if is_reranker(config) else gguf.PoolingType.MEAN)
    writer.add_token_type_count(config["type_vocab_size"])
    writer.add_tokenizer_model("bert")


def word_piece(token: str) -> str:
    """BERT marks the pieces that continue a word, and llama.cpp those that begin one."""
    return token[2:] if token.startswith("##") else f"\u2581{token}"


def add_vocabulary(writer: gguf.GGUFWriter, folder: Path) -> None:
    tokenizer = json.loads((folder / "tokenizer.json").read_text(encoding="utf-8"))
    ids = tokenizer["model"]["vocab"]
    special = {token["content"] for token in tokenizer["added_tokens"] if token["special"]}
    tokens = sorted(ids, key=ids.get)
    writer.add_token_types(
        [gguf.TokenType.CONTROL if one in special else gguf.TokenType.NORMAL for one in tokens])
    has_word_pieces = tokenizer["model"]["type"] == "WordPiece"
    if has_word_pieces:
        tokens = [one if one in special else word_piece(one) for one in tokens]
    writer.add_token_list(tokens)
    gguf.SpecialVocab(folder, load_merges=not has_word_pieces).add_to_gguf(writer, quiet=True)


def values_of(tensor: LocalTensor) -> np.ndarray:
    return gguf.dequantize(tensor.mmap_bytes(), TYPES[tensor.dtype]).reshape(tensor.shape)


def interleaved(rows: np.ndarray, heads: int) -> np.ndarray:
    """Hugging Face rotates a head's halves against each other, and llama.cpp its neighbours."""
    return rows.reshape(heads, 2, -1, rows.shape[1]).swapaxes(1, 2).reshape(rows.shape)


def add_tensors(writer: gguf.GGUFWriter, folder: Path, config: Config) -> None:
    architecture = ARCHITECTURES[config["model_type"]]
    names = gguf.get_tensor_name_map(architecture, config["num_hidden_layers"])
    for key, tensor in SafetensorsLocal(folder / "model.safetensors").tensors.items():
        part, suffix = key.removeprefix("bert.").rsplit(".", 1)
        if suffix == "position_ids" or (part in RANKING_HEAD and not is_reranker(config)):
            continue
        name = f"{RANKING_HEAD.get(part) or names[part]}.{suffix}"
        values = values_of(tensor)
        if part.endswith("q_proj"):
            values = interleaved(values, config["num_attention_heads"])
        elif part.endswith("k_proj"):
            values = interleaved(values, config["num_key_value_heads"])
        stays = values.ndim == 1 or name in FLOAT32
        writer.add_tensor(name, values if stays else values.astype(np.float16))


def convert(folder: Path, file: Path) -> None:
    config = json.loads((folder / "config.json").read_text(encoding="utf-8"))
    writer = gguf.GGUFWriter(file, config["model_type"])
    writer.add_file_type(gguf.LlamaFileType.MOSTLY_F16)
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(config["num_attention_heads"])
    {"llama": add_llama, "bert": add_bert}[config["model_type"]](writer, config)
    add_vocabulary(writer, folder)
    add_tensors(writer, folder, config)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


if __name__ == "__main__":
    convert(Path(sys.argv[1]), Path(sys.argv[2]))
