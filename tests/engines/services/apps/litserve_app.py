"""litserve_app.py PORT"""
import sys

import faults
import litserve


class Embeddings(litserve.LitAPI):
    def setup(self, device):
        self.embed = faults.embedder()

    def predict(self, request):
        faults.run(request["text"])
        return {"vector": self.embed(request["text"])}


if __name__ == "__main__":
    faults.start()
    server = litserve.LitServer(Embeddings(), accelerator="cpu")
    server.run(host="127.0.0.1", port=int(sys.argv[1]), generate_client_file=False)
