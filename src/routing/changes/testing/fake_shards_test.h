// Test fixture: the shards of one keyspace, as a model of their clocks, write intents and change
// logs. Requests and replies are delayed at random, so shards are seen at different times.
#pragma once

#include "base/prng.h"
#include "codec/changes/change.h"
#include "codec/changes/change_log.h"
#include "platform/sim_ports/sim_executor.h"
#include "routing/changes/shards.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::changes::testing {

class FakeShards final : public Shards {
 public:
  using Timestamp = codec::Timestamp;
  struct Write {
    std::string key;
    std::string value;
  };
  struct Shard {
    model::ShardId id;
    std::uint64_t epoch = 1;
    Timestamp clock = 0;
    Timestamp latest_change = 0;
    bool is_down = false;
  };

  FakeShards(sim_ports::SimExecutor& executor, std::uint64_t seed)
      : executor_(executor), prng_(seed), complete_after(time() - 1) {
    shards_[""] = {.id = model::ShardId(2), .clock = time()};
  }

  [[nodiscard]] Timestamp time() const { return executor_.wall_now().as_milliseconds() * 1000; }
  [[nodiscard]] Shard& shard_of(base::ByteView key) { return find(key)->second; }

  // One log entry; the keys are in one shard. Returns its timestamp.
  Timestamp write(const std::vector<Write>& writes) {
    const Timestamp timestamp = tick(shard_of(writes.front().key));
    add_row(timestamp, writes);
    return timestamp;
  }
  [[nodiscard]] bool is_locked(const std::string& key) const { return intents_.contains(key); }
  Timestamp prepare(const std::string& key) { return intents_[key] = tick(shard_of(key)); }
  void resolve(const Write& write, Timestamp commit) {
    intents_.erase(write.key);
    Shard& shard = shard_of(write.key);
    shard.clock = std::max(tick(shard), commit);
    add_row(commit, {write});
  }
  void split(const std::string& at) {
    Shard& parent = shard_of(at);
    ++parent.epoch;
    Shard child = parent;
    child.id = model::ShardId(++last_shard_);
    shards_.emplace(at, child);
  }
  // With the right neighbour, if there is one.
  void merge(const std::string& key) {
    const auto left = find(key);
    if (const auto right = std::next(left); right != shards_.end()) {
      left->second.epoch = std::max(left->second.epoch, right->second.epoch) + 1;
      left->second.clock = std::max(left->second.clock, right->second.clock);
      left->second.latest_change =
          std::max(left->second.latest_change, right->second.latest_change);
      shards_.erase(right);
    }
  }
  // Retention deletes the rows up to this timestamp.
  void trim(Timestamp until) {
    while (!rows.empty() && rows.begin()->first.timestamp <= until) {
      complete_after = rows.begin()->first.timestamp;
      rows.erase(rows.begin());
    }
  }
  // Until this is called, readers route by an older shard map.
  void refresh_map() {
    map_.clear();
    for (const auto& [lower, shard] : shards_) {
      map_.push_back(lower);
    }
  }

  base::Result<Keyspace> named(std::string_view /*name*/) override { return record; }
  base::Result<Keyspace> keyspace(model::KeyspaceId /*id*/) override { return record; }
  std::vector<std::string> lower_bounds(model::KeyspaceId /*keyspace*/) override { return map_; }
  model::ShardId shard_at(model::KeyspaceId /*keyspace*/, base::ByteView position) override {
    return shard_of(position).id;
  }
  base::WallTime log_time() override {
    return base::WallTime::from_milliseconds(executor_.wall_now().as_milliseconds() + skew_ms);
  }
  void ask(codec::CommandBuilder request, OnResults done) override {
    later([this, command = request.take(), then = std::move(done)]() mutable {
      later([results = answer(command), next = std::move(then)]() mutable { next(results); });
    });
  }

 private:
  using ShardMap = std::map<std::string, Shard, std::less<>>;

