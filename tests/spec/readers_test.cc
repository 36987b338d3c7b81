// The readers of addresses, lists, sizes and secrets, alone and in the files.
#include <gtest/gtest.h>

#include <initializer_list>
#include <utility>

#include "base/text.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec::readers_test {
namespace {

using Pairs = std::initializer_list<std::pair<std::string, std::string>>;
using Texts = std::vector<std::string>;

std::string urls_of(const std::string& argument) {
  const auto servers = read_server_urls({argument});
  if (!servers) return servers.error().what;
  Texts urls;
  for (const ServerUrl& server : *servers) urls.push_back(server.url());
  return joined(urls, " ");
}

/// With one service, whose other keys are `keys`.
Parsed service_with(const std::string& keys, const std::string& more = "") {
  return parse_text("version: 1\nservices:\n  - name: chat\n    " + keys + "\n" + more);
}
const std::string kNode = "nodes: [{name: a, address: 'gpu1:1'}]\n    ";

MemberFile member_of(const std::string& text) {
  const ParsedMember parsed = parse_member({"m.yaml", text}, "gpu1");
  EXPECT_EQ(told(parsed.diagnostics), "") << text;
  return parsed.member.value_or(MemberFile{});
}
const std::string kTls = "tls: {ca: /a, cert: /b, key: /c}\n";

TEST(ServerUrls, OrdinaryFormsAreRead) {
  for (const auto& [form, plain] :
       Pairs{{"http://gpu1:1/v1/chat/completions", "http://gpu1:1"},
             {"gpu1:1/api/", "http://gpu1:1"},
             {"HTTPS://gpu1/v1/models", "https://gpu1:443"},
             {"8000", "http://127.0.0.1:8000"},
             {":8000", "http://127.0.0.1:8000"},
             {"http://0.0.0.0:8000", "http://127.0.0.1:8000"},
             {"[::]:8000", "http://[::1]:8000"},
             {"gpu1", "http://gpu1:0"},
             {"0.0.0.0", "http://127.0.0.1:0"},
             {"::1", "http://[::1]:0"},
             {"gpu1:1,gpu2:1,", "http://gpu1:1 http://gpu2:1"},
             {"http://gpu1:1/v1;http://gpu2:1/v1", "http://gpu1:1 http://gpu2:1"},
             {" gpu1:1, gpu2:1\r\ngpu3:1\r\n", "http://gpu1:1 http://gpu2:1 http://gpu3:1"}}) {
    EXPECT_EQ(urls_of(form), plain) << form;
  }
}

TEST(ServerUrls, ABadOneIsNamedWithItsCause) {
  for (const auto& [form, error] : Pairs{
           {"", "'' is not a server's URL. Expected http://HOST:PORT"},
           {"gpu1:1,ftp://gpu2:21", "'ftp://gpu2:21' is not a server's URL: its scheme"},
           {"http://gpu1:99999", "is not a server's URL. Expected"},
           {"fe80::1:8000", "is not a server's URL. Expected"},
           {"http://gpu1:1/engines/v1", "cannot reach a server under a prefix"},
           {"http://gpu1:1/api/v1", "cannot reach a server under a prefix"},
           {"http://me:sec,ret@gpu1:1", "'...@gpu1:1' is not a server's URL: it contains a login"},
           {"gpu1:1 http://gpu1:1/v1", "gpu1:1 is named twice. Name each server once."}}) {
    EXPECT_TRUE(urls_of(form).contains(error)) << form << ": " << urls_of(form);
  }
  std::string many;
  for (std::size_t port = 1; port <= kServerUrlsMax + 1; ++port) many += std::to_string(port) + ",";
  EXPECT_EQ(urls_of(many), "At most 256 URLs can be named.");
}

TEST(Listeners, OrdinaryFormsAreRead) {
  for (const auto& [form, plain] : Pairs{{":81", "0.0.0.0:81"},
                                         {"*:81", "0.0.0.0:81"},
                                         {"81", "127.0.0.1:81"},
                                         {"0.0.0.0", "0.0.0.0:8080"},
                                         {"::", "[::]:8080"},
                                         {"http://localhost:81/v1", "127.0.0.1:81"}}) {
    EXPECT_EQ(to_string(read_listen_option("--listen", form).value()), plain) << form;
  }
  for (const char* wrong : {"", ":", "*", ":0", "gpu1", "gpu1:81", "10.0.0.0/8"}) {
    EXPECT_FALSE(read_listen_option("--listen", wrong)) << wrong;
  }
}

TEST(Addresses, AHostAloneHasItsEnginesPort) {
  const auto address = [](const std::string& engine, const std::string& form) {
    const Parsed parsed = service_with(engine + "nodes: [{name: a, address: '" + form + "'}]");
    return parsed.spec ? to_string(parsed.spec->services.at(0).nodes.at(0).address)
                       : told(parsed.diagnostics);
  };
  EXPECT_EQ(address("engine: Ollama\n    ", "gpu1"), "gpu1:11434");
  EXPECT_EQ(address("engine: ollama\n    ", "http://gpu1"), "gpu1:80");
  EXPECT_EQ(address("", "8001"), "127.0.0.1:8001");
  EXPECT_TRUE(address("", "gpu1").contains("is not a valid address: its port is missing"));
}

TEST(Addresses, OfAMember) {
  const MemberFile member = member_of(kTls + "listen: {cluster: ':7801', api: 0.0.0.0}\n" +
                                      "cluster: {members: [{name: gpu1, address: gpu1}]}\n" +
                                      "allow: {gateway: ['*:80', ':81', 82]}");
  EXPECT_EQ(to_string(member.listen_cluster.value()), "0.0.0.0:7801");
  EXPECT_EQ(to_string(member.listen_api), "0.0.0.0:7700");
  EXPECT_EQ(to_string(member.members.at(0).address), "gpu1:7701");
  EXPECT_EQ(member.allow.at("gateway"), (Texts{"*:80", "0.0.0.0:81", "127.0.0.1:82"}));
}

TEST(Addresses, ALoneVoterWithTlsListensAtItsOwn) {
  const std::string cluster = "cluster: {members: [{name: gpu1, address: '10.0.0.1:7701'}]}\n";
  EXPECT_EQ(to_string(member_of(cluster + kTls).listen_cluster.value()), "10.0.0.1:7701");
  EXPECT_FALSE(member_of(cluster).listen_cluster);
}

TEST(Addresses, WhatCouldNotStartIsRefused) {
  for (const auto& [text, error] :
       Pairs{{"listen: {api: 'gpu1:7700'}", "2:15: listen.api: 'gpu1:7700' has a name for its"},
             {"name: " + std::string(5000, 'x'), "2:7: name: it is too long"},
             {"listen: {cluster: ':7700'}", "the API and the other members both have port 7700"},
             {"listen: {cluster: 'gpu1:7701'}", "listen.cluster: 'gpu1:7701' has a name for its"},
             {"cluster: {members: [{name: gpu1, address: 'gpu1:7701'}]}",
              "listen.cluster: it is needed"}}) {
    const std::string errors = told(parse_member({"m.yaml", kTls + text}, "gpu1").diagnostics);
    EXPECT_TRUE(errors.contains(error)) << errors;
  }
}

TEST(Lists, CommasSeparateWhatHasNone) {
  const Parsed parsed = service_with(R"(nodes:
      - name: a
        address: gpu1:1
        host: gpu1
        gpus: 0,1
    traffic:
      kind: gateway
      listen: 80
      hosts: gpu1, gpu2
      paths: ["/props,/metrics", "/a,b, /c"])",
                                     R"(receivers:
  - {name: r, kind: email, server: 'mail:25', from: f@x.org, to: 'a@x.org; b@x.org'}
maintenance:
  - {name: w, nodes: 'a,', weekdays: 'Sat, Sun', times: '02:00-04:00'})");
  ASSERT_TRUE(parsed.spec) << told(parsed.diagnostics);
  const core::ServiceSpec& service = parsed.spec->services.at(0);
  EXPECT_EQ(service.nodes.at(0).gpus, (Texts{"0", "1"}));
  EXPECT_EQ(service.traffic.hosts, (Texts{"gpu1", "gpu2"}));
  EXPECT_EQ(core::list_option(service.traffic.options, "paths"),
            (Texts{"/props", "/metrics", "/a,b", "/c"}));
  EXPECT_TRUE(told(parsed.warnings).contains("'/a,b' is one path"));
  EXPECT_EQ(core::list_option(parsed.spec->receivers.at(0).options, "to"),
            (Texts{"a@x.org", "b@x.org"}));
  EXPECT_EQ(parsed.spec->maintenance.at(0).weekdays, (Texts{"saturday", "sunday"}));
  EXPECT_EQ(member_of("allow:\n  units: a.service, b.service").allow.at("units"),
            (Texts{"a.service", "b.service"}));
  EXPECT_EQ(member_of("spec: /a.yaml, /b.yaml").spec_files.size(), 2U);
}

