// Small collections in one string: listpacks, the ziplists of Redis before 7 and the zipmaps of
// Redis before 2.6.
//
// Threads: pure functions; a ListpackWriter belongs to one thread.
#pragma once

#include "base/bytes.h"
#include "rdb/back_length.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::rdb {

using OnPackedItem = std::function<void(std::string item)>;

// False: damaged.
[[nodiscard]] bool read_listpack(base::ByteView pack, const OnPackedItem& on_item);
[[nodiscard]] bool read_ziplist(base::ByteView pack, const OnPackedItem& on_item);
[[nodiscard]] bool read_zipmap(base::ByteView pack, const OnPackedItem& on_item);

// Nothing: the listpack is the same in both encodings, or is damaged.
[[nodiscard]] std::optional<std::string> recode_listpack(base::ByteView pack, BackLength wanted);

class ListpackWriter {
 public:
  void add(std::int64_t number);
  void add(base::ByteView text);
  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] std::string finish() const;

 private:
  // Behind each item stands its size, for those who come from the other end.
  void end_item(std::size_t begin);

  std::string items_;
  std::uint32_t count_ = 0;
};

}  // namespace ostraka::rdb
