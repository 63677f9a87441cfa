#include "gateway/resp/testing/test_shards.h"

#include "base/assert.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::gateway::resp::testing {
namespace {

using codec::OpCode;
using codec::Operation;

std::vector<Operation> operations_of(base::ByteView command) {
  std::vector<Operation> operations;
  codec::CommandReader reader(command);
  Operation operation;
  for (;;) {
    const auto more = reader.next(operation);
    OSTRAKA_ASSERT(more.has_value(), "a gateway encodes well");
    if (!*more) {
      return operations;
    }
    operations.push_back(operation);
  }
}

base::Status read_one(const Operation& operation, ShardState& state, std::string& results) {
  codec::CommandBuilder builder;
  builder.add(operation);
  return state.read(builder.take(), results);
}

std::size_t shard_of(const std::vector<std::string>& ends, base::ByteView position) {
  return static_cast<std::size_t>(std::ranges::upper_bound(ends, position, std::less<>()) -
                                  ends.begin());
}

// Makes the result of a scan or count that reached the end of its shard continue at `end`.
void go_on_at(base::ByteView end, std::string& results) {
  codec::ResultReader reader(results);
  codec::ResultValue value;
  const auto next = [&] { return reader.next(value).value_or(false); };
  OSTRAKA_ASSERT(next(), "an answer");
  std::string longer;
  codec::ResultWriter out(longer);
  out.array(2);
  out.bytes(end);
  if (value.kind == codec::ValueKind::integer) {
    out.integer(value.integer);
  } else {
    OSTRAKA_ASSERT(next(), "where to go on");
    if (value.kind != codec::ValueKind::nil) {
      return;
    }
    OSTRAKA_ASSERT(next(), "the keys");
    out.array(static_cast<std::uint32_t>(value.integer));
    while (next()) {
      out.bytes(value.bytes);
    }
  }
  results = std::move(longer);
}

}  // namespace

ShardState::ShardState(model::ShardId shard, port::Engine& engine, kv::StateMachineOptions options)
    : machine_(shard, engine, kv::SessionLimits(), std::move(options)) {
  OSTRAKA_ASSERT(machine_.load().has_value(), "an empty state loads");
  room_.open(base::Instant());
}

void ShardState::raise_version(model::ClusterVersion version, std::int64_t now_ms) {
  std::string encoded;
  base::Writer(encoded).varint(version.value());
  append(codec::EntryType::raise_cluster_version, encoded, now_ms);
}

void ShardState::define(const model::ShardBounds& bounds) {
  std::string encoded;
  codec::encode_bounds(bounds, encoded);
  append(codec::EntryType::define_shard, encoded, 1);
}

base::Result<std::string> ShardState::write(base::ByteView command, std::int64_t now_ms) {
  result_ = base::fail(base::ErrorCode::unknown_outcome, "no result");
  append(codec::EntryType::commands, command, now_ms);
  return result_;
}

void ShardState::append(codec::EntryType type, base::ByteView command, std::int64_t now_ms) {
  std::string payload;
  codec::EntryBuilder builder(payload);
  builder.begin({.type = type,
                 .session = {},
                 .first_serial = {},
                 .acknowledged = {},
                 .log_time = base::WallTime::from_milliseconds(now_ms)});
  if (type != codec::EntryType::advance_time) {
    builder.add_command(command);
  }
  builder.finish();
  last_ = last_.next();
  const port::LogEntry entry{.meta = {.index = last_, .term = model::Term(1)},
                             .payload = base::Buffer::take(std::move(payload))};
  OSTRAKA_ASSERT(machine_.apply({&entry, 1}, *this).has_value(), "applied");
}

void ShardState::on_result(model::SessionId /*session*/, model::Serial /*serial*/,
                           const base::Result<base::ByteView>& results) {
  if (results.has_value()) {
    result_ = std::string(*results);
  } else {
    result_ = std::unexpected(results.error());
  }
}