TEST(Lists, OtherTextsKeepTheirCommas) {
  const Parsed parsed = service_with(
      kNode + "traffic: {kind: file, file: /a, template: {before: 'x, y', each: '${node.name},'}}");
  ASSERT_TRUE(parsed.spec) << told(parsed.diagnostics);
  EXPECT_EQ(core::list_option(parsed.spec->services.at(0).traffic.options, "template.before"),
            Texts{"x, y"});
  EXPECT_EQ(member_of("allow: {exec: '/opt/a,b/run'}").allow.at("exec"), Texts{"/opt/a,b/run"});
}

TEST(Lists, AWrongItemHasItsOwnPlace) {
  const std::string window = "maintenance:\n  - name: w\n    times: 02:00-04:00\n    nodes: a, b\n";
  EXPECT_TRUE(told(service_with(kNode, window).diagnostics)
                  .starts_with("a.yaml:9:15: maintenance[0].nodes: there is no node named 'b'"));
}

TEST(Sizes, HaveUnits) {
  for (const auto& [text, bytes] :
       std::initializer_list<std::pair<const char*, std::int64_t>>{{"17", 17},
                                                                   {"17 B", 17},
                                                                   {"8 MiB", 8 << 20},
                                                                   {"8mi", 8 << 20},
                                                                   {"8MB", 8'000'000},
                                                                   {"512m", 512'000'000},
                                                                   {"1.5GiB", 3 << 29}}) {
    EXPECT_EQ(read_size(text), bytes) << text;
  }
  for (const char* wrong : {"", "MiB", "-1", "1.000", "1,5G", "8 Mbit", "1e3", "1i", "1bb", "nan",
                            "inf", "99999999999T"}) {
    EXPECT_FALSE(read_size(wrong)) << wrong;
  }
  const auto body_max = [](const std::string& key) {
    const Parsed parsed = service_with(kNode + "traffic: {kind: gateway, listen: 80" + key + "}");
    if (!parsed.spec) return told(parsed.diagnostics);
    return std::to_string(
        core::integer_option(parsed.spec->services.at(0).traffic.options, "body_max", 0));
  };
  EXPECT_EQ(body_max(""), "8388608");
  EXPECT_EQ(body_max(", body_max: 16 MiB"), "16777216");
  EXPECT_TRUE(body_max(", body_max: 1GiB").contains("is out of range"));
  EXPECT_TRUE(body_max(", body_max: much").contains("is not a size such as 8MiB"));
}

