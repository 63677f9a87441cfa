#include "storage/kv/multi_leader/admission.h"

#include "codec/command/fence_error.h"
#include "codec/command/write_reason.h"
#include "codec/txn/transaction.h"
#include "codec/types/repeated_key.h"
#include "model/cluster_version.h"
#include "storage/kv/multi_leader/cell_keys.h"
#include "storage/kv/multi_leader/cell_merge.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/dump/serialized_value.h"
#include "storage/kv/types/string/stored_string.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::DataType;
using codec::OpCode;

// Any other write is refused, so a new op code cannot make sites diverge.
constexpr std::array kMergeableWrites{OpCode::set,
                                      OpCode::set_for,
                                      OpCode::remove,
                                      OpCode::increment,
                                      OpCode::append,
                                      OpCode::set_range,
                                      OpCode::get_remove,
                                      OpCode::expire_at,
                                      OpCode::expire_in,
                                      OpCode::persist,
                                      OpCode::get_expire,
                                      OpCode::get_expire_in,
                                      OpCode::rename,
                                      OpCode::copy,
                                      OpCode::remove_expired,
                                      OpCode::element_put,
                                      OpCode::element_remove,
                                      OpCode::element_take,
                                      OpCode::hash_increment,
                                      OpCode::set_move,
                                      OpCode::set_store,
                                      OpCode::put_value,
                                      OpCode::sorted_put,
                                      OpCode::sorted_remove,
                                      OpCode::sorted_take,
                                      OpCode::sorted_range_store,
                                      OpCode::sorted_combine_store,
                                      OpCode::merge_cells,
                                      OpCode::collect_cells,
                                      OpCode::resolve_conflicts};

constexpr std::string_view kNoLists = "lists: two sites could pop the same item";
constexpr std::string_view kNoStreams = "streams: two sites could assign the same ID";
constexpr std::string_view kNoFieldTtls = "TTLs of hash fields";
constexpr std::string_view kNoLongValues = "values above 1 MiB";
constexpr std::string_view kNoLargeCollections = "collections above 100,000 members";

constexpr std::string_view kNoLongKeys =
    "this many members under a key above 1 KiB: use a shorter key";

// The cell of each member repeats the key, on disk, in the change log and between sites. The limit
// is on the whole collection, because one DEL or expiry rewrites all of its cells.
std::uint64_t members_max_for(const ShardState& state, base::ByteView key) {
  constexpr std::uint64_t kRepeatedBytesMax = std::uint64_t{4} << 20;
  if (key.size() <= codec::kShortKeyBytes ||
      state.meta.applied.cluster_version < model::kClusterVersionSiteExpiry) {
    return kMultiLeaderMembersMax;
  }
  return std::min(kRepeatedBytesMax / (key.size() - codec::kShortKeyBytes), kMultiLeaderMembersMax);
}

std::string not_supported(std::string_view what) {
  return what.empty() ? std::string()
                      : "a multi-leader keyspace does not support " + std::string(what);
}

std::string_view name_of_unmergeable(OpCode code) {
  if (codec::is_on_lists(code) || codec::is_on_streams(code)) {
    return codec::is_on_lists(code) ? kNoLists : kNoStreams;
  }
  if (code == OpCode::field_expire || code == OpCode::field_put) {
    return kNoFieldTtls;
  }
  if (code == OpCode::set_if || code == OpCode::remove_if) {
    return "writes that compare the value: two sites could both succeed";
  }
  if (code == OpCode::hll_add || code == OpCode::hll_merge) {
    return "HyperLogLogs: concurrent additions would be lost";
  }
  if (code == OpCode::set_bit || code == OpCode::combine_bits || code == OpCode::write_fields) {
    return "bitmaps: concurrent changes would be lost";
  }
  return code == OpCode::flush_keyspace ? "FLUSHDB: delete the keys instead" : "this command";
}

