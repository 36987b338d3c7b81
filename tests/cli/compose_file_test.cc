// The volume that `fettle setup` adds to nginx's service, in the forms that Compose files have.
#include "cli/setup/edit/compose_file.h"

#include <gtest/gtest.h>

#include "base/text.h"

namespace fettle::cli::setup::compose_file_test {

/// The file with the volume `./f:/f:ro` at the service `lb`, or the error.
std::string edited(const std::string& text) {
  const auto splice = add_volume("c.yaml", text, "lb", "./f:/f:ro");
  return splice ? spliced(text, {*splice}) : splice.error().what;
}

/// `marked` is the wanted file, with the new bytes between « and ».
void expect_adds(const std::string& marked) {
  const std::string_view open = "«";
  const std::string_view close = "»";
  const std::size_t begin = marked.find(open) + open.size();
  const std::string head = marked.substr(0, marked.find(open));
  const std::string tail = marked.substr(marked.find(close) + close.size());
  EXPECT_EQ(edited(head + tail), head + marked.substr(begin, marked.find(close) - begin) + tail);
}

TEST(ComposeFile, ABlockListGetsOneMoreLine) {
  expect_adds(
      "services:\n  lb:\n    volumes:  # mine\n      - a:/a # one\n\n      # - b:/b\n      - c:/c\n"
      "«      - ./f:/f:ro\n»\n    # next\n    ports: [80]\n  llm: {volumes: [m:/m]}\n");
  expect_adds("services:\n lb:\n  volumes:\n  - 'a:/a'\n«  - \"./f:/f:ro\"\n»  image: x\n");
  expect_adds("services:\n  lb:\n    volumes:\n      - a:/a«\n      - ./f:/f:ro»");
  expect_adds(
      "services:\n  lb:\n    volumes:\n      - type: bind\n        source: a\n        target: /a\n"
      "«      - ./f:/f:ro\n»volumes:\n  a:\n");
}

TEST(ComposeFile, WindowsLineEndsAndAByteOrderMarkStay) {
  expect_adds(
      "\xEF\xBB\xBFservices:\r\n  lb:\r\n    volumes:\r\n      - a:/a\r\n«      - ./f:/f:ro\r\n»");
}

TEST(ComposeFile, AFlowListGetsOneMoreItem) {
  expect_adds("services:\n  lb:\n    volumes: [«\"./f:/f:ro\", »a:/a,\n      b:/b]\n");
  expect_adds("services: {lb: {image: \"é\", volumes: [«\"./f:/f:ro\"»]}}\n");
}

TEST(ComposeFile, AServiceWithoutVolumesGetsTheKey) {
  expect_adds(
      "services:\n  \"lb\": # it\n«    volumes:\n      - \"./f:/f:ro\"\n»    # c\n    image: x\n");
  expect_adds("services:\n  lb: {«volumes: [\"./f:/f:ro\"], »image: x}\n");
  expect_adds("services:\n  lb:\n    volumes:« [\"./f:/f:ro\"]»\n    image: x\n");
}

TEST(ComposeFile, VolumesThatOthersShareAreRepeated) {
  expect_adds(
      "x-all: &all\n  volumes: [{source: a, target: /a, read_only: true}]\n"
      "services:\n  llm: {<<: *all}\n  lb:\n«    volumes:\n"
      "      - {read_only: true, source: a, target: /a}\n      - \"./f:/f:ro\"\n»    <<: *all\n");
  EXPECT_EQ(edited("x-v: &v [/a]\nservices:\n  lb:\n    volumes: *v # all\n"),
            "x-v: &v [/a]\nservices:\n  lb:\n    volumes: [/a, \"./f:/f:ro\"] # all\n");
}

TEST(ComposeFile, AnEditThatWouldChangeAnotherServiceIsRefused) {
  expect_adds("services:\n  lb:\n    volumes: &v\n      - /a\n«      - ./f:/f:ro\n»");
  for (const char* text : {"services:\n  lb:\n    volumes: &v [/a]\n  llm: {volumes: *v}\n",
                           "services:\n  lb: &lb\n    image: x\n  llm: *lb\n"}) {
    EXPECT_TRUE(edited(text).starts_with("c.yaml:2: setup cannot add a volume")) << edited(text);
  }
}

TEST(ComposeFile, AVolumeIsLabelledForSelinuxLikeTheOthers) {
  expect_adds("services:\n  lb:\n    volumes:\n      - a:/a:ro,Z\n«      - ./f:/f:ro,z\n»");
}

TEST(ComposeFile, AFileThatCannotBeUsedIsNamed) {
  EXPECT_EQ(add_volume("c.yaml", "services: {a: {}}", "lb", "v").error().code, Code::NotFound);
  EXPECT_TRUE(edited("services:\n  lb:\n    volumes: !override [a]\n").starts_with("c.yaml:3:"));
}

TEST(Splice, TheDiffHasOnlyTheLinesThatChange) {
  const std::string text = "a;\nb {\n\tc;\n}\nd { e; }\n";
  const std::vector<Splice> splices{into_block(text, text.find('b') + 1, {"x;"}),
                                    into_block(text, text.find('d') + 1, {"# no", "y;"}),
                                    without_directive(text, 0, 2)};
  EXPECT_EQ(spliced(text, splices), "b {\n\tx;\n\tc;\n}\nd { y; e; }\n");
  EXPECT_EQ(joined(diff_of(text, splices), "|"),
            "line 1|- a;|line 3|+ \tx;|line 5|- d { e; }|+ d { y; e; }");
}

}  // namespace fettle::cli::setup::compose_file_test