TEST(Secrets, LoseWhatEditorsAdd) {
  const std::string utf16("\xff\xfek\0y\0\r\0\n\0", 10);
  for (const std::string& form : Texts{"ky", "ky\n\n", "\xef\xbb\xbfky\r\n", utf16}) {
    EXPECT_EQ(read_secret(form), "ky");
    EXPECT_EQ(read_key(form), "ky");
  }
  for (const char* form : {" ky\t\n", "\nky", "\"ky\"", "Bearer ky", "VLLM_API_KEY='ky'\n"}) {
    EXPECT_EQ(read_key(form), "ky") << form;
  }
  for (const std::string& exact : Texts{" pass word ", "'a'", std::string("a\0b\0", 4)}) {
    EXPECT_EQ(read_secret(exact), exact);
  }
  EXPECT_EQ(read_key("QUJD=="), "QUJD==");
}

TEST(Keys, AMisplacedOneIsToldWhereItBelongs) {
  for (const auto& [key, error] :
       Pairs{{"start_period: 5m", "'start_period' here; it belongs in services[].probes[]\n"},
             {"longest_prefill: 5m", "it belongs in services[].probes[] of kind "},
             {"outlier: {errors: 5%}", "it belongs in services[].probes[] of kind "},
             {"listen: 80", "it belongs in services[].traffic of kind gateway\n"},
             {"route: oncall", "it belongs at the top of a spec file"},
             {"model: {previous: a}", "services[0].model: 'id' is missing"},
             {"engine:", "services[0].engine: it has no value"}}) {
    const std::string errors = told(service_with(kNode + key).diagnostics);
    EXPECT_TRUE(errors.contains(error)) << errors;
  }
  EXPECT_TRUE(told(parse_text("version: 1\nallow: {}").diagnostics).contains("fettled.yaml"));
  const std::string offered = told(service_with(kNode + "colour: red").diagnostics);
  EXPECT_TRUE(offered.contains("min_healthy") && !offered.contains("capacity")) << offered;
}

}  // namespace
}  // namespace fettle::spec::readers_test
