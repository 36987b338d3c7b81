// Keys, passwords and prompts in an engine's log do not leave its host.
#include "core/act/confidences.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace confidences_test {

TEST(Confidences, AreLeftOutWhereTheirNameSaysWhatTheyAre) {
  EXPECT_EQ(without_confidences("env HF_TOKEN=abc123 set"), "env HF_TOKEN=… set");
  EXPECT_EQ(without_confidences("args: --api-key s3cret --port 8000"),
            "args: --api-key … --port 8000");
  EXPECT_EQ(without_confidences("{'api_key': 's3cret', 'port': 8000}"),
            "{'api_key': '…', 'port': 8000}");
  EXPECT_EQ(without_confidences("Authorization: Bearer abc"), "Authorization: Bearer …");
  EXPECT_EQ(without_confidences("Authorization: Basic YW5uYTpwdw== x"), "Authorization: Basic … x");
  EXPECT_EQ(without_confidences("AWS_SECRET_ACCESS_KEY=abc/def+g x"), "AWS_SECRET_ACCESS_KEY=… x");
  EXPECT_EQ(without_confidences("MINIO_SECRET_KEY=abc --private-key def"),
            "MINIO_SECRET_KEY=… --private-key …");
  EXPECT_EQ(without_confidences("password=ab:cd,ef done"), "password=… done");
  EXPECT_EQ(without_confidences("using hf_abcdef"), "using …");
  EXPECT_EQ(without_confidences("GET https://me:pw@hub.example/x"), "GET https://hub.example/…");
}

TEST(Confidences, MayBeSeveral) {
  EXPECT_EQ(without_confidences("{'api_key': ['first', 'second'], 'port': 8000}"),
            "{'api_key': …], 'port': 8000}");
  EXPECT_EQ(without_confidences("args: --api-key a b --port 8000"),
            "args: --api-key … --port 8000");
  EXPECT_EQ(without_confidences("a token"), "a token");
  EXPECT_EQ(without_confidences("token="), "token=");
}

TEST(Confidences, OfUsersEndTheLine) {
  EXPECT_EQ(without_confidences("GenerateReqInput(text='My diagnosis is', x=1)"),
            "GenerateReqInput(text= …");
  EXPECT_EQ(without_confidences("[{'role': 'user', 'content': 'My diagnosis'}]"),
            "[{'role': 'user', 'content': …");
  EXPECT_EQ(without_confidences("Received request 7: prompt: 'my diagnosis', params: x"),
            "Received request 7: prompt: …");
}

TEST(Confidences, AreNoReasonToHideWhatExplainsAFault) {
  for (const char* line :
       {"torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 2.00 GiB",
        "error: unrecognized arguments: --foo", "[Errno 98] Address already in use",
        "Avg generation throughput: 12.0 tokens/s, Running: 3 reqs",
        "vllm:prompt_tokens_total{model_name=\"m\"} 12.0", ""}) {
    EXPECT_EQ(without_confidences(line), line);
  }
}

}  // namespace confidences_test
}  // namespace fettle::core
