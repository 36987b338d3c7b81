"""client.py gradio|litserve URL: sends each line of its input by that server's own client,
without waiting for earlier ones. It prints `ok TEXT` or `failed TEXT` for each."""
import sys
import threading

kind, url = sys.argv[1:]
clients = []


def ask_litserve(text):
    import requests  # as the client that LitServe generates
    requests.post(url + "/predict", json={"text": text}).raise_for_status()


def ask_gradio(text):
    import gradio_client
    if not clients:
        clients.append(gradio_client.Client(url, verbose=False))
    try:
        clients[0].predict(text, api_name="/predict")
    except gradio_client.exceptions.AppError:
        raise
    except BaseException:
        clients.clear()  # its session has ended with the server
        raise


def ask(text):
    try:
        {"gradio": ask_gradio, "litserve": ask_litserve}[kind](text)
        result = "ok"
    except BaseException:
        result = "failed"
    sys.stdout.write(f"{result} {text}\n")
    sys.stdout.flush()


for line in sys.stdin:
    threading.Thread(target=ask, args=[line.strip()], daemon=True).start()
