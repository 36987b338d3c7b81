"""fastapi_app.py PORT. A long job runs on the event loop, so it blocks /health."""
import sys

import faults
import uvicorn
from fastapi import FastAPI, WebSocket
from fastapi.concurrency import run_in_threadpool

faults.start()
embed = faults.embedder()
app = FastAPI()


@app.get("/health")
async def health():
    return {"ok": True}


@app.post("/predict")
async def predict(body: dict):
    if body["text"].startswith("long "):
        faults.run(body["text"])
    else:
        await run_in_threadpool(faults.run, body["text"])
    return {"vector": embed(body["text"])}


@app.websocket("/ws")
async def echo(socket: WebSocket):
    await socket.accept()
    async for text in socket.iter_text():
        await socket.send_text(text)


uvicorn.run(app, port=int(sys.argv[1]), ws_ping_interval=None)
