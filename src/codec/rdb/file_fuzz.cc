// Fuzzes the file and value readers: they must finish or fail without reading out of bounds.
#include "base/assert.h"
#include "codec/rdb/back_length.h"
#include "codec/rdb/file.h"
#include "codec/rdb/hash_with_expiries.h"
#include "codec/rdb/value.h"
#include "codec/types/field_expiry.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

class Counter final : public rdb::Visitor {
 public:
  std::size_t bytes = 0;

 private:
  void on_item(std::string item) override { bytes += item.size(); }
  void on_expiry(std::int64_t ms) override {
    OSTRAKA_ASSERT(ms >= 0 && ms <= codec::kFieldExpiryMax, "a deadline that a field can have");
  }
  void on_entry(rdb::StreamEntry entry) override { bytes += entry.fields.size(); }
  void on_stream(rdb::StreamState state) override {
    for (const rdb::StreamGroup& group : state.groups) {
      for (const rdb::PendingEntry& entry : group.pending) {
        OSTRAKA_ASSERT(entry.consumer < group.consumers.size(), "somebody has each entry");
      }
    }
  }
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kBytesMax = 1U << 16;
  const std::string bytes(data, data + size);
  rdb::FileReader reader(bytes, /*compares=*/false);
  for (;;) {
    const auto piece = reader.next();
    if (!piece.has_value() || !piece->has_value()) {
      break;
    }
    OSTRAKA_ASSERT((*piece)->value.size() <= size, "a value is part of the file");
  }
  static_cast<void>(rdb::recode_stream(bytes, rdb::BackLength::minimal));
  for (const rdb::Dialect dialect : {rdb::Dialect::redis, rdb::Dialect::valkey}) {
    base::Reader in(bytes);
    const std::uint8_t form = in.u8();
    static_cast<void>(rdb::rewrite_hash_with_expiries(form, in.rest(), dialect, kBytesMax));
    Counter counter;
    static_cast<void>(rdb::read_value(form, in, kBytesMax, counter, dialect));
  }
  return 0;
}
