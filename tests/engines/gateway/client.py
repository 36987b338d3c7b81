"""Streams requests through OpenAI's Python SDK, several at once, for sdks.js.

Each line of the input is a call. Each line of the output has the chunks of one call as the SDK
parsed them, and what it raised.
"""

import json
import sys
import threading
import warnings
from typing import Any

import openai

warnings.simplefilter("ignore", DeprecationWarning)  # of the completions API

OUTPUT = threading.Lock()
CLIENT = openai.OpenAI(api_key="none", base_url=sys.argv[1], max_retries=0,
                       http_client=openai.DefaultHttpxClient(trust_env=False))


def run(call: dict[str, Any]) -> None:
    api = CLIENT.chat.completions if call["api"] == "chat" else CLIENT.completions
    result: dict[str, Any] = {"id": call["id"], "chunks": []}
    try:
        for chunk in api.create(**call["body"], extra_headers=call["headers"]):
            result["chunks"].append(chunk.to_dict(warnings=False))
    except Exception as error:
        result["error"] = {"code": getattr(error, "code", None), "message": repr(error)}
    with OUTPUT:
        print(json.dumps(result), flush=True)


for line in sys.stdin.buffer:
    threading.Thread(target=run, args=(json.loads(line),), daemon=True).start()
