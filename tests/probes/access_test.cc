// How a service lets itself be asked: who Fettle says that it is, and TLS with real certificates.
#include <openssl/pem.h>
#include <sys/socket.h>

#include <csignal>
#include <fstream>
#include <mutex>

#include "io/net/certificates.h"
#include "tests/probes/asking.h"
#include "tests/store/temp_folder.h"

namespace fettle::probes::access_test {
namespace {

using core::Outcome;

/// A CA, and what it signed, as files.
class Authority {
 public:
  Authority() : ca_(io::make_ca("test").value()) { write("ca.pem", ca_.cert_pem); }

  std::string at(const std::string& name) const { return folder_.file(name); }
  /// Writes NAME.pem and NAME.key.
  void sign(const std::string& name) {
    const auto made = io::make_member_certificate(ca_, "test", name).value();
    write(name + ".pem", made.cert_pem);
    write(name + ".key", made.key_pem);
  }
  /// The same certificate, which ended a second ago.
  void let_expire(const std::string& name) {
    BIO* in = BIO_new_file(at(name + ".pem").c_str(), "r");
    X509* cert = PEM_read_bio_X509(in, nullptr, nullptr, nullptr);
    BIO* key_in = BIO_new_mem_buf(ca_.key_pem.data(), -1);
    EVP_PKEY* key = PEM_read_bio_PrivateKey(key_in, nullptr, nullptr, nullptr);
    X509_gmtime_adj(X509_getm_notAfter(cert), -1);
    X509_sign(cert, key, EVP_sha256());
    BIO* out = BIO_new_file(at(name + ".pem").c_str(), "w");
    PEM_write_bio_X509(out, cert);
    for (BIO* bio : {in, key_in, out}) BIO_free(bio);
    X509_free(cert);
    EVP_PKEY_free(key);
  }

