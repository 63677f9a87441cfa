// Redis' order for small collections: hash fields in insertion order, and sets of integers in
// numeric order. Keyspaces with MemberOrder::redis use it. Design: docs/design/0012.
//
// Such a hash has one more element, its order list: the hashes of its field names, oldest first.
// Only insertions update the list, so it may name fields that were removed. The list never decides
// which fields exist. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/kv/types/collection/collection.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// A larger collection is in storage order. Both limits cover Redis' compact encodings with their
// default settings.
inline constexpr std::uint64_t kOrderedMembersMax = 512;
inline constexpr std::size_t kOrderedBytesMax = std::size_t{128} << 10;

// Updates the order list of a hash during one edit. Errors: io_error, corruption.
class InsertionOrder {
 public:
  // A hash that was created without a list never gets one, because its order is not known.
  explicit InsertionOrder(bool is_new_hash) : is_new_hash_(is_new_hash) {}

  void note_inserted(base::ByteView name);
  // Call after the last insertion.
  [[nodiscard]] base::Status store(Collection& hash);

 private:
  std::vector<std::uint64_t> inserted_;
  bool is_new_hash_;
};

struct OrderedMember {
  std::string name;
  std::string value;
};
using OrderedMembers = std::optional<std::vector<OrderedMember>>;

// The fields of a hash, including expired fields. None if it is large or has no order list.
[[nodiscard]] base::Result<OrderedMembers> fields_in_insertion_order(Collection& hash);
// None if the set is large, or has a member that is not an integer.
[[nodiscard]] base::Result<OrderedMembers> members_in_numeric_order(const Collection& set);
// Changes nothing if there are many names, or a name is not an integer.
void sort_if_small_integer_set(std::vector<std::string>& names);

}  // namespace ostraka::kv
