"""What the test servers do around their model. Files in the working folder steer and record it.

`fault` holds `hang` or `error`, and a start removes it. Of the texts, `bad` always fails, and
`long N` computes for N seconds. Each text that begins to run is appended to `jobs`.
"""
import hashlib
import os
import pathlib
import time

FAULT = pathlib.Path("fault")


def start():
    FAULT.unlink(missing_ok=True)


def run(text):
    with open("jobs", "a", encoding="utf-8") as jobs:
        jobs.write(text + "\n")
    fault = FAULT.read_text() if FAULT.exists() else ""
    if fault == "hang":
        time.sleep(3600)
    if fault or text == "bad":
        raise RuntimeError(fault or "bad input")
    end = time.monotonic() + (float(text.split()[1]) if text.startswith("long ") else 0)
    # A share of one core, so that several such tests can run at once.
    share = float(os.environ.get("SHARE", 0.1))
    while time.monotonic() < end:
        until = time.thread_time() + 0.1 * share
        while time.thread_time() < until:
            hashlib.sha256(bytes(65536))
        time.sleep(0.1 * (1 - share))


def embedder():
    """all-MiniLM-L6-v2 if MINILM names its folder, and else a hash."""
    if "MINILM" not in os.environ:
        return lambda text: [byte / 255 for byte in hashlib.sha256(text.encode()).digest()]
    import json
    import numpy as np
    import onnxruntime
    folder = pathlib.Path(os.environ["MINILM"])
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    session = onnxruntime.InferenceSession(str(folder / "onnx/model.onnx"), options)
    tokenizer = json.loads((folder / "tokenizer.json").read_text(encoding="utf-8"))
    vocabulary = tokenizer["model"]["vocab"]

    def embed(text):
        words = ["[CLS]", *text.split(), "[SEP]"]
        ids = np.array([[vocabulary.get(word, vocabulary["[UNK]"]) for word in words]])
        inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids),
                  "token_type_ids": np.zeros_like(ids)}
        return session.run(None, inputs)[0].mean(1)[0].tolist()
    return embed
