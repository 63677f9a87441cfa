// Cross-shard operations that read or produce whole values, such as RENAME, COPY and set unions.
#include "codec/types/collection.h"
#include "routing/txn/buffer/cross_shard_run.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

namespace ostraka::txn {
namespace {

// An empty value deletes the key. The enclosing operation determines the keyspace notification.
codec::Operation putting(const codec::Operation& whole, model::KeyspaceId keyspace,
                         base::ByteView key, base::ByteView value) {
  return {.code = codec::OpCode::put_value,
          .keyspace = keyspace,
          .flags = whole.flags,
          .number = static_cast<std::int64_t>(whole.code),
          .key = key,
          .value = value};
}

model::KeyspaceId keyspace_of_second(const codec::Operation& operation) {
  return operation.keyspace2.is_none() ? operation.keyspace : operation.keyspace2;
}

bool spares_destination(const codec::Operation& transfer) {
  return transfer.code == codec::OpCode::rename ? (transfer.flags & codec::kRenameIfAbsent) != 0
                                                : (transfer.flags & codec::kCopyReplace) == 0;
}

// RENAME replies ok; RENAMENX and COPY reply whether they took effect.
std::string outcome_of_transfer(const codec::Operation& transfer, bool is_done) {
  std::string results;
  codec::ResultWriter out(results);
  const bool says_ok = transfer.code == codec::OpCode::rename && !spares_destination(transfer);
  says_ok ? out.ok() : out.integer(is_done ? 1 : 0);
  return results;
}

void transfer_value(CrossShardRun& run, const CrossShardRun::Results& seen) {
  const codec::Operation& transfer = run.operation;
  const bool renames = transfer.code == codec::OpCode::rename;
  const bool is_absent = codec::begins_with_nil(seen[0]);
  const bool is_kept = seen.size() > 1 && first_value(seen[1]).integer != 0;
  if (is_absent && renames) {
    run.refuse(codec::Failure::no_such_key);
  } else if (is_absent || is_kept || (renames && transfer.key == transfer.key2)) {
    run.answer(outcome_of_transfer(transfer, false));
  } else if (has_failed(seen[0])) {
    run.answer(seen[0]);
  } else {
    std::vector writes{
        putting(transfer, keyspace_of_second(transfer), transfer.key2, first_value(seen[0]).bytes)};
    if (renames || (transfer.flags & codec::kCopyMove) != 0) {
      writes.push_back(putting(transfer, transfer.keyspace, transfer.key, {}));
    }
    run.write(writes, outcome_of_transfer(transfer, true));
  }
}

// The range is stored as the intersection of one source.
void store_members(CrossShardRun& run, const CrossShardRun::Results& range) {
  if (has_failed(range[0])) {
    run.answer(range[0]);
    return;
  }
  if (range[0].size() > kSourceBytesMax) {
    run.refuse(codec::Failure::too_many_elements);
    return;
  }
  std::string source;
  codec::append_item(source, {});
  auto fetch = [result = range[0]] {
    const std::vector<base::ByteView> parts = results_in(result);
    std::string members;
    for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
      codec::append_item(members, first_value(parts[i + 1]).bytes);
      codec::append_item(members, first_value(parts[i]).bytes);
    }
    kv::FetchedValues values;
    if (!members.empty()) {
      values.emplace("", kv::serialize_members(codec::DataType::sorted_set, members));
    }
    return values;
  };
  run.combine({.code = codec::OpCode::sorted_combine_store,
               .keyspace = run.operation.keyspace,
               .key = run.operation.key2,
               .value = source},
              range[0].size(), std::move(fetch), store_computed);
}

// The accepted source types, encoded as flags of value_of.
std::uint32_t types_of_sources(codec::OpCode code) {
  const auto bit = [](codec::DataType type) { return 1U << static_cast<unsigned>(type); };
  if (code == codec::OpCode::set_combine || code == codec::OpCode::set_store) {
    return bit(codec::DataType::set);
  }
  if (code == codec::OpCode::sorted_combine || code == codec::OpCode::sorted_combine_store) {
    return bit(codec::DataType::set) | bit(codec::DataType::sorted_set);
  }
  return bit(codec::DataType::string);
}

// The distinct source keys. A destination that is only overwritten is omitted and not fetched.
std::vector<base::ByteView> sources_of(const CrossShardRun& run) {
  std::vector<base::ByteView> keys = run.keys();
  if (!codec::is_read(run.operation.code) && run.operation.code != codec::OpCode::hll_merge) {
    keys.erase(keys.begin());
  }
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  return keys;
}

bool is_other_type(base::ByteView value) {
  return codec::is_sole_failure(value, codec::Failure::wrong_type);
}

// A source of the wrong type is replaced by a list, which no such operation accepts. The operation
// itself then decides which of several errors is reported.
void combine_strings(CrossShardRun& run, std::span<const std::string> values) {
  const std::vector<base::ByteView> sources = sources_of(run);
  const codec::Operation& whole = run.operation;
  std::string item;
  codec::append_item(item, {});
  std::vector<codec::Operation> steps;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    const codec::ResultValue value = first_value(values[i]);
    if (is_other_type(values[i])) {
      steps.push_back({.code = codec::OpCode::list_push, .key = sources[i], .value = item});
    } else if (value.kind == codec::ValueKind::bytes) {
      steps.push_back({.code = codec::OpCode::put_value, .key = sources[i], .value = value.bytes});
    }
  }
  steps.push_back(whole);
  if (!codec::is_read(whole.code)) {
    steps.push_back(
        {.code = codec::OpCode::value_of, .number = std::ssize(whole.key), .key = whole.key});
  }
  run.compute(steps, store_computed);
}