std::string_view problem_of_whole_value(base::ByteView serialized) {
  const std::optional<SerializedValue> whole = decode_serialized_value(serialized);
  if (!whole.has_value()) {
    return {};  // a removal, or the operation fails by itself
  }
  if (whole->type == DataType::list || whole->type == DataType::stream) {
    return whole->type == DataType::list ? kNoLists : kNoStreams;
  }
  for (const SerializedValue::Element& element : whole->elements) {
    if (element.expiry_ms != 0 || element.value.size() > kMultiLeaderValueBytesMax) {
      return element.expiry_ms != 0 ? kNoFieldTtls : kNoLongValues;
    }
  }
  return whole->elements.size() > kMultiLeaderMembersMax ? kNoLargeCollections : "";
}

bool has_long_value(const codec::Operation& operation) {
  if (operation.code == OpCode::element_put) {
    codec::ListReader items(operation.value);
    for (base::ByteView item; items.next(item);) {
      if (item.size() > kMultiLeaderValueBytesMax) {
        return true;
      }
    }
  }
  const bool is_range = operation.code == OpCode::set_range;
  const auto offset =
      static_cast<std::uint64_t>(is_range ? std::max<std::int64_t>(operation.number, 0) : 0);
  return (is_range || operation.code == OpCode::set || operation.code == OpCode::set_for) &&
         offset + operation.value.size() > kMultiLeaderValueBytesMax;
}

std::string_view problem_of_write(const codec::Operation& operation) {
  const OpCode code = operation.code;
  const codec::WriteReason reason = codec::write_reason_of(operation);
  if (reason == codec::WriteReason::incrbyfloat || reason == codec::WriteReason::hincrbyfloat) {
    return "INCRBYFLOAT and HINCRBYFLOAT: concurrent increments would be lost";
  }
  if (std::ranges::find(kMergeableWrites, code) == kMergeableWrites.end()) {
    return name_of_unmergeable(code);
  }
  if ((code == OpCode::set || code == OpCode::set_for) &&
      (operation.flags & codec::kSetIfAbsent) != 0) {
    return "locks with SETNX or SET NX: two sites could both succeed";
  }
  if (code == OpCode::merge_cells && !are_cells_valid(operation)) {
    return "the data that another site has sent";
  }
  if (code == OpCode::put_value) {
    return problem_of_whole_value(operation.value);
  }
  return has_long_value(operation) ? kNoLongValues : "";
}

// Where the names of the members that an operation may add are in a list.
struct AddedNames {
  DataType type;
  base::ByteView key;
  std::string list;
  std::size_t first = 0;
  std::size_t step = 1;
};

std::optional<AddedNames> added_names_of(const codec::Operation& operation) {
  const auto list_of = [](base::ByteView name) {
    std::string list;
    codec::append_item(list, name);
    return list;
  };
  const DataType type = codec::type_in(operation.flags);
  if (operation.code == OpCode::element_put) {
    return AddedNames{type, operation.key, std::string(operation.value), 0,
                      type == DataType::hash ? 2U : 1U};
  }
  if (operation.code == OpCode::sorted_put) {
    return AddedNames{DataType::sorted_set, operation.key, std::string(operation.value), 1, 2};
  }
  if (operation.code == OpCode::hash_increment) {
    return AddedNames{DataType::hash, operation.key, list_of(operation.key2)};
  }
  if (operation.code == OpCode::set_move) {
    return AddedNames{DataType::set, operation.key2, list_of(operation.value)};
  }
  return std::nullopt;
}

base::Result<bool> adds_too_many(LiveKeys& keys, model::KeyspaceId keyspace,
                                 const AddedNames& names, std::uint64_t members_max) {
  Collection collection(keys, names.type);
  OSTRAKA_ASSIGN(const Collection::Found found, collection.open(keyspace, names.key));
  const bool is_present = found == Collection::Found::present;
  const std::uint64_t size = is_present ? collection.size() : 0;
  if (size + (codec::count_items(names.list) / names.step) <= members_max) {
    return false;
  }
  // Merging may have taken the collection above the limit. Its members can still be changed.
  std::uint64_t added = 0;
  codec::ListReader items(names.list);
  base::ByteView item;
  for (std::size_t i = 0; items.next(item); ++i) {
    if (i % names.step == names.first) {
      OSTRAKA_ASSIGN(const auto old, is_present ? collection.find(Part::members, item)
                                                : std::optional<base::ByteView>());
      added += old.has_value() ? 0U : 1U;
    }
  }
  return added > 0 && size + added > members_max;
}

