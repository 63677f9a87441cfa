// Fuzzes the decoder of cells. The input is two cells, the first with a length prefix.
#include "base/assert.h"
#include "storage/crdt/cell.h"
#include "storage/crdt/expiry.h"
#include "storage/crdt/view.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  base::Reader in(base::ByteView(reinterpret_cast<const char*>(data), size));
  const std::optional<crdt::Cell> one = crdt::decode_cell(in.bytes());
  const std::optional<crdt::Cell> other = crdt::decode_cell(in.rest());
  if (!one.has_value() || !other.has_value()) {
    return 0;
  }
  crdt::Cell forward = *one;
  crdt::Cell backward = *other;
  crdt::merge(forward, *other);
  crdt::merge(backward, *one);
  OSTRAKA_ASSERT(forward == backward, "merging is commutative");
  std::string bytes;
  crdt::encode(forward, bytes);
  OSTRAKA_ASSERT(crdt::decode_cell(bytes) == forward, "a cell survives a round trip");
  crdt::revive(forward, {.before = *one, .sent = *other, .head = backward});
  for (const crdt::Arithmetic arithmetic : {crdt::Arithmetic::integer, crdt::Arithmetic::score}) {
    static_cast<void>(crdt::value_of(forward, model::ConflictPolicy::merge, arithmetic));
  }
  return 0;
}