ShardedKeyspaces::ShardedKeyspaces(port::Engine& engine, ShardState& meta_shard)
    : engine_(engine), meta_shard_(meta_shard) {
  create(kRangeDatabase, model::Partition::range);
  create(kSlotsDatabase, model::Partition::slots);
  ends(kRangeDatabase) = {"c", "some:long:prefix:3", "some:long:prefix:4", "t", "u"};
  ends(kSlotsDatabase) = {codec::slot_begin(100), codec::slot_begin(5000), codec::slot_begin(5001),
                          codec::slot_begin(12'000)};
}

void ShardedKeyspaces::create(std::uint32_t database, model::Partition partition, bool is_etcd) {
  const model::KeyspaceId keyspace(next_keyspace_++);
  auto state = std::make_unique<ShardState>(model::ShardId(keyspace.value()), engine_,
                                            kv::StateMachineOptions{.learns_bounds = true});
  state->define({.keyspace = keyspace, .partition = partition, .lower = {}, .upper = {}});
  sharded_[database] = {
      .database = {.keyspace = keyspace, .partition = partition, .is_etcd = is_etcd},
      .ends = {},
      .state = std::move(state)};
}

std::optional<router::Database> ShardedKeyspaces::database(std::uint32_t number) const {
  const auto found = sharded_.find(number);
  return found == sharded_.end() ? std::nullopt : std::optional(found->second.database);
}

ShardState* ShardedKeyspaces::state_of(model::KeyspaceId keyspace) {
  ShardedKeyspace* const sharded = find(keyspace);
  return sharded == nullptr ? nullptr : sharded->state.get();
}

ShardedKeyspaces::ShardedKeyspace* ShardedKeyspaces::find(model::KeyspaceId keyspace) {
  for (auto& [number, sharded] : sharded_) {
    if (sharded.database.keyspace == keyspace) {
      return &sharded;
    }
  }
  OSTRAKA_ASSERT(!model::is_partitioned(keyspace), "a keyspace that was not dropped");
  return nullptr;
}

bool ShardedKeyspaces::concerns(base::ByteView command) {
  return std::ranges::any_of(operations_of(command), [](const Operation& operation) {
    return model::is_partitioned(operation.keyspace);
  });
}

void ShardedKeyspaces::advance_time(std::int64_t now_ms) {
  for (auto& [number, sharded] : sharded_) {
    sharded.state->advance_time(now_ms);
  }
}

base::Result<std::string> ShardedKeyspaces::read(base::ByteView command) {
  std::string results;
  for (const Operation& operation : operations_of(command)) {
    const ShardedKeyspace* sharded = find(operation.keyspace);
    const bool scans = operation.code == OpCode::scan || operation.code == OpCode::count;
    if (sharded != nullptr && scans) {
      OSTRAKA_TRY(walk(*sharded, operation, results));
    } else {
      OSTRAKA_TRY(read_one(operation, sharded == nullptr ? meta_shard_ : *sharded->state, results));
    }
  }
  return results;
}

base::Status ShardedKeyspaces::walk(const ShardedKeyspace& sharded, Operation operation,
                                    std::string& results) {
  OSTRAKA_ASSERT(operation.number > 0, "a walk goes in steps");
  const std::size_t shard = shard_of(sharded.ends, operation.key);
  const std::string end = shard == sharded.ends.size() ? std::string() : sharded.ends[shard];
  const bool ends_early = !end.empty() && (operation.key2.empty() || end < operation.key2);
  operation.key2 = ends_early ? base::ByteView(end) : operation.key2;
  std::string answer;
  OSTRAKA_TRY(read_one(operation, *sharded.state, answer));
  if (ends_early) {
    go_on_at(end, answer);
  }
  results += answer;
  return {};
}

base::Result<std::string> ShardedKeyspaces::write(base::ByteView command, std::int64_t now_ms) {
  std::set<std::pair<ShardedKeyspace*, std::size_t>> shards;
  for (const Operation& operation : operations_of(command)) {
    if (operation.code == OpCode::log_time) {
      continue;
    }
    ShardedKeyspace* sharded = find(operation.keyspace);
    OSTRAKA_ASSERT(sharded != nullptr, "a write stays in its keyspace");
    if (operation.code == OpCode::flush_keyspace) {
      shards.emplace(sharded, sharded->ends.size() + 1);
      continue;
    }
    const bool has_two = operation.code == OpCode::rename || operation.code == OpCode::copy;
    for (const base::ByteView key : {operation.key, has_two ? operation.key2 : operation.key}) {
      std::string position;
      codec::append_position(position, sharded->database.partition, key);
      shards.emplace(sharded, shard_of(sharded->ends, position));
    }
  }
  OSTRAKA_ASSERT(shards.size() == 1, "a write reaches one shard");
  return shards.begin()->first->state->write(command, now_ms);
}

ScriptedView::ScriptedView(const router::Router& router, std::size_t self) : router_(router) {
  for (const char name : {'a', 'b', 'c'}) {
    const auto port = static_cast<std::uint16_t>(7000 + map.nodes.size());
    map.nodes.push_back({.id = std::string(40, name), .host = "10.0.0.1", .port = port});
  }
  map.self = self;
  map.ranges = {{.first = 0, .last = 4999, .leader = 0, .replicas = {1, 2}},
                {.first = 5000, .last = 5000, .leader = 1, .replicas = {0, 2}},
                {.first = 5001, .last = 7999, .leader = 1, .replicas = {0, 2}},
                {.first = 8000, .last = 16'383, .leader = 0, .replicas = {1}}};
}

std::optional<model::KeyspaceId> ScriptedView::keyspace() const {
  const auto database = router_.database(kSlotsDatabase);
  return database ? std::optional(database->keyspace) : std::nullopt;
}

}  // namespace ostraka::gateway::resp::testing