// The keys whose members the operation stores under another key.
std::vector<base::ByteView> copied_keys_of(const codec::Operation& operation) {
  const OpCode code = operation.code;
  if (code == OpCode::rename || code == OpCode::copy || code == OpCode::sorted_range_store) {
    return {operation.key};
  }
  std::vector<base::ByteView> sources;
  if (code == OpCode::set_store || code == OpCode::sorted_combine_store) {
    codec::ListReader list(operation.value);
    for (base::ByteView key; list.next(key);) {
      sources.push_back(key);
    }
  }
  return sources;
}

// Counts all members of the sources, because the size of the result is not known yet.
base::Result<bool> copies_too_many(LiveKeys& keys, const codec::Operation& operation) {
  const std::uint64_t members_max = members_max_for(
      keys.state(), codec::has_second_key(operation.code) ? operation.key2 : operation.key);
  if (members_max == kMultiLeaderMembersMax) {
    return false;
  }
  std::uint64_t members = 0;
  for (const base::ByteView key : copied_keys_of(operation)) {
    for (const DataType type : {DataType::hash, DataType::set, DataType::sorted_set}) {
      Collection source(keys, type);
      OSTRAKA_ASSIGN(const Collection::Found found, source.open(operation.keyspace, key));
      members += found == Collection::Found::present ? source.size() : 0;
    }
  }
  return members > members_max;
}

}  // namespace

std::string multi_leader_refusal(const codec::Operation& operation) {
  const OpCode code = operation.code;
  if (codec::has_no_key(code) || codec::is_txn_step(code) || codec::is_shard_operation(code) ||
      code == OpCode::script_done || (codec::is_range_operation(code) && codec::is_read(code))) {
    return {};
  }
  if (!codec::visit_keys(operation, [](model::KeyspaceId, base::ByteView key) {
        return !key.starts_with(kCellPrefix);
      })) {
    return not_supported(R"(keys that begin with \xff\xffcrdt)");
  }
  if (code == OpCode::element_count && operation.number2 == codec::kCountBeforePop &&
      codec::type_in(operation.flags) == DataType::list) {
    return not_supported(kNoLists);  // BLPOP would wait forever
  }
  return codec::is_read(code) || codec::is_read_set_check(code)
             ? std::string()
             : not_supported(problem_of_write(operation));
}

base::Result<std::string> multi_leader_size_refusal(LiveKeys& keys,
                                                    const codec::Operation& operation) {
  if (operation.code == OpCode::append) {
    OSTRAKA_ASSIGN(const FoundString found, find_string(keys, operation.keyspace, operation.key));
    const bool is_long = found.string.size() + operation.value.size() > kMultiLeaderValueBytesMax;
    return not_supported(is_long ? kNoLongValues : "");
  }
  const std::optional<AddedNames> names = added_names_of(operation);
  if (!names.has_value()) {
    OSTRAKA_ASSIGN(const bool copies_many, copies_too_many(keys, operation));
    return not_supported(copies_many ? kNoLongKeys : "");
  }
  const std::uint64_t members_max = members_max_for(keys.state(), names->key);
  OSTRAKA_ASSIGN(const bool is_large, adds_too_many(keys, operation.keyspace, *names, members_max));
  if (!is_large) {
    return std::string();
  }
  return not_supported(members_max < kMultiLeaderMembersMax ? kNoLongKeys : kNoLargeCollections);
}

std::string multi_leader_transfer_refusal(const ShardState& state,
                                          std::span<const codec::Operation> operations) {
  if (state.meta.applied.cluster_version < model::kClusterVersionSiteExpiry) {
    return {};
  }
  for (const codec::Operation& operation : operations) {
    if (operation.code == OpCode::put_value && operation.key.size() > codec::kShortKeyBytes) {
      const std::optional<SerializedValue> whole = decode_serialized_value(operation.value);
      if (whole.has_value() && whole->type != DataType::string &&
          whole->elements.size() > members_max_for(state, operation.key)) {
        return not_supported(kNoLongKeys);
      }
    }
  }
  return {};
}

}  // namespace ostraka::kv
