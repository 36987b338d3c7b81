// Tunnel: an open WebSocket. It passes bytes both ways, each at the pace of its reader. It is no
// request, so no drain waits for it, and its silence says nothing about the node.
#pragma once

#include <memory>
#include <utility>

#include "gateway/rules/ports.h"

namespace fettle::gateway {

class Tunnel final : public ServerEvents {
 public:
  /// `client` outlives it.
  Tunnel(ClientPort& client, std::unique_ptr<ServerPort> server)
      : client_(client), server_(std::move(server)) {
    server_->redirect(*this);
  }

  void from_client(std::string_view bytes) {
    if (!server_) return;
    server_->send(bytes, false);
    client_.hold_upload(server_->is_behind());
  }
  void client_caught_up() {
    if (server_) server_->hold_response(false);
  }

 private:
  void connected() override {}
  void head(ResponseHead /*head*/) override {}
  void caught_up() override { client_.hold_upload(false); }
  void body(std::string_view bytes) override {
    client_.body(bytes);
    if (client_.is_behind()) server_->hold_response(true);
  }
  void end() override {
    server_.reset();
    client_.cut();
  }
  void broken(const Break& /*why*/) override { end(); }

  ClientPort& client_;
  std::unique_ptr<ServerPort> server_;  // null: it has closed
};

}  // namespace fettle::gateway
