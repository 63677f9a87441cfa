#include "storage/tables/table_fetcher.h"

#include "storage/tables/read/fetch_plan.h"

#include <algorithm>
#include <set>
#include <utility>

namespace ostraka::tables {
namespace {

// One block from each run.
constexpr std::size_t kSmallFetchRequests = 8;

std::vector<unsigned> lanes_from(unsigned first, unsigned count) {
  std::vector<unsigned> lanes;
  for (unsigned i = count; i > 0; --i) {
    lanes.push_back(first + i - 1);
  }
  return lanes;
}

}  // namespace

struct TableFetcher::Waiter {
  std::size_t pending = 0;
  bool has_failed = false;
  std::set<BlockId> read_ahead;  // the loads that may fail
  Blocks held;
  std::unique_ptr<port::EngineFetch> local;
  port::Closure on_done;

  void finish_part(bool has_succeeded) {
    has_failed = has_failed || !has_succeeded;
    if (--pending == 0) {
      std::exchange(on_done, nullptr)();
    }
  }
};

class TableFetcher::Fetch final : public port::EngineFetch {
 public:
  explicit Fetch(std::shared_ptr<Waiter> waiter) : waiter_(std::move(waiter)) {}
  [[nodiscard]] Outcome outcome() const override {
    return waiter_->pending > 0  ? Outcome::pending
           : waiter_->has_failed ? Outcome::failed
                                 : Outcome::fetched;
  }

 private:
  std::shared_ptr<Waiter> waiter_;
};

TableFetcher::TableFetcher(port::Executor& executor, std::shared_ptr<TableCache> tables,
                           port::EngineCache* local)
    : executor_(executor), tables_(std::move(tables)), local_(local) {
  disk_.idle_lanes = lanes_from(kFirstDiskLane, kDiskLanes);
  store_.idle_lanes = lanes_from(kFirstStoreLane, kStoreLanes);
}

std::unique_ptr<port::EngineCache> TableFetcher::for_reactor(port::Executor& executor) {
  auto other = std::make_unique<TableFetcher>(executor, tables_, nullptr);
  other->own_local_ = local_ == nullptr ? nullptr : local_->for_reactor(executor);
  other->local_ = other->own_local_.get();
  return other;
}

port::EngineCacheCounters TableFetcher::counters() const {
  return local_ == nullptr ? port::EngineCacheCounters() : local_->counters();
}

std::unique_ptr<port::EngineFetch> TableFetcher::fetch(port::EngineMisses misses,
                                                       std::size_t read_ahead_bytes,
                                                       port::Closure on_done) {
  const auto waiter = std::make_shared<Waiter>();
  waiter->on_done = std::move(on_done);
  std::vector<PlannedRequest> plan = plan_fetch(*tables_, misses, read_ahead_bytes);
  for (PlannedRequest& planned : plan) {
    const BlockId id = planned.request.id();
    const auto [load, is_new] =
        loads_.try_emplace(id, std::make_shared<const BlockRequest>(std::move(planned.request)));
    load->second.waiters.emplace_back(waiter);
    ++waiter->pending;
    if (!planned.is_needed) {
      waiter->read_ahead.insert(id);
    }
    if (is_new) {
      Source& source = tables_->is_on_disk(id) ? disk_ : store_;
      (plan.size() <= kSmallFetchRequests ? source.small : source.large).push_back(id);
    }
  }
  std::erase_if(misses, [](const port::EngineMiss& miss) {
    return miss.kind == port::EngineMiss::Kind::table_block;
  });
  if (!misses.empty()) {
    ++waiter->pending;
    auto on_local = [weak = std::weak_ptr(waiter)] {
      if (const std::shared_ptr<Waiter> own = weak.lock()) {
        own->finish_part(own->local == nullptr ||
                         own->local->outcome() == port::EngineFetch::Outcome::fetched);
      }
    };
    if (local_ != nullptr) {
      waiter->local = local_->fetch(std::move(misses), read_ahead_bytes, std::move(on_local));
    } else {
      executor_.post(std::move(on_local));  // only pauses
    }
  }
  dispatch(disk_);
  dispatch(store_);
  return std::make_unique<Fetch>(waiter);
}

void TableFetcher::dispatch(Source& source) {
  while (!source.idle_lanes.empty() && !(source.small.empty() && source.large.empty())) {
    std::deque<BlockId>& queue = source.small.empty() ? source.large : source.small;
    const auto load = loads_.find(queue.front());
    queue.pop_front();
    if (std::ranges::all_of(load->second.waiters, &std::weak_ptr<Waiter>::expired)) {
      loads_.erase(load);
    } else {
      start(source, load->second);
    }
  }
}

void TableFetcher::start(Source& source, const Load& load) {
  const unsigned lane = source.idle_lanes.back();
  source.idle_lanes.pop_back();
  const auto blocks = std::make_shared<base::Result<Blocks>>();
  executor_.run_blocking(
      lane,
      [tables = tables_, request = load.request, blocks, is_on_disk = &source == &disk_] {
        *blocks =
            is_on_disk ? tables->fetch_from_disk(*request) : tables->fetch_from_store(*request);
      },
      guard_.wrap([this, &source, lane, id = load.request->id(), blocks] {
        source.idle_lanes.push_back(lane);
        const bool was_evicted = blocks->has_value() && (*blocks)->empty();
        if (was_evicted) {
          store_.small.push_back(id);
        }
        dispatch(disk_);
        dispatch(store_);
        if (!was_evicted) {
          finish(id, *blocks);
        }
      }));
}

// A callback may cancel other fetches and start new ones.
void TableFetcher::finish(const BlockId& id, const base::Result<Blocks>& blocks) {
  const auto load = loads_.extract(id);
  for (const std::weak_ptr<Waiter>& each : load.mapped().waiters) {
    if (const std::shared_ptr<Waiter> waiter = each.lock()) {
      if (blocks.has_value()) {
        waiter->held.insert(waiter->held.end(), blocks->begin(), blocks->end());
      }
      waiter->finish_part(blocks.has_value() || waiter->read_ahead.contains(id));
    }
  }
}

}  // namespace ostraka::tables
