// Voters' links to each other on real sockets: who is told what when one comes, goes, or is not who
// the group knows.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/daemon/link_rig.h"

namespace fettle::daemon::links_test {
namespace {

/// One voter's links, and what they told.
struct Peering {
  Peering(io::Loop& loop, Certificates& certificates, const std::string& name,
          const std::string& incarnation, core::MemberRole certified = core::MemberRole::Voter)
      : links(loop, certificates.of(name, certified),
              {.hello =
                   [name, incarnation] {
                     wire::Hello hello = hello_of(name, core::MemberRole::Voter);
                     hello.facts.incarnation = incarnation;
                     return hello;
                   },
               .on_hello = [](const wire::Hello&) -> Status { return {}; },
               .on_frame = [](const std::string&, const wire::Frame&) {},
               .on_up = [this](const std::string& p) { told.push_back(p + " up"); },
               .on_down = [this](const std::string& p) { told.push_back(p + " down"); },
               .on_dead = [](const std::string&) {},
               .on_failed = [this](const std::string& p) { told.push_back(p + " failed"); },
               .on_refused =
                   [this](const std::string& p, const wire::Refused& r) {
                     told.push_back(p + " refuses: " + r.why);
                   },
               .on_agent_hello = {},
               .on_agent_up = {},
               .on_agent_down = {},
               .on_agent_frame = {}}) {}
  bool heard(const std::string& what) const { return std::ranges::find(told, what) != told.end(); }
  void begin(std::uint16_t port, const Peer& other) {
    EXPECT_TRUE(links.listen(*io::parse_numeric("127.0.0.1", port)));
    links.set_peers({other});
    links.connect_all();
  }
  std::vector<std::string> told;
  Links links;
};

class VoterLinks : public LinkRig {
 protected:
  bool meet() {
    a.begin(at_a, {"b", {"127.0.0.1", at_b}});
    b.begin(at_b, {"a", {"127.0.0.1", at_a}});
    return until([this] { return a.links.up("b") && b.links.up("a"); });
  }
  std::uint16_t at_a = port();
  std::uint16_t at_b = port();
  Peering a{loop, certificates, "a", "first"};
  Peering b{loop, certificates, "b", "second"};
};

auto is(const std::string& known) {
  return [known](const wire::Hello& hello) -> Status {
    if (hello.facts.incarnation == known) return {};
    return fail(Code::Refused, "it is another incarnation of b than the group knows");
  };
}

TEST_F(VoterLinks, APeerThatIsNotThereHasFailedOnce) {
  a.begin(at_a, {"b", {"127.0.0.1", at_b}});
  EXPECT_TRUE(until([this] { return a.heard("b failed"); }));
}

TEST_F(VoterLinks, AnotherIncarnationThanTheGroupKnowsIsDroppedBothWaysAndToldWhy) {
  ASSERT_TRUE(meet());
  a.links.drop_where_not("b", is("another"));
  EXPECT_FALSE(a.links.up("b"));
  EXPECT_TRUE(a.heard("b down"));
  EXPECT_TRUE(until([this] {
    return b.heard("a refuses: it is another incarnation of b than the group knows");
  }));
  EXPECT_TRUE(b.heard("a down"));
}

TEST_F(VoterLinks, TheCertificateOfAnAgentStandsForNoVoterWhoeverDials) {
  const std::uint16_t at_thief = port();
  Peering thief{loop, certificates, "c", "third", core::MemberRole::Agent};
  a.begin(at_a, {"c", {"127.0.0.1", at_thief}});
  thief.begin(at_thief, {"a", {"127.0.0.1", at_a}});
  EXPECT_TRUE(until([&] {
    return a.heard("c failed") &&
           thief.heard(
               "a refuses: its certificate is not that of a voter of cluster 'test' "
               "(`fettle init tls` makes one for each role)");
  }));
  EXPECT_FALSE(a.heard("c up"));
}

TEST_F(VoterLinks, TheIncarnationThatTheGroupKnowsStays) {
  ASSERT_TRUE(meet());
  a.links.drop_where_not("b", is("second"));
  EXPECT_TRUE(a.links.up("b"));
  EXPECT_FALSE(until([this] { return !a.links.up("b") || !b.links.up("a"); }, milliseconds(200)));
}

/// A handshake in memory, with a client that sends its own certificate `more` times more.
bool takes_chain(const io::SslPtr& server, const io::TlsContext& other, int more,
                 std::string group = "X25519") {
  const io::SslPtr client = other.client_connection("");
  SSL_ctrl(client.get(), SSL_CTRL_SET_GROUPS_LIST, 0, group.data());
  for (int i = 0; i < more; ++i) {
    SSL_ctrl(client.get(), SSL_CTRL_CHAIN_CERT, 1, SSL_get_certificate(client.get()));
  }
  BIO* here = nullptr;
  BIO* there = nullptr;
  constexpr std::size_t kRoom = 256U * 1024;
  BIO_new_bio_pair(&here, kRoom, &there, kRoom);
  SSL_set_bio(server.get(), here, here);
  SSL_set_bio(client.get(), there, there);
  SSL_set_accept_state(server.get());
  for (int turn = 0; turn < 4; ++turn) {
    SSL_do_handshake(client.get());
    const int done = SSL_do_handshake(server.get());
    if (done == 1) return true;
    if (SSL_get_error(server.get(), done) != SSL_ERROR_WANT_READ) break;
  }
  const std::string why = io::tls_error();
  EXPECT_TRUE(why.contains(more > 0 ? "excessive message size" : "no suitable key share")) << why;
  return false;
}

TEST(Handshakes, NeitherListenerTakesALongChainOrACostlyKeyExchange) {
  Certificates certificates;
  const auto own = certificates.of("a");
  const auto other = certificates.of("b");
  const std::unique_ptr<SSL_CTX, io::SslFree> api(SSL_CTX_new(TLS_method()));
  io::TlsContext::lend(api.get(), &own);
  for (const int more : {2, 50}) {
    EXPECT_EQ(takes_chain(own->server_connection(nullptr), *other, more), more == 2);
    EXPECT_EQ(takes_chain(io::SslPtr(SSL_new(api.get())), *other, more), more == 2);
  }
  EXPECT_FALSE(takes_chain(own->server_connection(nullptr), *other, 0, "ffdhe8192"));
  EXPECT_FALSE(takes_chain(io::SslPtr(SSL_new(api.get())), *other, 0, "ffdhe8192"));
}

TEST(Pings, AThousandOrdersAtOnceCostTwo) {
  Pings pings;
  ASSERT_TRUE(pings.ask());
  pings.next(core::Time{1});
  for (int order = 1; order < 1000; ++order) ASSERT_FALSE(pings.ask());
  ASSERT_TRUE(pings.answered_by({.sent_ns = 1}));
  EXPECT_TRUE(pings.owed()) << "the others came after it was sent";
  pings.next(core::Time{2});
  EXPECT_FALSE(pings.owed());
}

}  // namespace
}  // namespace fettle::daemon::links_test
