"""A model for Triton's Python backend: greedy text from the language model in $MODEL_FOLDER."""
import os
from typing import Any

import numpy
import triton_python_backend_utils as backend
from transformers import AutoModelForCausalLM, AutoTokenizer


class TritonPythonModel:
    def initialize(self, _: dict[str, str]) -> None:
        folder = os.environ["MODEL_FOLDER"]
        self.tokenizer = AutoTokenizer.from_pretrained(folder)
        self.model = AutoModelForCausalLM.from_pretrained(folder, dtype="float32")

    def execute(self, requests: list[Any]) -> list[Any]:
        return [self.respond(request) for request in requests]

    def respond(self, request: Any) -> Any:
        prompt, tokens = (backend.get_input_tensor_by_name(request, name).as_numpy().item()
                          for name in ("text_input", "max_tokens"))
        given = self.tokenizer(prompt.decode(), return_tensors="pt")
        whole = self.model.generate(**given, min_new_tokens=tokens, max_new_tokens=tokens)
        text = self.tokenizer.decode(whole[0, given.input_ids.shape[1]:])
        output = backend.Tensor("text_output", numpy.array([text.encode()], dtype=object))
        return backend.InferenceResponse([output])
