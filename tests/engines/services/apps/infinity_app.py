"""Infinity's own command, with faults in the thread that runs the model."""
import faults
from infinity_emb.cli import cli
from infinity_emb.transformer.embedder.sentence_transformer import SentenceTransformerPatched

Model = SentenceTransformerPatched
encode_pre, encode_core = Model.encode_pre, Model.encode_core


def keep_texts(model, texts):
    return texts, encode_pre(model, texts)


def with_faults(model, batch):
    for text in batch[0]:
        faults.run(text)
    return encode_core(model, batch[1])


faults.start()
Model.encode_pre, Model.encode_core = keep_texts, with_faults
cli()
