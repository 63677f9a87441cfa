// Fuzzes the decoders of data from peers and disks: each must return a value or an error, and
// accepted input must survive a round trip.
#include "base/assert.h"
#include "base/testing/one_of_test.h"
#include "codec/command/cache_steps.h"
#include "codec/command/cache_text.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/log/configuration.h"
#include "codec/log/entry.h"
#include "codec/peer/pubsub.h"
#include "codec/types/long_string.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

void command(base::ByteView input) {
  codec::CommandReader reader(input);
  codec::CommandBuilder builder;
  codec::Operation operation;
  for (;;) {
    const auto more = reader.next(operation);
    if (!more.has_value()) {
      return;
    }
    if (!*more) {
      break;
    }
    builder.add(operation);
  }
  OSTRAKA_ASSERT(builder.operation_count() == reader.operation_count(), "every operation is given");
  // Varints may be longer than needed, so the bytes may differ; the values may not.
  const std::string once = builder.take();
  OSTRAKA_ASSERT(once.size() <= input.size(), "the encoding is the shortest");
  codec::CommandReader again(once);
  codec::CommandBuilder twice;
  while (again.next(operation).value()) {
    twice.add(operation);
  }
  OSTRAKA_ASSERT(twice.take() == once, "decode and encode are inverse");
}

void entry(base::ByteView input) {
  codec::EntryReader reader(input);
  const auto header = reader.header();
  if (!header.has_value()) {
    return;
  }
  std::string out;
  codec::EntryBuilder builder(out);
  builder.begin(*header);
  base::ByteView encoded;
  for (;;) {
    const auto more = reader.next(encoded);
    if (!more.has_value()) {
      return;
    }
    if (!*more) {
      break;
    }
    command(encoded);
    builder.add_command(encoded);
  }
  builder.finish();
  const bool has_sections = input.front() == char{codec::kEntryFormatSections};
  OSTRAKA_ASSERT(has_sections ? builder.command_count() >= header->command_count
                              : builder.command_count() == header->command_count,
                 "every command is given");
  codec::EntryReader again(out);
  OSTRAKA_ASSERT(again.header()->first_serial == header->first_serial, "the header comes back");
}

void result(base::ByteView input) {
  if (const auto status = codec::read_cache_status(input)) {
    std::string out;
    codec::ResultWriter writer(out);
    codec::write_cache_status(*status, writer);
    OSTRAKA_ASSERT(codec::read_cache_status(out) == status, "a cache's status comes back");
  }
  OSTRAKA_ASSERT(codec::parse_memory_value(input).value_or(0) <= codec::kCacheBytesMax,
                 "a size limit is bounded");
  if (const auto string = codec::read_long_string(input)) {
    std::string out;
    codec::ResultWriter writer(out);
    codec::write_long_string(*string, writer);
    OSTRAKA_ASSERT(codec::read_long_string(out) == string, "a long string comes back");
  }
  codec::ResultReader reader(input);
  codec::ResultValue value;
  for (;;) {
    const auto more = reader.next(value);
    if (!more.has_value() || !*more) {
      return;
    }
    OSTRAKA_ASSERT(value.bytes.size() <= input.size(), "a value lies inside the input");
  }
}

void configuration(base::ByteView input) {
  const auto decoded = codec::decode_configuration(input);
  if (decoded.has_value()) {
    std::string out;
    codec::encode_configuration(*decoded, out);
    OSTRAKA_ASSERT(codec::decode_configuration(out).value() == *decoded, "comes back");
  }
}

// Messages and counts share the same prefix.
void publications(base::ByteView input) {
  std::string out;
  base::Reader messages(input);
  while (const auto message = codec::next_message(messages)) {
    codec::append(*message, out);
  }
  OSTRAKA_ASSERT(out.size() <= input.size(), "the encoding is the shortest");
  base::Reader counts(input);
  while (const auto count = codec::next_count(counts)) {
    OSTRAKA_ASSERT(count->name.size() <= input.size(), "a name lies inside the input");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size,
                                   {command, entry, result, configuration, publications});
}
