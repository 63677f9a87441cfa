#include "routing/changes/streams.h"

#include "routing/changes/internal/tracker.h"

#include <algorithm>
#include <utility>

namespace ostraka::changes {

Streams::Streams(port::Executor& executor, Shards& shards, StreamOptions options)
    : executor_(executor),
      shards_(shards),
      options_(options),
      timer_(executor.make_timer([this] { evict_parked(); })) {}

std::unique_ptr<Reader> Streams::open(const Keyspace& keyspace, Start start) {
  const auto parked = std::ranges::find_if(
      parked_, [&](const Parked& each) { return each.reader->continues_at(keyspace.id, start); });
  if (parked != parked_.end()) {
    std::unique_ptr<Reader> reader = std::move(parked->reader);
    parked_.erase(parked);
    return reader;
  }
  std::erase_if(trackers_, [](const auto& each) { return each.second.expired(); });
  // A tracker follows its database through migrations, and is then still stored under the old ID.
  const model::KeyspaceId holder = holder_of(shards_, keyspace.id);
  const auto running = std::ranges::find_if(trackers_, [this, holder](const auto& each) {
    const std::shared_ptr<Tracker> tracker = each.second.lock();
    return holder_of(shards_, tracker->keyspace()) == holder && !tracker->error().has_value();
  });
  std::shared_ptr<Tracker> tracker = running == trackers_.end() ? nullptr : running->second.lock();
  if (tracker == nullptr) {
    tracker = std::make_shared<Tracker>(executor_, shards_, keyspace);
    trackers_[keyspace.id] = tracker;
  }
  return std::make_unique<Reader>(std::move(tracker), start, options_.reader_bytes);
}

void Streams::park(std::unique_ptr<Reader> reader) {
  reader->reset_requests();
  parked_.push_back({.reader = std::move(reader), .until = executor_.now() + options_.parked_for});
  evict_parked();
}

void Streams::evict_parked() {
  // Counted anew, because pages keep arriving for a parked reader.
  std::size_t bytes = 0;
  for (const Parked& each : parked_) {
    bytes += each.reader->held_bytes();
  }
  const base::Instant now = executor_.now();
  while (!parked_.empty() &&
         (parked_.front().until <= now || parked_.size() > options_.parked_max ||
          bytes > options_.parked_bytes_max)) {
    bytes -= parked_.front().reader->held_bytes();
    parked_.pop_front();
  }
  timer_->arm(parked_.empty() ? base::Instant::never() : parked_.front().until);
}

std::vector<StreamStatus> Streams::status() const {
  std::vector<StreamStatus> all;
  for (const auto& [keyspace, each] : trackers_) {
    const std::shared_ptr<Tracker> tracker = each.lock();
    if (tracker != nullptr && !tracker->error().has_value()) {
      all.push_back(tracker->status());
    }
  }
  return all;
}

}  // namespace ostraka::changes
