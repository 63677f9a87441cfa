#include "platform/engine_fetch/pooled_cache.h"

#include "base/assert.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

namespace ostraka::engine_fetch {
namespace {

using Outcome = port::EngineFetch::Outcome;

// A job reports its misses together, so a longer job delays its first miss for longer.
constexpr std::size_t kMissesPerJobMax = 8;
// A larger fetch would hold up the reactor's other reads, which do not take turns.
constexpr std::size_t kMissesOnReactorMax = 16;

struct Request {
  // Constant, and therefore safe to read on pool threads.
  port::EngineMisses misses;
  std::size_t read_ahead_bytes = 0;

  port::Closure on_done;  // null once called or cancelled
  std::size_t finished = 0;
  bool has_failed = false;
  Outcome outcome = Outcome::pending;
};

// The misses [next, end) of a request.
struct Misses {
  std::shared_ptr<Request> request;
  std::size_t next = 0;
  std::size_t end = 0;
};

class Fetch final : public port::EngineFetch {
 public:
  explicit Fetch(std::shared_ptr<Request> request) : request_(std::move(request)) {}
  ~Fetch() override { request_->on_done = nullptr; }
  [[nodiscard]] Outcome outcome() const override { return request_->outcome; }

 private:
  std::shared_ptr<Request> request_;
};

struct JobItem {
  std::shared_ptr<Request> request;
  std::size_t miss = 0;
  bool is_read = false;  // set by the pool thread
};

struct Job {
  std::shared_ptr<const PooledCache::Reader> reader;
  std::vector<JobItem> items;

  void run() {
    for (JobItem& item : items) {
      item.is_read = (*reader)(item.request->misses[item.miss], item.request->read_ahead_bytes);
    }
  }
};

}  // namespace

class PooledCache::Queue : public std::enable_shared_from_this<Queue> {
 public:
  Queue(port::Executor& executor, const PooledCache& cache)
      : executor_(executor),
        reader_(cache.reader_),
        reactor_reader_(cache.reactor_reader_),
        files_(reactor_reader_ ? dynamic_cast<port::FileReader*>(&executor) : nullptr) {
    const Lanes lanes = cache.lanes_;
    OSTRAKA_ASSERT(lanes.count > 0, "fetches need a lane");
    for (unsigned i = lanes.count; i > 0; --i) {
      idle_lanes_.push_back(lanes.first + i - 1);
    }
  }

  void add(std::shared_ptr<Request> request) {
    const std::size_t count = request->misses.size();
    if (files_ != nullptr && count <= kMissesOnReactorMax && files_->can_read()) {
      for (std::size_t miss = 0; miss < count; ++miss) {
        start_on_reactor({.request = request, .next = miss, .end = miss + 1});
      }
    } else {
      leave_to_lanes({.request = std::move(request), .next = 0, .end = count});
    }
  }

  void close() {
    is_closed_ = true;
    waiting_.clear();
  }

 private:
  void start_on_reactor(const Misses& one) {
    auto done = [self = shared_from_this(), one](bool is_read) {
      is_read ? self->finish_miss(*one.request, true) : self->leave_to_lanes(one);
    };
    if (!reactor_reader_(*files_, one.request->misses[one.next], std::move(done))) {
      leave_to_lanes(one);
    }
  }

  void leave_to_lanes(Misses misses) {
    if (!is_closed_) {
      waiting_misses_ += misses.end - misses.next;
      waiting_.push_back(std::move(misses));
      post_dispatch();
    }
  }

  void post_dispatch() {
    if (!waiting_.empty() && !idle_lanes_.empty() && !std::exchange(is_posted_, true)) {
      executor_.post_end_of_turn([self = shared_from_this()] { self->dispatch(); });
    }
  }

  void dispatch() {
    is_posted_ = false;
    while (!waiting_.empty() && !idle_lanes_.empty()) {
      const std::size_t share = (waiting_misses_ + idle_lanes_.size() - 1) / idle_lanes_.size();
      std::vector<JobItem> items = take(std::min(share, kMissesPerJobMax));
      if (!items.empty()) {
        start(std::make_unique<Job>(reader_, std::move(items)));
      }
    }
  }

  [[nodiscard]] std::vector<JobItem> take(std::size_t count) {
    std::vector<JobItem> items;
    while (items.size() < count && !waiting_.empty()) {
      Misses misses = std::move(waiting_.front());
      waiting_.pop_front();
      if (misses.request->on_done == nullptr) {
        waiting_misses_ -= misses.end - misses.next;
        continue;
      }
      --waiting_misses_;
      items.push_back({.request = misses.request, .miss = misses.next++});
      if (misses.next < misses.end) {
        waiting_.push_back(std::move(misses));
      }
    }
    return items;
  }

