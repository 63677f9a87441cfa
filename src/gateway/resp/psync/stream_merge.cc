#include "gateway/resp/psync/stream_merge.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace ostraka::gateway::resp {

const changes::Event* StreamMerge::Source::next() const {
  return taken < batch.events.size() ? &batch.events[taken] : nullptr;
}

StreamMerge::StreamMerge(changes::Streams& streams, const FollowedDatabases& databases,
                         codec::Timestamp timestamp, std::function<void()> on_progress)
    : finished_(timestamp), on_progress_(std::move(on_progress)) {
  const auto start = changes::Start::after(changes::ChangeId::end_of(timestamp));
  for (const FollowedDatabase& database : databases) {
    sources_.push_back({.database = database, .reader = streams.open(database.keyspace, start)});
  }
}

codec::Timestamp StreamMerge::earliest_of(const Source& source) const {
  if (const changes::Event* const event = source.next()) {
    return event->id.timestamp;
  }
  const std::optional<changes::ChangeId> position = source.reader->position();
  return (position.has_value() ? position->finished_timestamp() : finished_) + 1;
}

base::Result<bool> StreamMerge::step(TimestampWriter& writer) {
  codec::Timestamp earliest = std::numeric_limits<codec::Timestamp>::max();
  for (const Source& source : sources_) {
    earliest = std::min(earliest, earliest_of(source));
  }
  if (earliest > finished_ + 1) {
    OSTRAKA_TRY(writer.end_timestamp());
    finished_ = earliest - 1;
    return true;
  }
  for (Source& source : sources_) {
    const changes::Event* const event = source.next();
    if (event == nullptr || event->id.timestamp != earliest) {
      continue;
    }
    if (event->change.kind != codec::ChangeKind::swap) {
      ++source.taken;
      OSTRAKA_TRY(writer.add(source.database.target, event->change));
      return true;
    }
    if (base::Result<bool> swapped = write_swap(source, writer); swapped.value_or(true)) {
      return swapped;
    }
  }
  return refill();
}

base::Result<bool> StreamMerge::write_swap(Source& source, TimestampWriter& writer) {
  const changes::Event& swap = *source.next();
  const auto other = std::ranges::find(sources_, swap.change.offset, [](const Source& each) {
    return std::uint64_t{each.database.keyspace.id.value()};
  });
  if (other == sources_.end() || earliest_of(*other) > swap.id.timestamp) {
    return base::fail(base::ErrorCode::unsupported,
                      "SWAPDB exchanged a database with one that the replica does not follow");
  }
  const changes::Event* const match = other->next();
  if (match == nullptr || match->change.kind != codec::ChangeKind::swap ||
      match->change.offset != source.database.keyspace.id.value()) {
    return false;
  }
  ++source.taken;
  if (&*other != &source) {
    ++other->taken;
    writer.add_swap(source.database.target, other->database.target);
  }
  return true;
}

base::Result<bool> StreamMerge::refill() {
  bool has_progress = false;
  for (Source& source : sources_) {
    if (source.next() != nullptr) {
      continue;
    }
    const codec::Timestamp before = earliest_of(source);
    source.batch = {};
    source.taken = 0;
    OSTRAKA_TRY(source.reader->take(source.batch, {}));
    source.reader->wait([this] { on_progress_(); });
    has_progress = has_progress || source.next() != nullptr || earliest_of(source) > before;
  }
  return has_progress;
}

std::size_t StreamMerge::held_bytes() const {
  std::size_t bytes = 0;
  for (const Source& source : sources_) {
    bytes += source.batch.bytes + source.reader->held_bytes();
  }
  return bytes;
}

}  // namespace ostraka::gateway::resp
