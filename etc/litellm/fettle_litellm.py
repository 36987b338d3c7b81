"""Lets Fettle steer a LiteLLM proxy.

Copy this file into the folder of LiteLLM's configuration, and add there:

    litellm_settings:
      callbacks: fettle_litellm.handler

Fettle writes a list of endpoints for each service into $FETTLE_ENDPOINTS (by default
/var/lib/fettle-endpoints). An endpoint is the host and port of a deployment's api_base. The plug-in
skips endpoints that are out, applies their weights, and reports to Fettle how each request ends.
A list that is missing or broken, or that has all deployments of a model out, holds nothing back.
"""

import asyncio
import json
import logging
import os
import random
import socket
import sys
import time
from contextlib import contextmanager
from datetime import datetime
from typing import Any, AsyncIterator, Iterator, NamedTuple
from urllib.parse import urlsplit

import httpx  # type: ignore[import]
from litellm.integrations.custom_logger import CustomLogger  # type: ignore[import]

FOLDER = os.environ.get("FETTLE_ENDPOINTS", "/var/lib/fettle-endpoints")
ROUTE = "/fettle/generations"
LISTS_MAX = 256
LIST_BYTES_MAX = 1 << 20
WEIGHT_MAX = 1 << 31
CAUSES_MAX = 16
TEXT_CHARACTERS_MAX = 256
WARN_EVERY_SECONDS = 60
LEFT = "fettle_client_left"  # a key in the details of a call

Address = tuple[str, int]
Json = dict[str, Any]

log = logging.getLogger("fettle_litellm")
warned_at: dict[str, float] = {}


class Endpoint(NamedTuple):
    address: str  # as Fettle spells it
    weight: int  # 0: out


class EndpointList(NamedTuple):
    generation: str
    requests: str  # the socket for reports, or empty
    endpoints: dict[Address, Endpoint]


@contextmanager
def contained(action: str) -> Iterator[None]:
    """Turns an error into a warning, so that it fails no request."""
    try:
        yield
    except Exception as error:
        now = time.monotonic()
        if action not in warned_at or now - warned_at[action] >= WARN_EVERY_SECONDS:
            warned_at[action] = now
            log.warning("fettle: cannot %s: %s: %s", action, type(error).__name__, error)


def address_of(url: object) -> Address:
    """The host and port of a URL. Anything else gives an address that no list has."""
    try:
        parts = urlsplit(str(url))
        return parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80)
    except ValueError:
        return "", 0


def read_list(path: str) -> EndpointList:
    with open(path, "rb") as file:
        text = file.read(LIST_BYTES_MAX + 1)
    if len(text) > LIST_BYTES_MAX:
        raise ValueError(f"it is larger than {LIST_BYTES_MAX} bytes")
    document = json.loads(text)
    endpoints = {}
    for one in document["endpoints"]:
        address, state, weight = one["address"], one["state"], one.get("weight", 1)
        key = address_of("//" + address)
        if not key[0] or state not in ("ready", "out"):
            raise ValueError(f"{one} needs a host:port, and the state ready or out")
        if not isinstance(weight, int) or not 0 <= weight <= WEIGHT_MAX:
            raise ValueError(f"the weight of {address} is not a number from 0 to {WEIGHT_MAX}")
        endpoints[key] = Endpoint(address, weight if state == "ready" else 0)
    return EndpointList(str(document["generation"]), str(document.get("requests", "")), endpoints)


class Lists:
    """The lists in a folder. A file is parsed again only when it has changed."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.versions: dict[str, tuple[int, int, int]] = {}
        self.parsed: dict[str, EndpointList] = {}

    def refresh(self) -> list[EndpointList]:
        """Runs for each request, so that every worker process follows a change at once."""
        versions: dict[str, tuple[int, int, int]] = {}
        with contained(f"list {self.folder}"), os.scandir(self.folder) as entries:
            for entry in entries:
                if entry.name.endswith(".json") and entry.is_file():
                    if len(versions) == LISTS_MAX:
                        raise ValueError(f"it has more than {LISTS_MAX} lists")
                    status = entry.stat()
                    versions[entry.path] = (status.st_ino, status.st_ctime_ns, status.st_size)
        self.parsed = {path: one for path, one in self.parsed.items()
                       if versions.get(path) == self.versions[path]}
        for path, version in versions.items():
            if version != self.versions.get(path):
                with contained(f"use {path}"):
                    self.parsed[path] = read_list(path)
        self.versions = versions
        return list(self.parsed.values())


def proxy() -> Any:
    """LiteLLM's server module, or None where LiteLLM is only a library."""
    return sys.modules.get("litellm.proxy.proxy_server")


def listed_weight(deployment: Json, lists: list[EndpointList]) -> int | None:
    """The lowest weight that a list gives the deployment, or None if no list has it."""
    address = address_of(deployment["litellm_params"].get("api_base"))
    return min((one.endpoints[address].weight for one in lists if address in one.endpoints),
               default=None)


def own_weight(deployment: Json) -> float:
    weight = deployment["litellm_params"].get("weight")
    return 1.0 if weight is None else float(weight)


