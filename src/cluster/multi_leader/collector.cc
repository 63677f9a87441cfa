#include "cluster/multi_leader/collector.h"

#include "codec/types/collection.h"
#include "port/task/wait.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::multi_leader {
namespace {

constexpr base::Duration kSweepInterval = base::Duration::seconds(5);
// While a site is away, tombstones pile up and each sweep only counts them.
constexpr std::int64_t kRestPerFruitlessSweep = 20;
// The status also reveals an unsafe recovery, which must not wait long.
constexpr base::Duration kSweepRestMax = base::Duration::seconds(60);
// Each trim is a range deletion, which slows reads.
constexpr base::Duration kTrimInterval = base::Duration::seconds(60);

// One operation per key.
codec::CommandBuilder collect_command(model::KeyspaceId keyspace,
                                      const std::vector<codec::NamedCell>& cells,
                                      Timestamp horizon) {
  codec::CommandBuilder command;
  std::string names;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    codec::append_item(names, cells[i].name);
    if (i + 1 == cells.size() || cells[i + 1].key != cells[i].key) {
      command.add(codec::CollectCellsStep{keyspace, cells[i].key, horizon, names}.encode());
      names.clear();
    }
  }
  return command;
}

}  // namespace

Collector::Collector(const Host& host, model::KeyspaceId keyspace, HorizonOf horizon_of)
    : executor_(host.executor),
      router_(host.router),
      local_(host.executor, host.router, keyspace),
      horizon_of_(std::move(horizon_of)) {
  tasks_.spawn(run());
}

port::Task<> Collector::run() {
  co_await port::yield();  // the caller may be a callback of the meta shard
  for (;;) {
    const base::Result<codec::CellPage> status = co_await local_.read_status();
    if (!status.has_value()) {
      co_await port::delay(kSweepInterval);
      continue;
    }
    const base::Instant began = executor_.now();
    Sweep sweep{.horizon = horizon_of_(*status), .latest_change = status->latest_change};
    trim_logs(sweep);
    const bool is_unchanged = last_.has_value() && !last_->has_collected &&
                              last_->latest_change == sweep.latest_change &&
                              (last_->tombstones == 0 || last_->horizon == sweep.horizon);
    if (!is_unchanged) {
      const base::Status collected = co_await collect(&sweep);
      last_ = collected.has_value() ? sweep : last_;
    }
    const base::Duration took = executor_.now() - began;
    const base::Duration rest = sweep.has_collected ? took : took * kRestPerFruitlessSweep;
    co_await port::delay(std::clamp(rest, kSweepInterval, kSweepRestMax));
  }
}

port::Task<base::Status> Collector::collect(Sweep* sweep) {
  const codec::ScanCellsStep step{.mode = codec::ScanCellsStep::Mode::garbage,
                                  .horizon = sweep->horizon};
  std::string position;
  do {
    OSTRAKA_CO_ASSIGN(const codec::CellPage page, co_await local_.scan(position, step));
    sweep->tombstones += page.tombstones;
    sweep->conflicted_keys += page.conflicted_keys;
    const auto cells = codec::decode_cells(page.cells).value_or(std::vector<codec::NamedCell>());
    if (!cells.empty()) {
      sweep->has_collected = true;
      OSTRAKA_CO_TRY(co_await local_.call(collect_command(local_.id(), cells, sweep->horizon)));
    }
    position = page.next;
  } while (!position.empty());
  co_return {};
}

// It uses the horizon of the previous interval. A neighbour may have acknowledged changes that it
// got through a third site, and its own link gets time to read them too.
void Collector::trim_logs(const Sweep& sweep) {
  if (executor_.now() < next_trim_at_) {
    return;
  }
  next_trim_at_ = executor_.now() + kTrimInterval;
  const Timestamp until =
      std::exchange(next_trim_until_, std::min(sweep.horizon, sweep.latest_change));
  if (until <= std::exchange(trimmed_until_, until)) {
    return;
  }
  for (const model::ShardRecord& shard : router_.map().shards(local_.id())) {
    codec::CommandBuilder command;
    command.add(codec::TrimCellLogStep{local_.id(), shard.bounds.lower, until}.encode());
    // After a failure, the next trim or the retention drops the rows.
    tasks_.spawn(local_.call(std::move(command)),
                 [](const base::Result<std::string>& /*results*/) {});
  }
}

}  // namespace ostraka::multi_leader
