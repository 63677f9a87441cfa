#include "cluster/multi_leader/collector.h"

#include "codec/types/collection.h"

#include <algorithm>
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

}  // namespace

Collector::Collector(const Host& host, model::KeyspaceId keyspace, HorizonOf horizon_of)
    : executor_(host.executor),
      router_(host.router),
      local_(host.executor, host.router, keyspace),
      horizon_of_(std::move(horizon_of)),
      timer_(host.executor.make_timer([this] { begin(); })) {
  timer_->arm(executor_.now());
}

void Collector::rest() {
  const base::Duration took = executor_.now() - began_;
  timer_->arm(executor_.now() +
              std::clamp(current_.has_collected ? took : took * kRestPerFruitlessSweep,
                         kSweepInterval, kSweepRestMax));
}

void Collector::begin() {
  began_ = executor_.now();
  local_.survey([this](const base::Result<codec::CellPage>& status) {
    began_ = executor_.now();
    if (!status.has_value()) {
      rest();
      return;
    }
    current_ = {.horizon = horizon_of_(*status), .latest_change = status->latest_change};
    trim_logs();
    const bool is_unchanged = last_.has_value() && !last_->has_collected &&
                              last_->latest_change == current_.latest_change &&
                              (last_->tombstones == 0 || last_->horizon == current_.horizon);
    is_unchanged ? rest() : scan({});
  });
}

// It uses the horizon of the previous interval. A neighbour may have acknowledged changes that it
// got through a third site, and its own link gets time to read them too.
void Collector::trim_logs() {
  if (executor_.now() < next_trim_at_) {
    return;
  }
  next_trim_at_ = executor_.now() + kTrimInterval;
  const Timestamp until =
      std::exchange(next_trim_until_, std::min(current_.horizon, current_.latest_change));
  if (until <= std::exchange(trimmed_until_, until)) {
    return;
  }
  for (const model::ShardRecord& shard : router_.map().shards(local_.id())) {
    codec::CommandBuilder command;
    command.add(codec::TrimCellLogStep{local_.id(), shard.bounds.lower, until}.encode());
    // After a failure, the next trim or the retention drops the rows.
    local_.ask(std::move(command), [](const base::Result<std::string>& /*results*/) {});
  }
}

void Collector::scan(const std::string& position) {
  local_.scan({.position = position,
               .mode = codec::ScanCellsStep::Mode::garbage,
               .horizon = current_.horizon},
              [this](const base::Result<codec::CellPage>& page) {
                page.has_value() ? collect(*page) : rest();
              });
}

void Collector::collect(const codec::CellPage& page) {
  current_.tombstones += page.tombstones;
  current_.conflicted_keys += page.conflicted_keys;
  const auto go_on = [this, next = page.next](const base::Result<std::string>& collected) {
    if (collected.has_value() && !next.empty()) {
      scan(next);
      return;
    }
    last_ = collected.has_value() ? current_ : last_;
    rest();
  };
  const auto cells = codec::decode_cells(page.cells).value_or(std::vector<codec::NamedCell>());
  if (cells.empty()) {
    go_on(std::string());
    return;
  }
  codec::CommandBuilder command;
  std::string names;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    codec::append_item(names, cells[i].name);
    if (i + 1 == cells.size() || cells[i + 1].key != cells[i].key) {
      command.add(
          codec::CollectCellsStep{local_.id(), cells[i].key, current_.horizon, names}.encode());
      names.clear();
    }
  }
  current_.has_collected = true;
  local_.ask(std::move(command), go_on);
}

}  // namespace ostraka::multi_leader
