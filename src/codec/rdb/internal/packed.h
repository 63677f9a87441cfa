// Redis' compact encodings of small collections: listpacks, ziplists (before Redis 7) and zipmaps
// (before 2.6).
//
// Threads: pure functions; a ListpackWriter belongs to one thread.
#pragma once

#include "base/bytes.h"
#include "codec/rdb/back_length.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::rdb {

using OnPackedItem = std::function<void(std::string item)>;

// Each returns false if the input is corrupt.
[[nodiscard]] bool read_listpack(base::ByteView pack, const OnPackedItem& on_item);
[[nodiscard]] bool read_ziplist(base::ByteView pack, const OnPackedItem& on_item);
[[nodiscard]] bool read_zipmap(base::ByteView pack, const OnPackedItem& on_item);

// None if the listpack is the same in both encodings, or is corrupt.
[[nodiscard]] std::optional<std::string> recode_listpack(base::ByteView pack, BackLength wanted);

class ListpackWriter {
 public:
  void add(std::int64_t number);
  void add(base::ByteView text);
  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] std::string finish() const;

 private:
  // Appends the item's back length, which allows reverse traversal.
  void end_item(std::size_t begin);

  std::string items_;
  std::uint32_t count_ = 0;
};

}  // namespace ostraka::rdb
