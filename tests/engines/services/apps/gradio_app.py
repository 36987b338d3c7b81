"""gradio_app.py PORT"""
import sys

import faults
import gradio

faults.start()
embed = faults.embedder()


def predict(text):
    faults.run(text)
    return str(embed(text)[:3])


app = gradio.Interface(predict, "text", "text", api_name="predict", flagging_mode="never")
app.launch(server_port=int(sys.argv[1]))
