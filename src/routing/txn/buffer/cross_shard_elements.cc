// Cross-shard operations that move an element between keys, or pop from the first non-empty key.
// Only the affected elements leave their shard.
#include "codec/types/collection.h"
#include "routing/txn/buffer/cross_shard_run.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// The returned operation fails if the key has another type.
codec::Operation counting(const codec::Operation& whole, codec::DataType type, base::ByteView key) {
  return {.code = codec::OpCode::element_count,
          .keyspace = whole.keyspace,
          .flags = codec::flags_for(type),
          .key = key};
}

// Pushes before it pops. Otherwise rotating a one-element list would delete the key and its TTL.
void move_item(CrossShardRun& run, const CrossShardRun::Results& seen) {
  const codec::Operation& move = run.operation;
  const codec::ResultValue item = first_value(seen[0]);
  if (item.kind != codec::ValueKind::bytes || has_failed(seen[1])) {
    run.answer(item.kind != codec::ValueKind::bytes ? seen[0] : seen[1]);
    return;
  }
  std::string items;
  codec::append_item(items, item.bytes);
  run.write({{.code = codec::OpCode::list_push,
              .keyspace = move.keyspace,
              .flags = (move.flags & codec::kListToLeft) != 0 ? codec::kListLeft : 0,
              .key = move.key2,
              .value = items},
             {.code = codec::OpCode::list_pop,
              .keyspace = move.keyspace,
              .flags = (move.flags & codec::kListLeft) | codec::kElementSingle,
              .key = move.key}},
            seen[0]);
}

codec::Operation on_member(const codec::Operation& move, codec::OpCode code, base::ByteView key,
                           base::ByteView names) {
  return {.code = code,
          .keyspace = move.keyspace,
          .flags = codec::flags_for(codec::DataType::set),
          .key = key,
          .value = names};
}

// If the source does not exist, the type of the destination is not checked.
void move_member(CrossShardRun& run, const CrossShardRun::Results& seen) {
  const codec::Operation& move = run.operation;
  if (has_failed(seen[0]) || first_value(seen[0]).integer == 0) {
    run.answer(seen[0]);
  } else if (has_failed(seen[1])) {
    run.answer(seen[1]);
  } else if (first_value(seen[2]).integer == 0 || move.key == move.key2) {
    run.answer(seen[2]);
  } else {
    std::string names;
    codec::append_item(names, move.value);
    run.write({on_member(move, codec::OpCode::element_remove, move.key, names),
               on_member(move, codec::OpCode::element_put, move.key2, names)},
              seen[2]);
  }
}

void take_from_first(CrossShardRun& run, const CrossShardRun::Results& counts) {
  const auto first = std::ranges::find_if(counts, [](const std::string& count) {
    return has_failed(count) || first_value(count).integer > 0;
  });
  if (first == counts.end()) {
    run.answer_nil();
  } else if (has_failed(*first)) {
    run.answer(*first);
  } else {
    codec::Operation alone = run.operation;
    alone.key = run.keys()[static_cast<std::size_t>(first - counts.begin())];
    alone.value = {};
    run.perform({alone}, [](CrossShardRun& same, const CrossShardRun::Results& taken) {
      same.answer(taken[0]);
    });
  }
}

}  // namespace

void move_item_cross_shard(CrossShardRun& run) {
  const codec::Operation& move = run.operation;
  run.perform({{.code = codec::OpCode::list_index,
                .keyspace = move.keyspace,
                .number = (move.flags & codec::kListLeft) != 0 ? 0 : -1,
                .key = move.key},
               counting(move, codec::DataType::list, move.key2)},
              move_item);
}

void move_member_cross_shard(CrossShardRun& run) {
  const codec::Operation& move = run.operation;
  std::string names;
  codec::append_item(names, move.value);
  codec::Operation is_member = on_member(move, codec::OpCode::element_get, move.key, names);
  is_member.flags |= codec::kElementSingle | codec::kElementPresence;
  run.perform({counting(move, codec::DataType::set, move.key),
               counting(move, codec::DataType::set, move.key2), is_member},
              move_member);
}

void pop_first_cross_shard(CrossShardRun& run) {
  const codec::DataType type = run.operation.code == codec::OpCode::sorted_take
                                   ? codec::DataType::sorted_set
                                   : codec::DataType::list;
  std::vector<codec::Operation> counts;
  for (const base::ByteView key : run.keys()) {
    counts.push_back(counting(run.operation, type, key));
  }
  run.perform(counts, take_from_first);
}

}  // namespace ostraka::txn
