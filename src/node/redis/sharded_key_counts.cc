#include "node/redis/sharded_key_counts.h"

#include "codec/cluster/migration_fence.h"
#include "codec/txn/transaction.h"

#include <array>
#include <utility>

namespace ostraka::node {
namespace {

constexpr std::int64_t kCountedAtOnce = 2000;
// The pause after each step, as a multiple of the step's duration.
constexpr std::int64_t kCountPauseFactor = 20;
constexpr base::Duration kCountEvery = base::Duration::seconds(1);

}  // namespace

ShardedKeyCounts::ShardedKeyCounts(port::Executor& executor, router::Router& router)
    : executor_(executor),
      router_(router),
      timer_(executor.make_timer([this] { ask(); })),
      calls_(executor, router) {}

void ShardedKeyCounts::fill_in(std::vector<gateway::resp::DatabaseFacts>& databases) {
  for (std::uint32_t number = 0; number < databases.size(); ++number) {
    if (model::is_partitioned(router_.database(number).value_or(router::Database()).keyspace)) {
      databases[number] = counted_[number];
      refresh();
    }
  }
}

void ShardedKeyCounts::refresh() {
  if (!is_counting_ && executor_.now() >= next_at_) {
    is_counting_ = true;
    database_ = 0;
    timer_->arm(executor_.now());
  }
}

void ShardedKeyCounts::ask() {
  for (; database_ < router::kDefaultDatabases; ++database_) {
    const codec::Operation count{
        .code = codec::OpCode::count,
        .keyspace = router_.database(database_).value_or(router::Database()).keyspace,
        .flags = codec::kCountExpiries,
        .number = kCountedAtOnce,
        .key = position_};
    if (model::is_partitioned(count.keyspace)) {
      calls_.read(codec::command_of({&count, 1}),
                  [this, now = executor_.now()](const auto& answer) { on_counted(now, answer); });
      next_at_ = executor_.now() + kCountEvery;
      return;
    }
    position_.clear();
    facts_ = {};
    remaining_ms_ = 0;
  }
  is_counting_ = false;
}

// A database that does not answer keeps its last count.
void ShardedKeyCounts::on_counted(base::Instant requested_at,
                                  const base::Result<std::string>& answer) {
  codec::ResultReader reader(answer.has_value() ? base::ByteView(*answer) : base::ByteView());
  std::array<codec::ResultValue, 5> values;
  bool fits = true;
  for (codec::ResultValue& value : values) {
    fits = fits && reader.take(value);
  }
  const auto& [head, next, keys, expiring, mean_ms] = values;
  position_ = fits ? next.bytes : base::ByteView();
  facts_.keys += static_cast<std::uint64_t>(keys.integer);
  facts_.expiring += static_cast<std::uint64_t>(expiring.integer);
  remaining_ms_ += static_cast<double>(expiring.integer) * static_cast<double>(mean_ms.integer);
  if (position_.empty()) {
    if (facts_.expiring != 0) {
      facts_.mean_ttl_ms =
          static_cast<std::uint64_t>(remaining_ms_ / static_cast<double>(facts_.expiring));
    }
    counted_[database_] = fits ? facts_ : counted_[database_];
    facts_ = {};
    remaining_ms_ = 0;
    ++database_;
  }
  const base::Instant now = executor_.now();
  timer_->arm(now + std::min((now - requested_at) * kCountPauseFactor, kCountEvery));
}

}  // namespace ostraka::node