 private:
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(at(name)) << text;
  }
  store::TempFolder folder_;
  io::KeyAndCertificate ca_;
};

/// Answers requests over TLS with `200 OK`, as the server with this certificate.
class Secure {
 public:
  Secure(const Authority& ca, const std::string& name, bool asks_back = false)
      : context_(SSL_CTX_new(TLS_server_method())) {
    std::signal(SIGPIPE, SIG_IGN);  // SSL_write() to a client that has hung up
    SSL_CTX_use_certificate_chain_file(context_.get(), ca.at(name + ".pem").c_str());
    SSL_CTX_use_PrivateKey_file(context_.get(), ca.at(name + ".key").c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_load_verify_locations(context_.get(), ca.at("ca.pem").c_str(), nullptr);
    constexpr int kNeeds = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    if (asks_back) SSL_CTX_set_verify(context_.get(), kNeeds, nullptr);
  }
  BadServer::Treat treat() {
    return [this](BadServer::Peer& peer, int) {
      const timeval wait{.tv_sec = 10};
      setsockopt(peer.fd(), SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
      const io::SslPtr ssl(SSL_new(context_.get()));
      SSL_set_fd(ssl.get(), peer.fd());
      if (SSL_accept(ssl.get()) != 1) return;
      std::string heard;
      std::array<char, 4096> part{};
      while (true) {
        const int size = SSL_read(ssl.get(), part.data(), part.size());
        if (size <= 0) return;
        heard.append(part.data(), static_cast<std::size_t>(size));
        if (!heard.ends_with("\r\n\r\n")) continue;
        heard.clear();
        const std::string answer = http("ok");
        SSL_write(ssl.get(), answer.data(), static_cast<int>(answer.size()));
      }
    };
  }

 private:
  std::unique_ptr<SSL_CTX, io::SslFree> context_;
};

core::AccessSpec over_tls(const Authority& ca, const std::string& server,
                          const std::string& client = "") {
  core::AccessSpec access{.tls = {.ca = ca.at("ca.pem"), .server_name = server}};
  if (client.empty()) return access;
  access.tls.client_cert = ca.at(client + ".pem");
  access.tls.client_key = ca.at(client + ".key");
  return access;
}

TEST_F(Asking, ATlsConnectionIsKeptFromLookToLook) {
  Authority ca;
  ca.sign("chat-a");
  Secure node(ca, "chat-a");
  BadServer server(node.treat());
  auto probe = make({.name = "live", .kind = "http"},
                    {"chat-a", {"127.0.0.1", server.port()}, {}, over_tls(ca, "chat-a")}, context_);
  for (int i = 0; i < 3; ++i) {
    const Look seen = look(**probe);
    EXPECT_EQ(seen.outcome, Outcome::Pass) << seen.detail;
  }
  EXPECT_EQ(server.connections(), 1);
}

TEST_F(Asking, ACertificateThatIsNotTheNodesIsNoWordAboutTheNode) {
  Authority ca;
  Authority stranger;
  ca.sign("chat-a");
  stranger.sign("chat-a");
  Secure node(ca, "chat-a");
  for (const auto& [access, detail, obstacle] :
       {std::tuple(over_tls(ca, "chat-b"), "hostname mismatch", core::Obstacle::TlsName),
        std::tuple(over_tls(ca, ""), "IP address mismatch", core::Obstacle::TlsName),
        std::tuple(over_tls(stranger, "chat-a"), "self-signed certificate",
                   core::Obstacle::TlsUntrusted)}) {
    BadServer server(node.treat());
    const Look seen = look(server, "http", {}, {}, access);
    EXPECT_EQ(seen.outcome, Outcome::CannotProbe);
    EXPECT_NE(seen.detail.find(detail), std::string::npos) << seen.detail;
    EXPECT_EQ(seen.cause.obstacle, obstacle);
  }
}

TEST_F(Asking, ANodeThatAsksWhoAsksIsShownACertificate) {
  Authority ca;
  for (const char* name : {"chat-a", "fettle", "old"}) ca.sign(name);
  ca.let_expire("old");
  Secure node(ca, "chat-a", /*asks_back=*/true);
  const auto asked_by = [&](const std::string& client) {
    BadServer server(node.treat());
    return look(server, "http", {}, {}, over_tls(ca, "chat-a", client));
  };
  EXPECT_EQ(asked_by("fettle").outcome, Outcome::Pass);
  EXPECT_EQ(asked_by("").outcome, Outcome::CannotProbe) << "it wants to see one";
  const Look old = asked_by("old");
  EXPECT_EQ(old.cause.obstacle, core::Obstacle::TlsClient);
  EXPECT_EQ(old.outcome, Outcome::CannotProbe);
  EXPECT_NE(old.detail.find("out of date"), std::string::npos) << old.detail;
}

TEST_F(Asking, FilesThatAreNotThereAreNotTheNodesFault) {
  BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  const Look seen = look(server, "http", {}, {}, {.tls = {.ca = "/no/such/ca.pem"}});
  EXPECT_EQ(seen.outcome, Outcome::CannotProbe);
  EXPECT_NE(seen.detail.find("/no/such/ca.pem"), std::string::npos) << seen.detail;
  EXPECT_EQ(seen.cause.obstacle, core::Obstacle::TlsFiles);
  EXPECT_EQ(server.connections(), 0);
}

TEST_F(Asking, ANameThatTlsDoesNotTakeIsNotTheNodesFault) {
  Authority ca;
  ca.sign("chat-a");
  Secure node(ca, "chat-a");
  for (const std::size_t size : {255U, 256U}) {
    BadServer server(node.treat());
    const std::string name(size, 'a');
    EXPECT_EQ(look(server, "http", {}, {}, over_tls(ca, name)).outcome, Outcome::CannotProbe);
  }
}

TEST_F(Asking, ANodeThatSpeaksNoTlsHasFailed) {
  Authority ca;
  for (const char* said : {"HTTP/1.1 400 Bad Request\r\n\r\n", "\x16\x03\x01\xff\xff", ""}) {
    BadServer server([&](BadServer::Peer& peer, int) { peer.say(said); });
    const Look seen = look(server, "http", {}, {}, over_tls(ca, "chat-a"));
    EXPECT_EQ(seen.outcome, Outcome::Reset) << seen.detail;
  }
}

TEST_F(Asking, EachRequestHasTheHeadersOfItsService) {
  std::mutex lock;
  std::string heard;
  BadServer server([&](BadServer::Peer& peer, int) {
    std::string head;
    if (!peer.hear(&head)) return;
    {
      const std::lock_guard held(lock);
      heard = head;
    }
    peer.say(http(""));
    peer.hold();
  });
  const core::AccessSpec access{.auth = {core::AuthType::Header, "X-Api-Key", "key"},
                                .headers = {{"X-Tenant", "probe"}, {"host", "chat.example"}}};
  EXPECT_EQ(look(server, "http", {}, {}, access).outcome, Outcome::Pass);
  const std::lock_guard held(lock);
  for (const char* line :
       {"x-api-key: s3cret\r\n", "X-Tenant: probe\r\n", "Host: chat.example\r\n"}) {
    EXPECT_NE(heard.find(line), std::string::npos) << line;
  }
  EXPECT_EQ(heard.find("127.0.0.1"), std::string::npos) << "one Host, not two";
}

}  // namespace
}  // namespace fettle::probes::access_test
