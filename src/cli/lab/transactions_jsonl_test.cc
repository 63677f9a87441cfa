// Tests of the parser for recorded transaction histories.
#include "cli/lab/transactions_jsonl.h"

#include "cli/lab/check_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string event(const std::string& type, const std::string& value, const std::string& more = "") {
  return R"({"process":0,"type":")" + type + R"(","value":)" + value + more + "}\n";
}

std::string refusal(const std::string& text) {
  const auto history = parse_transactions(text);
  return history.has_value() ? "" : history.error().context;
}

TEST(TransactionsJsonl, OutcomesReadsAndLinesAreKept) {
  const auto history =
      parse_transactions(event("invoke", R"([["append",1,"a"],["r","1",null],["r",1]])") + "\r\n" +
                         event("ok", R"([["append",1,"a"],["r","1",7],["r",1,[7,"a"]]])") +
                         R"({"process":"nemesis","type":"info"})" + "\n" + event("invoke", "[]") +
                         event("fail", "null") + event("invoke", "[]") + event("info", "null") +
                         event("invoke", "[]"));
  ASSERT_TRUE(history.has_value()) << history.error().context;
  EXPECT_THAT(history->spelling.keys, ElementsAre("1", "\"1\""));
  EXPECT_THAT(history->spelling.values, ElementsAre("\"a\"", "7"));
  const auto& all = history->transactions;
  ASSERT_EQ(all.size(), 4U);
  EXPECT_EQ(all[0].outcome, check::Outcome::ok);
  EXPECT_EQ(all[0].call_time, 1);
  EXPECT_EQ(all[0].return_time, 3);
  EXPECT_THAT(all[0].operations[1].seen, ElementsAre(1));
  EXPECT_THAT(all[0].operations[2].seen, ElementsAre(1, 0));
  EXPECT_EQ(all[1].outcome, check::Outcome::failed);
  EXPECT_EQ(all[1].line, 5U);
  EXPECT_EQ(all[2].outcome, check::Outcome::unknown);
  EXPECT_EQ(all[3].outcome, check::Outcome::unknown);
}

TEST(TransactionsJsonl, AWrongLineIsNamedWithItsFault) {
  const std::string deep = std::string(10'000, '[') + std::string(10'000, ']');
  for (const auto& [text, expected] : std::vector<std::pair<std::string, std::string>>{
           {"[{}]", "not a JSON object"},
           {R"({"type":"ok"})", "needs a \"process\""},
           {event("done", "[]"), "needs a \"type\""},
           {event("invoke", "1", R"(,"f":"write")"), "\"f\" is not \"txn\""},
           {event("invoke", "[]", R"(,"time":0.5)"), "\"time\" is not a 64-bit integer"},
           {event("invoke", "[]", R"(,"time":9223372036854775808)"), "\"time\" is not a 64-bit"},
           {event("ok", "[]"), "process 0 completes without an invocation"},
           {event("invoke", "null"), "needs a \"value\""},
           {event("invoke", R"([["r",1,null],["cas",1,2]])"), "operation 2: none of"},
           {event("invoke", R"([["w",1]])"), "operation 1: none of"},
           {event("invoke", R"([["r",)" + deep + ",null]]"), "operation 1: a key must be"},
           {event("invoke", R"([["w",1,null]])"), "operation 1: a value must be"},
           {event("invoke", R"([["w",1,{"a":1}]])"), "operation 1: a value must be"},
           {event("invoke", R"([["append",1,1.5]])"), "operation 1: a value must be"},
           {std::string(kTransactionsLineBytesMax + 1, ' '), "longer than 16 MiB"}}) {
    EXPECT_THAT(refusal("\n" + text), StartsWith("line 2: " + expected));
  }
}

TEST(TransactionsJsonl, LinesThatContradictEachOtherAreBothNamed) {
  const std::string first = event("invoke", R"([["w","x",1]])");
  const std::string failed = first + event("fail", "null");
  EXPECT_EQ(refusal(first + first),
            "line 2: process 0 invokes before its transaction of line 1 ended");
  EXPECT_EQ(refusal(first + event("ok", R"([["w","x",2]])")),
            "line 2: the operations differ from the invocation in line 1");
  for (const std::string read : {R"([["r",1]])", R"([["r",1,{"a":1}]])", R"([["r",1,[[1]]]])"}) {
    EXPECT_THAT(refusal(event("invoke", R"([["r",1]])") + event("ok", read)),
                StartsWith("line 2: operation 1: "));
  }
  EXPECT_THAT(refusal(failed + first),
              StartsWith("line 3: 1 was already written to key \"x\" in line 1"));
  EXPECT_EQ(refusal(failed + event("invoke", R"([["append","x",2]])")),
            "line 3: operation 1: key \"x\" is a list here, but a register in line 1");
  EXPECT_EQ(refusal(first + event("fail", "null", R"(,"time":1)")),
            "line 2: \"time\" must be on every line or on none");
  EXPECT_EQ(refusal(event("invoke", "[]", R"(,"time":2e3)") + event("ok", "[]", R"(,"time":1)")),
            "line 2: the time precedes the invocation in line 1");
}

TEST(TransactionsJsonl, TheCommandPrintsTheVerdictAndSetsTheExitCode) {
  const std::string skew = "testdata/fuzz_corpus/transactions_fuzz/lists";
  const auto run = [](const CheckArguments& arguments) {
    ::testing::internal::CaptureStdout();
    const int code = run_check(arguments);
    return std::to_string(code) + " " + ::testing::internal::GetCapturedStdout();
  };
  EXPECT_THAT(run({.level = "snapshot", .file = skew}), StartsWith("0 valid: 3 transactions"));
  EXPECT_THAT(run({.level = "serializable", .file = skew}), StartsWith("1 invalid: G2-item: "));
  const std::string json = run({.level = "strict-serializable", .file = skew, .json = true});
  EXPECT_THAT(json, StartsWith(R"(1 {"anomaly":"G2-item","cycle":[{"from":1,"kind":"rw",)"));
  EXPECT_THAT(json, HasSubstr(R"("lines":[1,2])"));
  EXPECT_THAT(run({.level = "consistent-prefix", .file = skew}), StartsWith("1 invalid: G2-item"));
  EXPECT_EQ(run({.level = "bounded-staleness", .file = skew}), "2 ");
  EXPECT_EQ(run({.level = "snapshot", .max_staleness_ms = 5, .file = skew}), "2 ");
  EXPECT_EQ(run({.level = "snapshot", .file = "testdata"}), "2 ");
  EXPECT_EQ(run({.level = "snapshot", .file = "testdata/missing"}), "2 ");
  EXPECT_EQ(run({.model = "counter", .level = "snapshot", .file = skew}), "2 ");
}

}  // namespace
}  // namespace ostraka::cli