void combine_collections(CrossShardRun& run, std::span<const std::string> values,
                         std::size_t bytes) {
  const std::vector<base::ByteView> sources = sources_of(run);
  kv::FetchedValues fetched;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    if (const codec::ResultValue value = first_value(values[i]);
        value.kind == codec::ValueKind::bytes) {
      fetched.emplace(sources[i], value.bytes);
    }
  }
  run.combine(
      run.operation, bytes, [own = std::move(fetched)]() mutable { return std::move(own); },
      store_computed);
}

void combine_values(CrossShardRun& run, std::span<const std::string> values) {
  std::size_t bytes = 0;
  for (const std::string& value : values) {
    bytes += has_failed(value) ? 0 : first_value(value).bytes.size();
  }
  const bool has_other_type = std::ranges::any_of(values, is_other_type);
  const bool are_strings = (types_of_sources(run.operation.code) & 1U) != 0;
  if (has_other_type && (!are_strings || bytes > kSourceBytesMax)) {
    run.refuse(codec::Failure::wrong_type);
  } else if (bytes > kSourceBytesMax ||
             (!has_other_type && std::ranges::any_of(values, has_failed))) {
    run.refuse(are_strings ? codec::Failure::too_long : codec::Failure::too_many_elements);
  } else if (are_strings) {
    combine_strings(run, values);
  } else {
    combine_collections(run, values, bytes);
  }
}

// `seen` has the values of the sources, followed by their sizes if they are collections.
void combine_unless_large(CrossShardRun& run, const CrossShardRun::Results& seen) {
  const auto sizes = seen.begin() + std::ssize(sources_of(run));
  std::int64_t elements = 0;
  for (const std::string& size : std::ranges::subrange(sizes, seen.end())) {
    elements += has_failed(size) ? 0 : first_value(size).integer;
  }
  if (elements > kCombinedElementsMax) {
    run.refuse(codec::Failure::too_many_elements);
  } else {
    combine_values(run, {seen.begin(), sizes});
  }
}

}  // namespace

void transfer_cross_shard(CrossShardRun& run) {
  const codec::Operation& transfer = run.operation;
  const model::KeyspaceId target = keyspace_of_second(transfer);
  const bool is_same = transfer.key == transfer.key2 && target == transfer.keyspace;
  if (is_same && transfer.code == codec::OpCode::copy) {
    run.refuse(codec::Failure::same_object);
    return;
  }
  std::vector<codec::Operation> looks{
      {.code = is_same ? codec::OpCode::type_of : codec::OpCode::value_of,
       .keyspace = transfer.keyspace,
       .number = std::ssize(transfer.key2),
       .key = transfer.key}};
  if (spares_destination(transfer)) {
    looks.push_back({.code = codec::OpCode::exists, .keyspace = target, .key = transfer.key2});
  }
  run.perform(looks, transfer_value);
}

void store_range_cross_shard(CrossShardRun& run) {
  codec::Operation range = run.operation;
  range.code = codec::OpCode::sorted_range;
  range.flags |= codec::kElementNames | codec::kElementValues;
  range.key2 = {};
  run.perform({range}, store_members);
}

void store_computed(CrossShardRun& run, const CrossShardRun::Results& computed) {
  const codec::Operation& whole = run.operation;
  const auto failed = std::ranges::find_if(computed, has_failed);
  if (failed != computed.end()) {
    run.answer(*failed);
  } else if (codec::is_read(whole.code)) {
    run.answer(computed.back());
  } else {
    const base::ByteView destination = codec::has_second_key(whole.code) ? whole.key2 : whole.key;
    run.write({putting(whole, whole.keyspace, destination, first_value(computed.back()).bytes)},
              computed[computed.size() - 2]);
  }
}

void combine_whole_values(CrossShardRun& run) {
  std::vector<codec::Operation> looks;
  for (const base::ByteView key : sources_of(run)) {
    looks.push_back({.code = codec::OpCode::value_of,
                     .keyspace = run.operation.keyspace,
                     .flags = types_of_sources(run.operation.code),
                     .number = std::ssize(key),
                     .key = key});
  }
  for (const codec::DataType type : {codec::DataType::set, codec::DataType::sorted_set}) {
    if ((types_of_sources(run.operation.code) & (1U << static_cast<unsigned>(type))) == 0) {
      continue;
    }
    for (const base::ByteView key : sources_of(run)) {
      looks.push_back({.code = codec::OpCode::element_count,
                       .keyspace = run.operation.keyspace,
                       .flags = codec::flags_for(type),
                       .key = key});
    }
  }
  run.perform(looks, combine_unless_large);
}

}  // namespace ostraka::txn
