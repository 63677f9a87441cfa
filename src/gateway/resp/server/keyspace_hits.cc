#include "gateway/resp/server/keyspace_hits.h"

#include "codec/command/operation.h"
#include "codec/command/result_value.h"

#include <cstdint>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::ValueKind;

constexpr std::int64_t kExpiryOfAbsentKey = -2;

bool asks_for_key(OpCode code) {
  return code != OpCode::log_time && code != OpCode::note && code != OpCode::random_key;
}

bool is_nothing(OpCode code, const codec::ResultValue& value) {
  if (value.kind == ValueKind::integer) {
    const bool is_size =
        code == OpCode::exists || code == OpCode::string_length || code == OpCode::element_count;
    return is_size ? value.integer == 0
                   : code == OpCode::expiry_of && value.integer == kExpiryOfAbsentKey;
  }
  return value.kind == ValueKind::nil || (value.kind == ValueKind::array && value.integer == 0);
}

void pass_children(const codec::ResultValue& value, codec::ResultReader& results) {
  codec::ResultValue child;
  for (std::int64_t left = value.kind == ValueKind::array ? value.integer : 0;
       left > 0 && results.take(child); --left) {
    left += child.kind == ValueKind::array ? child.integer : 0;
  }
}

}  // namespace

KeyspaceHits count_keyspace_hits(base::ByteView command, base::ByteView results) {
  KeyspaceHits counts;
  if (codec::is_only(command, OpCode::get)) [[likely]] {
    ++(codec::begins_with_nil(results) ? counts.misses : counts.hits);
    return counts;
  }
  codec::CommandReader reads(command);
  codec::ResultReader values(results);
  codec::Operation read;
  codec::ResultValue value;
  for (std::uint32_t left = reads.operation_count();
       reads.next(read).value_or(false) && values.take(value);) {
    if (asks_for_key(read.code)) {
      ++(is_nothing(read.code, value) ? counts.misses : counts.hits);
    }
    if (--left > 0) {
      pass_children(value, values);
    }
  }
  return counts;
}

}  // namespace ostraka::gateway::resp