  // The lane that became idle last is used first, so a light load starts few threads.
  void start(std::unique_ptr<Job> job) {
    const unsigned lane = idle_lanes_.back();
    idle_lanes_.pop_back();
    Job* const running = job.get();
    executor_.run_blocking(
        lane, [running] { running->run(); },
        [self = shared_from_this(), lane, job = std::move(job)] { self->finish(lane, *job); });
  }

  void finish(unsigned lane, const Job& job) {
    idle_lanes_.push_back(lane);
    post_dispatch();
    for (const JobItem& item : job.items) {
      finish_miss(*item.request, item.is_read);
    }
  }

  void finish_miss(Request& request, bool is_read) const {
    request.has_failed = request.has_failed || !is_read;
    // A callback may cancel other fetches, or destroy the engine.
    if (++request.finished == request.misses.size() && request.on_done != nullptr && !is_closed_) {
      request.outcome = request.has_failed ? Outcome::failed : Outcome::fetched;
      request.misses.clear();  // releases their snapshots
      std::exchange(request.on_done, nullptr)();
    }
  }

  port::Executor& executor_;
  const std::shared_ptr<const Reader> reader_;
  const ReactorReader reactor_reader_;
  port::FileReader* const files_;  // null: only the lanes read
  std::deque<Misses> waiting_;     // that no lane has taken
  std::size_t waiting_misses_ = 0;
  std::vector<unsigned> idle_lanes_;
  bool is_posted_ = false;
  bool is_closed_ = false;
};

class PooledCache::OfOtherReactor final : public port::EngineCache {
 public:
  OfOtherReactor(PooledCache& cache, port::Executor& executor)
      : cache_(cache), queue_(std::make_shared<Queue>(executor, cache)) {}
  ~OfOtherReactor() override { queue_->close(); }

  std::unique_ptr<port::EngineFetch> fetch(port::EngineMisses misses, std::size_t read_ahead_bytes,
                                           port::Closure on_done) override {
    return cache_.start_fetch(*queue_, std::move(misses), read_ahead_bytes, std::move(on_done));
  }
  [[nodiscard]] bool may_miss() const override { return cache_.may_miss(); }
  [[nodiscard]] port::EngineCacheCounters counters() const override { return cache_.counters(); }
  std::unique_ptr<port::EngineCache> for_reactor(port::Executor& executor) override {
    return cache_.for_reactor(executor);
  }

 private:
  PooledCache& cache_;
  std::shared_ptr<Queue> queue_;
};

PooledCache::PooledCache(port::Executor& executor, Lanes lanes, Reader reader,
                         ReactorReader reactor_reader)
    : lanes_(lanes),
      reader_(std::make_shared<const Reader>(std::move(reader))),
      reactor_reader_(std::move(reactor_reader)),
      queue_(std::make_shared<Queue>(executor, *this)) {}

PooledCache::~PooledCache() { queue_->close(); }

std::unique_ptr<port::EngineFetch> PooledCache::fetch(port::EngineMisses misses,
                                                      std::size_t read_ahead_bytes,
                                                      port::Closure on_done) {
  return start_fetch(*queue_, std::move(misses), read_ahead_bytes, std::move(on_done));
}

port::EngineCacheCounters PooledCache::counters() const {
  return {
      .fetches = fetches_, .fetched_misses = fetched_misses_, .blocking_reads = blocking_reads_};
}

std::unique_ptr<port::EngineCache> PooledCache::for_reactor(port::Executor& executor) {
  return std::make_unique<OfOtherReactor>(*this, executor);
}

std::unique_ptr<port::EngineFetch> PooledCache::start_fetch(Queue& queue, port::EngineMisses misses,
                                                            std::size_t read_ahead_bytes,
                                                            port::Closure on_done) {
  OSTRAKA_ASSERT(!misses.empty(), "a fetch of nothing would never end");
  ++fetches_;
  fetched_misses_ += misses.size();
  auto request = std::make_shared<Request>(std::move(misses), read_ahead_bytes, std::move(on_done));
  queue.add(request);
  return std::make_unique<Fetch>(std::move(request));
}

std::unexpected<base::Error> PooledCache::missed(port::EngineMiss miss) {
  if (recorded_misses().size() < port::kEngineMissesMax) {
    recorded_misses().push_back(std::move(miss));
  }
  return base::fail(base::ErrorCode::not_in_memory);
}

}  // namespace ostraka::engine_fetch
