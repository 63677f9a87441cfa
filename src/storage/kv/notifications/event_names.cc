#include "storage/kv/notifications/event_names.h"

#include "codec/command/write_reason.h"
#include "codec/types/collection.h"
#include "storage/kv/apply/operation_flags.h"

#include <algorithm>
#include <iterator>

// Only operations that change keys have events.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv {
namespace {

using codec::DataType;
using codec::OpCode;
using codec::Operation;
using codec::WriteReason;

struct Row {
  OpCode code;
  EventName event;
};

// Events that do not depend on the operation's flags.
constexpr Row kRows[] = {
    {OpCode::set, {EventKind::string, "set"}},
    {OpCode::set_for, {EventKind::string, "set"}},
    {OpCode::set_if, {EventKind::string, "set"}},
    {OpCode::increment, {EventKind::string, "incrby"}},
    {OpCode::append, {EventKind::string, "append"}},
    {OpCode::set_range, {EventKind::string, "setrange"}},
    {OpCode::set_bit, {EventKind::string, "setbit"}},
    {OpCode::write_fields, {EventKind::string, "setbit"}},
    {OpCode::combine_bits, {EventKind::string, "set"}},
    {OpCode::hll_add, {EventKind::string, "pfadd"}},
    {OpCode::hll_merge, {EventKind::string, "pfadd"}},
    {OpCode::expire_at, {EventKind::generic, "expire"}},
    {OpCode::expire_in, {EventKind::generic, "expire"}},
    {OpCode::persist, {EventKind::generic, "persist"}},
    {OpCode::hash_increment, {EventKind::hash, "hincrby"}},
    {OpCode::field_put, {EventKind::hash, "hset", true}},
    {OpCode::element_take, {EventKind::set, "spop", true}},
    {OpCode::sorted_range_store, {EventKind::sorted_set, "zrangestore"}},
    {OpCode::list_trim, {EventKind::list, "ltrim", true}},
    {OpCode::list_set, {EventKind::list, "lset"}},
    {OpCode::list_remove, {EventKind::list, "lrem", true}},
    {OpCode::list_insert, {EventKind::list, "linsert"}},
    {OpCode::stream_add, {EventKind::stream, "xadd"}},
    {OpCode::stream_trim, {EventKind::stream, "xtrim"}},
    {OpCode::stream_remove, {EventKind::stream, "xdel"}},
    {OpCode::stream_set_id, {EventKind::stream, "xsetid"}},
    {OpCode::stream_group_create, {EventKind::stream, "xgroup-create"}},
    {OpCode::stream_group_set, {EventKind::stream, "xgroup-setid"}},
    {OpCode::stream_group_remove, {EventKind::stream, "xgroup-destroy"}},
    {OpCode::stream_consumer_create, {EventKind::stream, "xgroup-createconsumer"}},
    {OpCode::stream_consumer_remove, {EventKind::stream, "xgroup-delconsumer"}},
};

EventName for_type(const Operation& operation, std::string_view of_hash, std::string_view of_set) {
  return codec::type_in(operation.flags) == DataType::hash ? EventName{EventKind::hash, of_hash}
                                                           : EventName{EventKind::set, of_set};
}

std::string_view name_of_combined(const Operation& operation, std::string_view by_union,
                                  std::string_view by_difference, std::string_view by_common) {
  if (has_flag(operation, codec::kCombineUnion)) {
    return by_union;
  }
  return has_flag(operation, codec::kCombineDifference) ? by_difference : by_common;
}

// ZREMRANGEBY* return only a count; ZPOPMIN and ZPOPMAX return the members.
std::string_view name_of_range(const Operation& operation) {
  if (has_flag(operation, codec::kElementNames)) {
    return has_flag(operation, codec::kSortedReverse) ? "zpopmax" : "zpopmin";
  }
  if (has_flag(operation, codec::kSortedByScore)) {
    return "zremrangebyscore";
  }
  return has_flag(operation, codec::kSortedByName) ? "zremrangebylex" : "zremrangebyrank";
}

EventName by_reason(WriteReason reason) {
  switch (reason) {
    case WriteReason::incrbyfloat:
      return {EventKind::string, "incrbyfloat"};
    case WriteReason::hincrbyfloat:
      return {EventKind::hash, "hincrbyfloat"};
    case WriteReason::restore:
      return {EventKind::generic, "restore"};
    case WriteReason::sort:
      return {EventKind::list, "sortstore"};
    case WriteReason::geosearch:
      return {EventKind::sorted_set, "geosearchstore"};
    case WriteReason::georadius:
      return {EventKind::sorted_set, "georadiusstore"};
    case WriteReason::itself:
    case WriteReason::part_of_another:
      break;
  }
  return {};
}

EventName by_flags(const Operation& operation) {
  switch (operation.code) {
    case OpCode::get_expire:
    case OpCode::get_expire_in:
      return {EventKind::generic, has_flag(operation, codec::kGetExpireSet) ? "expire" : "persist"};
    case OpCode::element_put:
      return for_type(operation, "hset", "sadd");
    case OpCode::element_remove: {
      EventName event = for_type(operation, "hdel", "srem");
      if (codec::type_in(operation.flags) == DataType::sorted_set) {
        event = {EventKind::sorted_set, "zrem"};
      }
      event.may_precede_removal = true;
      return event;
    }
    case OpCode::set_store:
      return {EventKind::set,
              name_of_combined(operation, "sunionstore", "sdiffstore", "sinterstore")};
    case OpCode::sorted_put:
      return {EventKind::sorted_set,
              has_flag(operation, codec::kScoreIncrement) ? "zincr" : "zadd"};
    case OpCode::sorted_remove:
      return {EventKind::sorted_set, name_of_range(operation), true};
    case OpCode::sorted_take:
      return {EventKind::sorted_set,
              has_flag(operation, codec::kSortedReverse) ? "zpopmax" : "zpopmin", true};
    case OpCode::sorted_combine_store:
      return {EventKind::sorted_set,
              name_of_combined(operation, "zunionstore", "zdiffstore", "zinterstore")};
    case OpCode::list_push:
      return {EventKind::list, has_flag(operation, codec::kListLeft) ? "lpush" : "rpush"};
    case OpCode::list_pop:
    case OpCode::list_pop_any:
      return {EventKind::list, has_flag(operation, codec::kListLeft) ? "lpop" : "rpop", true};
    default:
      return {};
  }
}

EventName by_code(const Operation& operation) {
  const Row* const row = std::ranges::find(kRows, operation.code, &Row::code);
  return row != std::end(kRows) ? row->event : by_flags(operation);
}

// A put_value without a value is the source side of the operation.
EventName of_put_value(const Operation& put) {
  const OpCode whole = parent_op_code(put);
  const bool is_source = put.value.empty();
  if (whole == OpCode::rename) {
    return {EventKind::generic, is_source ? "rename_from" : "rename_to", is_source};
  }
  if (whole == OpCode::copy && has_flag(put, codec::kCopyMove)) {
    return {EventKind::generic, is_source ? "move_from" : "move_to", is_source};
  }
  return whole == OpCode::copy ? EventName{EventKind::generic, "copy_to"}
                               : by_code({.code = whole, .flags = put.flags});
}

}  // namespace

OpCode parent_op_code(const Operation& operation) {
  return operation.code == OpCode::put_value
             ? static_cast<OpCode>(static_cast<std::uint8_t>(operation.number))
             : operation.code;
}

EventName event_name(const Operation& operation) {
  if (const WriteReason reason = codec::write_reason_of(operation); reason != WriteReason::itself) {
    return by_reason(reason);
  }
  return operation.code == OpCode::put_value ? of_put_value(operation) : by_code(operation);
}

}  // namespace ostraka::kv