  ShardMap::iterator find(base::ByteView key) { return std::prev(shards_.upper_bound(key)); }
  Timestamp tick(Shard& shard) const { return shard.clock = std::max(shard.clock, time()); }
  void later(port::Closure closure) {
    const auto delay = base::Duration::microseconds(prng_.between(50, 3'000));
    executor_.run_at(executor_.scheduler().now() + delay, std::move(closure));
  }

  void add_row(Timestamp timestamp, const std::vector<Write>& writes) {
    auto& [lower, shard] = *find(writes.front().key);
    shard.latest_change = std::max(shard.latest_change, timestamp);
    rows[{.timestamp = timestamp, .epoch = shard.epoch, .anchor = lower, .sequence = ++sequence_}] =
        writes;
  }

  codec::ChangeLogStatus status_of(ShardMap::iterator shard) const {
    const auto next = std::next(shard);
    codec::ChangeLogStatus status{.upper = next == shards_.end() ? "" : next->first,
                                  .now = shard->second.clock,
                                  .latest_change = shard->second.latest_change,
                                  .complete_after = complete_after,
                                  .retention_ms = retention_ms};
    for (const auto& [key, prepared] : intents_) {
      if (key >= shard->first && (status.upper.empty() || key < status.upper) &&
          (status.oldest_pending == 0 || prepared < status.oldest_pending)) {
        status.oldest_pending = prepared;
      }
    }
    return status;
  }

  void read(const codec::ReadChangesStep& step, codec::ResultWriter& out) {
    const codec::ChangeLogStatus status = status_of(find(step.position));
    EXPECT_LE(step.until, status.resolved()) << "rows were read before they were complete";
    if (step.after < codec::ChangeRowId::end_of(complete_after)) {
      out.failure(codec::Failure::cursor_too_old);
      return;
    }
    std::string page;
    bool has_more = false;
    for (auto row = rows.upper_bound(step.after);
         !has_more && row != rows.end() && row->first.timestamp <= step.until; ++row) {
      const std::string& anchor = row->first.anchor;
      if (anchor < step.position || (!step.end.empty() && anchor >= step.end) ||
          (!status.upper.empty() && anchor >= status.upper)) {
        continue;
      }
      has_more = page.size() >= step.page_bytes;
      if (!has_more) {
        std::string changes;
        for (const Write& write : row->second) {
          codec::append_change(changes, {.key = write.key, .new_value = write.value});
        }
        codec::append_change_row(page, {.id = row->first,
                                        .count = static_cast<std::uint32_t>(row->second.size()),
                                        .changes = changes});
      }
    }
    codec::write_change_page(status, page, has_more, out);
  }

  base::Result<std::string> answer(const std::string& command) {
    codec::Operation operation;
    EXPECT_TRUE(codec::CommandReader(command).next(operation).value_or(false));
    const auto shard = find(operation.key);
    ++requests;
    if (shard->second.is_down || prng_.chance(failures_per_100, 100)) {
      return base::fail(base::ErrorCode::no_leader);
    }
    std::string results;
    codec::ResultWriter out(results);
    if (operation.code == codec::OpCode::read_changes) {
      ++pages;
      read(*codec::ReadChangesStep::decode(operation), out);
      return results;
    }
    if (operation.code == codec::OpCode::close_timestamp) {
      ++closings;
      shard->second.clock = std::max(tick(shard->second), operation.number + 1);
    }
    codec::write_change_log_status(status_of(shard), out);
    return results;
  }

  sim_ports::SimExecutor& executor_;
  base::Prng prng_;
  ShardMap shards_;
  std::vector<std::string> map_;
  std::map<std::string, Timestamp> intents_;
  std::uint64_t last_shard_ = 2;
  std::uint64_t sequence_ = 0;

 public:
  Keyspace record{.id = model::kPartitionedFirst, .name = "orders"};
  std::map<codec::ChangeRowId, std::vector<Write>> rows;
  Timestamp complete_after;
  std::int64_t retention_ms = 3'600'000;
  std::int64_t skew_ms = 0;  // of the reading node's clock
  std::uint64_t failures_per_100 = 0;
  std::size_t requests = 0;
  std::size_t closings = 0;
  std::size_t pages = 0;
};

}  // namespace ostraka::changes::testing
