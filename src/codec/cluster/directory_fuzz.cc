// Fuzzes the decoding of directory records: accepted input must survive a round trip.
#include "base/assert.h"
#include "codec/cluster/access.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/migration_fence.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

void bounds(base::ByteView input) {
  const auto decoded = codec::decode_bounds(input);
  if (!decoded.has_value()) {
    return;
  }
  std::string encoded;
  codec::encode_bounds(*decoded, encoded);
  OSTRAKA_ASSERT(codec::decode_bounds(encoded).value() == *decoded, "bounds come back");
}

void of_migration(base::ByteView input) {
  static_cast<void>(codec::read_fence_report(input));
  static_cast<void>(codec::read_migration_page(input));
  if (const auto progress = codec::decode_progress(input); progress.has_value()) {
    OSTRAKA_ASSERT(codec::decode_progress(codec::encode_progress(*progress)) == progress,
                   "progress comes back");
  }
}

void access_record(base::ByteView input) {
  if (const auto decoded = codec::decode_access(input); decoded.has_value()) {
    OSTRAKA_ASSERT(codec::decode_access(codec::encode_access(*decoded)).value() == *decoded,
                   "users and certificates come back");
  }
}

template <typename Record>
void record(base::ByteView input, std::vector<Record> model::Directory::* list) {
  // The record determines its key, so any other key is refused.
  for (std::uint64_t id = 0; id < 4; ++id) {
    using Id = decltype(Record::id);
    const std::string key = codec::directory_key(Id(static_cast<typename Id::rep>(id)));
    model::Directory read;
    if (!codec::decode_directory_record(key, input, read).has_value()) {
      continue;
    }
    model::Directory again;
    OSTRAKA_ASSERT(
        codec::decode_directory_record(key, codec::encode((read.*list).front()), again).has_value(),
        "what was encoded is read");
    OSTRAKA_ASSERT(again == read, "a record comes back");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::ByteView input(reinterpret_cast<const char*>(data), size);
  bounds(input);
  access_record(input);
  of_migration(input);
  record(input, &model::Directory::keyspaces);
  record(input, &model::Directory::shards);
  record(input, &model::Directory::nodes);
  return 0;
}
