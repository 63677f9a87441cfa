// Arbitrary bytes as a snapshot. What the reader accepts must survive the writer.
#include "base/assert.h"
#include "codec/etcd/snapshot/snapshot_reader.h"
#include "codec/etcd/snapshot/snapshot_writer.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::etcd {
namespace {

base::Result<std::vector<KeyValue>> keys_by_revision(const SnapshotReader& reader) {
  std::vector<KeyValue> kvs;
  OSTRAKA_TRY(reader.for_each_key([&kvs](KeyValue kv) {
    kvs.push_back(std::move(kv));
    return base::Status();
  }));
  std::ranges::sort(kvs, {}, [](const KeyValue& kv) { return std::tie(kv.mod_revision, kv.key); });
  return kvs;
}

void check_snapshot(base::ByteView bytes) {
  const auto reader = SnapshotReader::open(bytes);
  if (!reader.has_value()) {
    return;
  }
  const auto kvs = keys_by_revision(*reader);
  if (!kvs.has_value()) {
    return;
  }
  StoreStatus status{.header = {.revision = reader->revision()},
                     .key_count = kvs->size(),
                     .lease_count = kvs->size()};
  for (const KeyValue& kv : *kvs) {
    status.live_bytes += kv.key.size() + kv.value.size();
  }
  SnapshotWriter writer(status, reader->leases(), reader->auth());
  for (const KeyValue& kv : *kvs) {
    const bool is_added = writer.add(kv);
    OSTRAKA_ASSERT(is_added && !kv.key.empty(), "a key is valid");
  }
  while (!writer.finish().value()) {
  }
  const std::string copy = writer.take();
  // The copy's revision is one higher, which may pass the reader's limit.
  if (const auto again = SnapshotReader::open(copy); reader->revision() < INT32_MAX) {
    OSTRAKA_ASSERT(keys_by_revision(again.value()) == kvs && again->auth() == reader->auth(),
                   "a snapshot survives a round trip");
  }
}

}  // namespace
}  // namespace ostraka::etcd

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::vector<char> bytes(data, data + size);
  ostraka::etcd::check_snapshot({bytes.data(), bytes.size()});
  return 0;
}
