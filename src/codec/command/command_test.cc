// Tests the encoding of commands and results.
#include "base/prng.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/log/entry.h"

#include <gtest/gtest.h>

#include <array>
#include <limits>
#include <string>
#include <vector>

namespace ostraka::codec {
namespace {

using base::ByteView;
using base::ErrorCode;

void expect_same(const Operation& a, const Operation& b) {
  EXPECT_EQ(a.code, b.code);
  EXPECT_EQ(a.keyspace, b.keyspace);
  EXPECT_EQ(a.keyspace2, b.keyspace2);
  EXPECT_EQ(a.flags, b.flags);
  EXPECT_EQ(a.number, b.number);
  EXPECT_EQ(a.number2, b.number2);
  EXPECT_EQ(a.expiry_ms, b.expiry_ms);
  EXPECT_EQ(a.key, b.key);
  EXPECT_EQ(a.key2, b.key2);
  EXPECT_EQ(a.value, b.value);
}

std::vector<OpCode> all_codes() {
  std::vector<OpCode> codes;
  for (unsigned code = 0; code < 256; ++code) {
    if (is_known(static_cast<std::uint8_t>(code))) {
      // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): is_known() has checked it
      codes.push_back(static_cast<OpCode>(code));
    }
  }
  return codes;
}

std::int64_t interesting(base::Prng& prng) {
  constexpr std::array<std::int64_t, 6> kNumbers = {0,
                                                    1,
                                                    -1,
                                                    64,
                                                    std::numeric_limits<std::int64_t>::min(),
                                                    std::numeric_limits<std::int64_t>::max()};
  return kNumbers[prng.below(kNumbers.size())];
}

TEST(Command, ReadsAreBelowOneHundred) {
  EXPECT_GE(all_codes().size(), 100U);  // the other tests draw from these codes
  EXPECT_TRUE(is_read(OpCode::log_time));
  EXPECT_FALSE(is_read(OpCode::set));
  EXPECT_FALSE(is_known(0));
  EXPECT_FALSE(is_known(99));
  EXPECT_FALSE(is_known(255));
}

TEST(Command, EveryOperationComesBackWithAllItsFields) {
  const std::vector<OpCode> codes = all_codes();
  base::Prng prng(11);
  const std::array<std::string, 3> texts = {"", std::string("a\0b", 3), std::string(300, 'x')};
  for (int round = 0; round < 500; ++round) {
    std::vector<Operation> given;
    CommandBuilder builder;
    const std::uint64_t count = round == 0 ? 200 : prng.below(5);
    for (std::uint64_t i = 0; i < count; ++i) {
      Operation op;
      op.code = codes[prng.below(codes.size())];
      op.keyspace = model::KeyspaceId(static_cast<std::uint32_t>(prng.below(300)));
      op.keyspace2 = model::KeyspaceId(static_cast<std::uint32_t>(prng.below(2) * 0xffffffffU));
      op.flags = static_cast<std::uint32_t>(prng.below(16));
      op.number = interesting(prng);
      op.number2 = interesting(prng);
      op.expiry_ms = interesting(prng);
      op.key = texts[prng.below(3)];
      op.key2 = texts[prng.below(3)];
      op.value = texts[prng.below(3)];
      given.push_back(op);
      builder.add(op);
    }
    EXPECT_EQ(builder.operation_count(), count);
    const std::string encoded = builder.take();
    EXPECT_EQ(builder.operation_count(), 0U);
    EXPECT_EQ(builder.bytes(), 0U);
    CommandReader reader(encoded);
    EXPECT_EQ(reader.operation_count(), count);
    Operation op;
    for (const Operation& expected : given) {
      ASSERT_TRUE(reader.next(op).value());
      expect_same(op, expected);
    }
    EXPECT_FALSE(reader.next(op).value());
  }
}

TEST(Command, IsReadOnlyWhileNoOperationWrites) {
  CommandBuilder builder;
  builder.add({.code = OpCode::get});
  EXPECT_TRUE(builder.is_read_only());
  builder.add({.code = OpCode::set});
  EXPECT_FALSE(builder.is_read_only());
  static_cast<void>(builder.take());
  EXPECT_TRUE(builder.is_read_only());
}

TEST(Command, TheBytesAreAsDocumented) {
  CommandBuilder builder;
  builder.add({.code = OpCode::set, .keyspace = model::KeyspaceId(1), .key = "k", .value = "v"});
  EXPECT_EQ(builder.take(), ByteView("\x01\x01\x64\xa0\x01\x01k\x01v", 9));
}

TEST(Command, AScriptIsKnownByItsFirstBytes) {
  CommandBuilder builder;
  builder.add({.code = OpCode::run_script, .key = "k", .value = "text"});
  const std::string script = builder.take();
  EXPECT_TRUE(is_only(script, OpCode::run_script));
  EXPECT_FALSE(is_only(script, OpCode::script_done));
  EXPECT_FALSE(only_removes(script));
  builder.add({.code = OpCode::run_script, .value = "text"});
  builder.add({.code = OpCode::touch});
  EXPECT_FALSE(is_only(builder.take(), OpCode::run_script));
  EXPECT_FALSE(is_only("", OpCode::run_script));
  EXPECT_FALSE(is_only("\x01\x01", OpCode::run_script));
}

ErrorCode error_of(ByteView encoded) {
  CommandReader reader(encoded);
  Operation op;
  for (;;) {
    const auto more = reader.next(op);
    if (!more.has_value()) {
      return more.error().code;
    }
    if (!*more) {
      ADD_FAILURE() << "accepted";
      return ErrorCode::already_exists;
    }
  }
}

TEST(Command, DamagedInputIsRefused) {
  EXPECT_EQ(error_of(""), ErrorCode::malformed);
  EXPECT_EQ(error_of("\x02"), ErrorCode::format_unknown);
  EXPECT_EQ(error_of("\x01"), ErrorCode::malformed);
  EXPECT_EQ(error_of("\x01\x02\x01\x80\x01"), ErrorCode::malformed);
  EXPECT_EQ(error_of(ByteView("\x01\x01\x63\x00\x01", 5)), ErrorCode::format_unknown);
  // A trailing byte; a key that is announced but empty; a count too large for the input.
  EXPECT_EQ(error_of(ByteView("\x01\x00z", 3)), ErrorCode::malformed);
  EXPECT_EQ(error_of(ByteView("\x01\x01\x01\x20\x01\x00", 6)), ErrorCode::malformed);
  EXPECT_EQ(error_of("\x01\xff\xff\xff\xff\x0f"), ErrorCode::malformed);
}

TEST(Command, AnyFieldThatIsAnnouncedButZeroIsRefused) {
  for (unsigned field = 1; field < 256; field *= 2) {
    const std::string command{1, 1, 1, static_cast<char>(field), 1, 0};
    EXPECT_EQ(error_of(command), ErrorCode::malformed) << field;
  }
}

TEST(Command, EveryPrefixIsRefused) {
  CommandBuilder builder;
  builder.add({.code = OpCode::copy, .key = "a", .key2 = "b"});
  builder.add({.code = OpCode::increment, .number = -5, .key = "a"});
  const std::string whole = builder.take();
  for (std::size_t n = 0; n < whole.size(); ++n) {
    EXPECT_EQ(error_of(ByteView(whole).substr(0, n)), ErrorCode::malformed) << n;
  }
}

EntryHeader sample_header() {
  EntryHeader header;
  header.session = model::SessionId(77);
  header.first_serial = model::Serial(1000);
  header.acknowledged = model::Serial(900);
  header.log_time = base::WallTime::from_milliseconds(1'700'000'000'000);
  return header;
}

TEST(Entry, HeaderAndCommandsComeBack) {
  std::string out = "before";
  EntryBuilder builder(out);
  builder.begin(sample_header());
  builder.add_command("one");
  builder.add_command("");
  EXPECT_EQ(builder.command_count(), 2U);
  builder.finish();
  EntryReader reader(ByteView(out).substr(6));
  const auto header = reader.header();
  ASSERT_TRUE(header.has_value());
  EXPECT_EQ(header->type, EntryType::commands);
  EXPECT_EQ(header->session, model::SessionId(77));
  EXPECT_EQ(header->first_serial, model::Serial(1000));
  EXPECT_EQ(header->acknowledged, model::Serial(900));
  EXPECT_EQ(header->log_time.as_milliseconds(), 1'700'000'000'000);
  EXPECT_EQ(header->command_count, 2U);
  ByteView command;
  ASSERT_TRUE(reader.next(command).value());
  EXPECT_EQ(command, "one");
  ASSERT_TRUE(reader.next(command).value());
  EXPECT_EQ(command, "");
  EXPECT_FALSE(reader.next(command).value());
}

std::string entry_of(std::uint64_t session, std::initializer_list<ByteView> commands) {
  EntryHeader header = sample_header();
  header.session = model::SessionId(session);
  header.first_serial = model::Serial(10 * session);
  std::string out;
  EntryBuilder builder(out);
  builder.begin(header);
  for (const ByteView command : commands) {
    builder.add_command(command);
  }
  builder.finish();
  return out;
}

TEST(Entry, SectionsComeBackSeparatelyOrAsOneSequence) {
  std::string out = entry_of(1, {"a", "b"});
  append_section(out, entry_of(2, {}));
  append_section(out, entry_of(3, {"c"}));
  const auto all_commands = [](ByteView entry) -> base::Result<std::string> {
    EntryReader reader(entry);
    OSTRAKA_TRY(reader.header());
    for (std::string all;;) {
      ByteView command;
      OSTRAKA_ASSIGN(const bool has_more, reader.next(command));
      if (!has_more) {
        return all;
      }
      all += command;
    }
  };
  EXPECT_EQ(all_commands(out).value(), "abc");
  EXPECT_EQ(all_commands(out + "x").error().code, ErrorCode::malformed);
  EXPECT_EQ(all_commands(out.substr(0, out.size() - 1)).error().code, ErrorCode::malformed);

  EntryReader reader(out);
  EntryHeader header = reader.header().value();
  ByteView command;
  ASSERT_TRUE(reader.next_section(header).value()) << "skips the unread commands";
  EXPECT_FALSE(reader.next_in_section(command).value());
  ASSERT_TRUE(reader.next_section(header).value());
  EXPECT_EQ(header.session, model::SessionId(3));
  EXPECT_EQ(header.first_serial, model::Serial(30));
  EXPECT_EQ(header.command_count, 1U);
  EXPECT_EQ(header.log_time, sample_header().log_time);
  ASSERT_TRUE(reader.next_in_section(command).value());
  EXPECT_EQ(command, "c");
  EXPECT_FALSE(reader.next_section(header).value());

  out[1] = static_cast<char>(EntryType::advance_time);
  EXPECT_EQ(EntryReader(out).header().error().code, ErrorCode::format_unknown);
}

TEST(Entry, TypesWithABodyHaveExactlyOne) {
  for (const EntryType type :
       {EntryType::raise_cluster_version, EntryType::define_shard, EntryType::split_shard}) {
    for (const std::uint32_t bodies : {0U, 1U, 2U}) {
      EntryHeader header = sample_header();
      header.type = type;
      std::string out;
      EntryBuilder builder(out);
      builder.begin(header);
      for (std::uint32_t i = 0; i < bodies; ++i) {
        builder.add_command("body");
      }
      builder.finish();
      EXPECT_EQ(EntryReader(out).header().has_value(), bodies == 1);
    }
  }
}

TEST(Entry, ASplitComesBackOrIsRefused) {
  std::string out;
  encode_split({.child = model::ShardId(300), .at = "m"}, out);
  const auto split = decode_split(out);
  ASSERT_TRUE(split.has_value());
  EXPECT_EQ(split->child, model::ShardId(300));
  EXPECT_EQ(split->at, "m");
  for (std::size_t size = 0; size < out.size(); ++size) {
    EXPECT_EQ(decode_split(ByteView(out).substr(0, size)).error().code, ErrorCode::malformed);
  }
  EXPECT_EQ(decode_split(out + "x").error().code, ErrorCode::malformed);
  out[0] = '\3';
  EXPECT_EQ(decode_split(out).error().code, ErrorCode::format_unknown);
  out.clear();
  encode_split({.child = model::ShardId(300), .at = "m", .epoch = model::Epoch(7)}, out);
  EXPECT_EQ(decode_split(out).value().epoch, model::Epoch(7));
}

TEST(Entry, AStepOfAMergeComesBackOrIsRefused) {
  ShardMerge merge{.step = MergeStep::absorb,
                   .other = model::ShardId(300),
                   .epoch = model::Epoch(4),
                   .frozen_at = model::LogIndex(77),
                   .configuration = model::LogIndex(5),
                   .bounds = {.keyspace = model::kPartitionedFirst,
                              .partition = model::Partition::range,
                              .lower = "g",
                              .upper = "n",
                              .epoch = model::Epoch(3)},
                   .log_time = base::WallTime::from_milliseconds(1'000'000),
                   .version = 90};
  std::string out;
  encode_merge(merge, out);
  EXPECT_EQ(decode_merge(out).value(), merge);
  for (std::size_t size = 0; size < out.size(); ++size) {
    EXPECT_EQ(decode_merge(ByteView(out).substr(0, size)).error().code, ErrorCode::malformed);
  }
  EXPECT_EQ(decode_merge(out + "x").error().code, ErrorCode::malformed);
  for (const std::size_t at : {std::size_t{0}, std::size_t{1}}) {
    std::string changed = out;
    changed[at] = '\5';
    EXPECT_EQ(decode_merge(changed).error().code, ErrorCode::format_unknown);
  }
  merge = {.step = MergeStep::thaw, .other = model::ShardId(2), .frozen_at = model::LogIndex(7)};
  out.clear();
  encode_merge(merge, out);
  EXPECT_EQ(decode_merge(out).value(), merge);
}

TEST(Entry, UnknownFormatsStopAndDamageIsNamed) {
  std::string out;
  EntryBuilder builder(out);
  builder.begin(sample_header());
  builder.finish();
  for (const std::size_t at : {std::size_t{0}, std::size_t{1}, std::size_t{2}}) {
    std::string changed = out;
    changed[at] = 99;
    EXPECT_EQ(EntryReader(changed).header().error().code, ErrorCode::format_unknown);
  }
  for (std::size_t n = 0; n < out.size(); ++n) {
    EXPECT_EQ(EntryReader(ByteView(out).substr(0, n)).header().error().code, ErrorCode::malformed);
  }
  std::string no_commands_allowed;
  EntryBuilder other(no_commands_allowed);
  EntryHeader header = sample_header();
  header.type = EntryType::advance_time;
  other.begin(header);
  other.add_command("x");
  other.finish();
  EXPECT_EQ(EntryReader(no_commands_allowed).header().error().code, ErrorCode::malformed);
  out.push_back('x');
  EntryReader trailing(out);
  ASSERT_TRUE(trailing.header().has_value());
  ByteView command;
  EXPECT_EQ(trailing.next(command).error().code, ErrorCode::malformed);
}

TEST(Commands, TheFirstKeyspaceIsFoundWhateverFollowsIt) {
  for (const std::uint32_t keyspace : {1U, 0x1'0000U, 0xffff'0002U}) {
    for (const int operations : {1, 200}) {
      CommandBuilder builder;
      for (int i = 0; i < operations; ++i) {
        builder.add({.code = OpCode::get, .keyspace = model::KeyspaceId(keyspace), .key = "k"});
      }
      EXPECT_EQ(first_keyspace(builder.take()), model::KeyspaceId(keyspace));
    }
  }
  EXPECT_TRUE(first_keyspace("").is_none());
  EXPECT_TRUE(first_keyspace(ByteView("\x01\x01\x01\x20\xff", 5)).is_none());
}

TEST(ResultValues, ATreeComesBackInPreOrder) {
  std::string out;
  ResultWriter writer(out);
  writer.array(3);
  writer.nil();
  writer.integer(std::numeric_limits<std::int64_t>::min());
  writer.bytes(std::string(1000, 'q'));
  writer.ok();
  writer.failure(Failure::overflow, "detail");
  writer.aborted();
  ResultReader reader(out);
  ResultValue value;
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.kind, ValueKind::array);
  EXPECT_EQ(value.integer, 3);
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.kind, ValueKind::nil);
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.kind, ValueKind::integer);
  EXPECT_EQ(value.integer, std::numeric_limits<std::int64_t>::min());
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.bytes.size(), 1000U);
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.kind, ValueKind::ok);
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.integer, static_cast<std::int64_t>(Failure::overflow));
  EXPECT_EQ(value.bytes, "detail");
  ASSERT_TRUE(reader.next(value).value());
  EXPECT_EQ(value.kind, ValueKind::aborted);
  EXPECT_FALSE(reader.next(value).value());
}

TEST(ResultValues, DamageIsRefused) {
  ResultValue value;
  for (const ByteView bad : {ByteView("\x07"), ByteView("\x02"), ByteView("\x03\x05"),
                             ByteView("\x04\x02\x01"), ByteView("\x05\x63\x00", 3)}) {
    ResultReader reader(bad);
    EXPECT_EQ(reader.next(value).error().code, ErrorCode::malformed);
    EXPECT_FALSE(reader.next(value).has_value());
  }
}

}  // namespace
}  // namespace ostraka::codec
