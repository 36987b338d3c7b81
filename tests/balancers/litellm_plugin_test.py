"""The plug-in under what only a LiteLLM newer than the tested one does. LiteLLM is a stand-in."""

import asyncio
import sys
import unittest
from datetime import datetime
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

ROUTER = SimpleNamespace(enable_tag_filtering=False, enable_pre_call_checks=False)
sys.modules["httpx"] = Mock()
sys.modules["litellm.integrations.custom_logger"] = SimpleNamespace(CustomLogger=object)
sys.modules["litellm.proxy.proxy_server"] = Mock(llm_router=ROUTER, app=Mock(routes=[]))
sys.path.insert(0, str(Path(__file__).parents[2] / "etc/litellm"))
sys.dont_write_bytecode = True

import fettle_litellm as plugin  # noqa: E402


class Plugin(unittest.TestCase):
    def test_litellm_gets_all_deployments_if_it_will_apply_their_order(self):
        lists = [plugin.EndpointList("one", "", {("a", 80): plugin.Endpoint("a:80", 1),
                                                 ("b", 80): plugin.Endpoint("b:80", 9)})]
        deployments = [{"litellm_params": {"api_base": f"http://{host}", "order": order}}
                       for host, order in (("a", 1), ("b", 2))]
        chosen = plugin.choose("chat", deployments, lists)
        self.assertEqual([one["litellm_params"]["weight"] for one in chosen], [1, 9])

    def reports_of(self, call, leaves):
        async def stream():
            yield "a token"

        async def play():
            if leaves:
                data = {"litellm_logging_obj": SimpleNamespace(model_call_details=call)}
                chunks = handler.async_post_call_streaming_iterator_hook(stream(), data)
                await anext(chunks)
                await chunks.aclose()
            await handler.async_log_success_event(call, None, datetime.now(), datetime.now())

        handler = plugin.Handler()
        self.addCleanup(handler.socket.close)
        handler.report = Mock()
        asyncio.run(play())
        return [one.args[1] for one in handler.report.call_args_list]

    def test_a_stream_that_its_client_left_is_no_success(self):
        self.assertEqual(self.reports_of({}, False), [{"status": 200, "bytes": 0}])
        self.assertEqual(self.reports_of({}, True), [{"status": 200, "left": True}])

    def test_nor_if_the_success_is_logged_before_the_stream_is_closed(self):
        call = {"litellm_params": {"metadata": {"client_disconnected": True}}}
        self.assertEqual(self.reports_of(call, False), [])


if __name__ == "__main__":
    unittest.main()