def choose(model: str, deployments: list[Json], lists: list[EndpointList]) -> list[Json]:
    """The deployments among which LiteLLM may pick."""
    router = getattr(proxy(), "llm_router", None)
    ready = [(one, weight) for one in deployments if (weight := listed_weight(one, lists)) != 0]
    if not any(own_weight(one) for one, _ in ready):
        # LiteLLM has already removed those that it cools down, which are not out.
        configured = (router and router.get_model_list(model_name=model)) or []
        if any(own_weight(one) and listed_weight(one, lists) != 0 for one in configured):
            return []
        return deployments
    listed = [weight for _, weight in ready if weight is not None]
    candidates = [one for one, _ in ready]
    if len(set(listed)) <= 1:
        return candidates
    mean = sum(listed) / len(listed)  # keeps the share of a deployment that no list has
    weights = [own_weight(one) * (weight or mean) for one, weight in ready]
    ordered = any(one["litellm_params"].get("order") is not None for one in candidates)
    if router and not (ordered or router.enable_tag_filtering or router.enable_pre_call_checks):
        return random.choices(candidates, weights)
    # These filters run later, and might reject a single pick. Only simple-shuffle reads `weight`.
    return [{**one, "litellm_params": {**one["litellm_params"], "weight": weight}}
            for one, weight in zip(candidates, weights)]


def metadata_of(call: Json) -> Json:
    parameters = call.get("litellm_params") or {}
    return {**(parameters.get("metadata") or {}), **(parameters.get("litellm_metadata") or {})}


def failure_of(call: Json) -> Json | None:
    """How the endpoint failed. None if the error is LiteLLM's own, such as a budget."""
    if call.get("stream") and call.get("completion_start_time"):
        return {"status": 200, "cut": True}
    # LiteLLM's own status is 500 also where no response came.
    error: Any = call.get("exception")
    for _ in range(CAUSES_MAX):
        if error is None or isinstance(error, httpx.PoolTimeout):
            break
        if isinstance(error, httpx.HTTPStatusError):
            return {"status": error.response.status_code}
        if isinstance(error, httpx.TransportError):
            return {"status": 0}
        if isinstance(error, json.JSONDecodeError):
            return {"status": 200, "cut": True}
        error = error.__cause__ or error.__context__
    return None


def size_of(response: Any) -> int:
    """About the bytes of a response. Fettle compares the times of responses of a similar size."""
    tokens = getattr(getattr(response, "usage", None), "completion_tokens", None)
    return 4 * int(tokens or 0)


class Handler(CustomLogger):  # type: ignore[misc]
    def __init__(self) -> None:
        super().__init__()
        self.lists = Lists(FOLDER)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.setblocking(False)

    async def generations(self) -> Json:
        """Fettle reads back here that its change is in force, and what no deployment matches."""
        router = getattr(proxy(), "llm_router", None)
        if getattr(router, "routing_strategy", None) == "usage-based-routing":
            return {"generations": [], "error": "LiteLLM does not ask the plug-in under the "
                    "routing_strategy usage-based-routing. Use usage-based-routing-v2"}
        lists = self.lists.refresh()
        unknown: list[str] = []
        with contained("list the deployments"):
            known = {address_of(one["litellm_params"].get("api_base"))
                     for one in proxy().llm_router.get_model_list()}
            unknown = [endpoint.address for one in lists
                       for address, endpoint in one.endpoints.items() if address not in known]
        return {"generations": sorted(one.generation for one in lists), "unknown": unknown}

    def report(self, call: Json, ending: Json, end: datetime) -> None:
        """Sends one datagram to each list that has the call's endpoint. It never waits."""
        metadata = metadata_of(call)
        address = address_of((call.get("litellm_params") or {}).get("api_base"))
        began = call.get("api_call_start_time") or end
        request = {
            "path": str(metadata.get("user_api_key_request_route") or "/")[:TEXT_CHARACTERS_MAX],
            "client": str(metadata.get("requester_ip_address") or "")[:TEXT_CHARACTERS_MAX],
            "seconds": max((end - began).total_seconds(), 0),
            "streamed": bool(call.get("stream") and call.get("completion_start_time")),
            **ending,
        }
        for one in self.lists.parsed.values():
            if one.requests and address in one.endpoints:
                datagram = json.dumps({"address": one.endpoints[address].address, **request})
                with contained(f"report to {one.requests}"):
                    self.socket.sendto(datagram.encode(), one.requests)

    async def async_filter_deployments(self, model: str, healthy_deployments: list[Json],
                                       *_: object, **__: object) -> list[Json]:
        with contained("choose a deployment"):
            return choose(model, healthy_deployments, self.lists.refresh())
        return healthy_deployments

    async def async_log_success_event(self, kwargs: Json, response_obj: Any, start_time: datetime,
                                      end_time: datetime) -> None:
        with contained("report a request"):
            # Newer versions log a success for a stream that its client left, to bill its tokens.
            left = kwargs.get(LEFT) or metadata_of(kwargs).get("client_disconnected")
            if not left and not kwargs.get("cache_hit"):
                self.report(kwargs, {"status": 200, "bytes": size_of(response_obj)}, end_time)

    async def async_log_failure_event(self, kwargs: Json, response_obj: Any, start_time: datetime,
                                      end_time: datetime) -> None:
        with contained("report a request"):
            if failure := failure_of(kwargs):
                self.report(kwargs, failure, end_time)

    async def async_post_call_streaming_iterator_hook(
            self, response: AsyncIterator[Any], request_data: Json,
            **_: object) -> AsyncIterator[Any]:
        """Reports a stream that its client leaves, for which LiteLLM logs no failure."""
        try:
            async for chunk in response:
                yield chunk
        except (asyncio.CancelledError, GeneratorExit):
            with contained("report a request"):
                call = request_data["litellm_logging_obj"].model_call_details
                call[LEFT] = True
                self.report(call, {"status": 200, "left": True}, datetime.now())
            raise


handler = Handler()

with contained(f"add the route {ROUTE}"):
    # LiteLLM may load this file again when it rereads its configuration.
    if proxy() and ROUTE not in (getattr(route, "path", "") for route in proxy().app.routes):
        proxy().app.add_api_route(ROUTE, handler.generations, include_in_schema=False)
