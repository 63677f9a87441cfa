#include "node/redis/sharded_key_counts.h"

#include "codec/cluster/migration_fence.h"
#include "codec/txn/transaction.h"
#include "port/task/wait.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::node {
namespace {

constexpr std::int64_t kCountedAtOnce = 2000;
// The pause after each step, as a multiple of the step's duration.
constexpr std::int64_t kCountPauseFactor = 20;
constexpr base::Duration kCountEvery = base::Duration::seconds(1);
constexpr base::Duration kCountCallLimit = base::Duration::seconds(5);

}  // namespace

model::KeyspaceId ShardedKeyCounts::keyspace_of(std::uint32_t database) const {
  return router_.database(database).value_or(router::Database()).keyspace;
}

void ShardedKeyCounts::fill_in(std::vector<gateway::resp::DatabaseFacts>& databases) {
  for (std::uint32_t number = 0; number < databases.size(); ++number) {
    if (model::is_partitioned(keyspace_of(number))) {
      databases[number] = counted_[number];
      refresh();
    }
  }
}

void ShardedKeyCounts::refresh() {
  if (counting_.empty() && executor_.now() >= next_at_) {
    counting_.spawn(count_all());
  }
}

port::Task<> ShardedKeyCounts::count_all() {
  co_await port::delay(base::Duration());  // the router may be on the stack
  for (std::uint32_t database = 0; database < router::kDefaultDatabases; ++database) {
    co_await count(database);
  }
}

// A database that does not answer keeps its last count.
port::Task<> ShardedKeyCounts::count(std::uint32_t database) {
  gateway::resp::DatabaseFacts facts;
  double remaining_ms = 0;
  std::string position;
  while (model::is_partitioned(keyspace_of(database))) {
    const base::Instant asked_at = executor_.now();
    next_at_ = asked_at + kCountEvery;
    const codec::Operation step{.code = codec::OpCode::count,
                                .keyspace = keyspace_of(database),
                                .flags = codec::kCountExpiries,
                                .number = kCountedAtOnce,
                                .key = position};
    const auto answer = co_await router::ShardClient(router_).read(codec::command_of({&step, 1}),
                                                                   asked_at + kCountCallLimit);
    codec::ResultReader reader(answer.has_value() ? base::ByteView(*answer) : base::ByteView());
    std::array<codec::ResultValue, 5> values;
    const bool fits = std::ranges::all_of(
        values, [&reader](codec::ResultValue& value) { return reader.take(value); });
    const auto& [head, next, keys, expiring, mean_ms] = values;
    position = fits ? next.bytes : base::ByteView();
    facts.keys += static_cast<std::uint64_t>(keys.integer);
    facts.expiring += static_cast<std::uint64_t>(expiring.integer);
    remaining_ms += static_cast<double>(expiring.integer) * static_cast<double>(mean_ms.integer);
    if (fits && position.empty()) {
      if (facts.expiring != 0) {
        facts.mean_ttl_ms =
            static_cast<std::uint64_t>(remaining_ms / static_cast<double>(facts.expiring));
      }
      counted_[database] = facts;
    }
    co_await port::delay(std::min((executor_.now() - asked_at) * kCountPauseFactor, kCountEvery));
    if (position.empty()) {
      co_return;
    }
  }
}

}  // namespace ostraka::node
