#include "cli/changes/change_lines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

std::string line_of_change(ChangeFormat format, const std::vector<std::string>& fields) {
  client::Reply entry;
  entry.items.resize(2);
  entry.items[0].text = "17-1";
  for (const std::string& field : fields) {
    entry.items[1].items.emplace_back().text = field;
  }
  return change_line(entry, {.format = format, .keyspace = "orders"}).value_or("malformed");
}

TEST(ChangeLines, NumbersAndFlagsAreTypedAndOtherBytesThanUtf8AreBase64) {
  EXPECT_EQ(line_of_change(ChangeFormat::jsonl, {"op", "put", "key", "\xc3\xa9", "old", "7", "new",
                                                 "\xff", "expires_at_ms", "99", "last", "1"}),
            "{\"id\":\"17-1\",\"op\":\"put\",\"key\":\"\xc3\xa9\",\"old\":\"7\",\"new\":\"/w==\","
            "\"new_encoding\":\"base64\",\"expires_at_ms\":99,\"last\":true}\n");
  for (const char* bytes : {"\x80", "\xc3", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80"}) {
    EXPECT_THAT(line_of_change(ChangeFormat::jsonl, {"op", "put", "key", bytes}),
                HasSubstr("key_encoding"));
  }
}

TEST(ChangeLines, DebeziumsEnvelopeHasTheRowBeforeAndAfter) {
  EXPECT_EQ(line_of_change(ChangeFormat::debezium, {"op", "put", "key", "k", "old", "\xff", "new",
                                                    "2", "old_expires_at_ms", "5", "last", "1"}),
            R"({"before":{"key":"k","value":"/w==","value_encoding":"base64","expires_at_ms":5},)"
            R"("after":{"key":"k","value":"2"},"source":{"connector":"ostraka","db":"orders",)"
            R"("ts_ms":17,"id":"17-1","change":"put","last":true},"op":"u","ts_ms":17})"
            "\n");
  EXPECT_THAT(line_of_change(ChangeFormat::debezium, {"op", "put", "key", "k", "new", "1"}),
              AllOf(HasSubstr(R"("before":null)"), HasSubstr(R"("op":"c")")));
  EXPECT_THAT(line_of_change(ChangeFormat::debezium, {"op", "remove", "key", "k", "expired", "1"}),
              AllOf(HasSubstr(R"("after":null)"), HasSubstr(R"("expired":true},"op":"d")")));
  EXPECT_THAT(line_of_change(ChangeFormat::debezium, {"op", "flush", "to_slot", "9"}),
              HasSubstr(R"("to_slot":9},"op":"t")"));
}

TEST(ChangeLines, AnInitialChunkHasNeitherAnIdNorTheMarkOfAConsistentCopy) {
  client::Reply entry;
  entry.items.resize(7);
  entry.items[0] = {.kind = client::Reply::Kind::text, .text = "\t", .integer = 0, .items = {}};
  entry.items[1].text = "list";
  entry.items[3].integer = 1;
  entry.items[5].kind = client::Reply::Kind::array;
  const std::string row =
      R"("key":"\u0009","type":"list","expires_at_ms":null,"chunk":1,"last_chunk":true,)"
      R"("value":[]})";
  ChangeStyle style{.format = ChangeFormat::jsonl, .keyspace = "orders", .is_keyed = true};
  EXPECT_EQ(initial_line(entry, 17, style).value_or(""),
            "{\"key\":\"\\t\"}\t{\"op\":\"read\"," + row + "\n");
  EXPECT_EQ(initial_end_line("17-9", style),
            "{}\t{\"id\":\"17-9\",\"op\":\"initial_end\",\"last\":true}\n");
  style.format = ChangeFormat::debezium;
  EXPECT_THAT(initial_line(entry, 17, style).value_or(""),
              AllOf(HasSubstr(R"("after":{)" + row), HasSubstr(R"("op":"r")")));
}

TEST(ChangeLines, AnEntryOfAnotherStreamIsRejected) {
  EXPECT_EQ(line_of_change(ChangeFormat::jsonl, {"name", "value"}), "malformed");
  EXPECT_EQ(line_of_change(ChangeFormat::jsonl, {"op"}), "malformed");
}

}  // namespace
}  // namespace ostraka::cli
