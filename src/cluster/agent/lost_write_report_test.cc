// Tests the lines of the file of lost writes.
#include "cluster/agent/lost_write_report.h"

#include "codec/command/operation.h"
#include "codec/log/entry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::cluster {
namespace {

using ::testing::HasSubstr;

std::string entry_that_sets(std::uint64_t session, base::ByteView key) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::set, .keyspace = model::kPartitionedFirst, .key = key});
  codec::EntryHeader header;
  header.type = codec::EntryType::commands;
  header.session = model::SessionId(session);
  std::string entry;
  codec::EntryBuilder builder(entry);
  builder.begin(header);
  builder.add_command(command.take());
  builder.finish();
  return entry;
}

TEST(LostWriteReport, ListsTheWritesOfEverySectionOfAnEntry) {
  std::string payload = entry_that_sets(1, "first");
  codec::append_section(payload, entry_that_sets(2, "second"));
  port::LogEntry entry;
  entry.meta.kind = protocol::EntryKind::data;
  entry.payload = base::Buffer::take(std::move(payload));
  std::string lines;
  EXPECT_EQ(append_lost_writes(entry, lines), 2U);
  EXPECT_THAT(lines, HasSubstr(R"("key":"first")"));
  EXPECT_THAT(lines, HasSubstr(R"("key":"second")"));
}

}  // namespace
}  // namespace ostraka::cluster
