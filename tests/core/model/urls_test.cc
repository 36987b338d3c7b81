// How a URL is shown: nothing of it that may be a secret is left, and the text around it stays.
#include "core/model/urls.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace urls_test {

TEST(Urls, AreShownAsSchemeAndHost) {
  EXPECT_EQ(without_secrets("https://hooks.slack.com/services/T0/B0/xyz"),
            "https://hooks.slack.com/…");
  EXPECT_EQ(without_secrets("http://127.0.0.1:9099/hook?token=xyz#x"), "http://127.0.0.1:9099/…");
  EXPECT_EQ(without_secrets("https://[::1]:8443/xyz"), "https://[::1]:8443/…");
  EXPECT_EQ(without_secrets("https://pager.example?token=xyz"), "https://pager.example/…");
}

TEST(Urls, HideNothingWhereNothingIsToHide) {
  for (const char* text :
       {"http://127.0.0.1:9099", "https://pager.example/", "[http://a, http://b]",
        "version: 1\n# at 12:30: see a/b\n", "", ":", "a:/", "a://"}) {
    EXPECT_EQ(without_secrets(text), text);
  }
}

TEST(Urls, LoseWhoAsksAndTheirPassword) {
  EXPECT_EQ(without_secrets("https://me:xyz@pager.example"), "https://pager.example/…");
  EXPECT_EQ(without_secrets("https://me:xyz@pager.example/hook"), "https://pager.example/…");
  EXPECT_EQ(without_secrets("https://me:x@yz@pager.example/hook"), "https://pager.example/…");
  EXPECT_EQ(without_secrets("https://me:xy/z@pager.example/hook"), "https:///…")
      << "nobody knows where this password ends";
}

TEST(Urls, AreFoundInYamlInJsonAndInComments) {
  EXPECT_EQ(without_secrets("receivers:\n  - {name: a, url: http://h:1/xyz}\n"
                            "  - {url: 'http://h:2/xyz', name: b}\n# was https://h:3/xyz\n"),
            "receivers:\n  - {name: a, url: http://h:1/…}\n"
            "  - {url: 'http://h:2/…', name: b}\n# was https://h:3/…\n");
  EXPECT_EQ(without_secrets(R"({"url":"https:\/\/hooks.example\/xyz","a":1})"),
            R"({"url":"https:\/\/hooks.example/…","a":1})");
}

TEST(Urls, HideTheirSecretWhateverStandsInThem) {
  for (const char* text :
       {"https://h/a,secret", "https://h,secret", "https://h|secret/", "https://h\\secret",
        "https://h/}secret", "redis://:secret@h/0", "https://us*er:secret@h/x",
        "https://a/?to=https://b/secret", "https://h/%20secret", "https://h/é/secret",
        "x:https://h/secret", "https://h/secret https://h/secret"}) {
    EXPECT_EQ(without_secrets(text).find("secret"), std::string::npos) << text;
  }
}

}  // namespace urls_test
}  // namespace fettle::core
