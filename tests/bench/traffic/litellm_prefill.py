"""Lets LiteLLM continue a stream at vLLM.

LiteLLM marks the text so far with `prefix: true`, which vLLM ignores. This adds vLLM's own fields.
"""

from litellm.integrations.custom_logger import CustomLogger


class Prefill(CustomLogger):
    async def async_pre_call_deployment_hook(self, kwargs, call_type):
        messages = kwargs.get("messages")
        if not messages or not messages[-1].get("prefix"):
            return None
        fields = {"continue_final_message": True, "add_generation_prompt": False}
        return {**kwargs, "extra_body": {**(kwargs.get("extra_body") or {}), **fields}}


handler = Prefill()
