#include "gateway/resp/psync/timestamp_writer.h"

#include "codec/cluster/position.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

std::unexpected<base::Error> partial_flush() {
  return base::fail(base::ErrorCode::unsupported, "only some shards of the keyspace were flushed");
}

}  // namespace

TimestampWriter::TimestampWriter(std::string marker, std::string& out, TimestampLimits limits)
    : out_(out), limits_(limits), translator_(std::move(marker), out, limits.has_field_ttls) {}

void TimestampWriter::begin_transaction() {
  if (!std::exchange(is_open_, true)) {
    append_replica_command(out_, {"MULTI"});
    transaction_bytes_ = 0;
  }
}

void TimestampWriter::end_transaction() {
  translator_.end_run();
  if (std::exchange(is_open_, false)) {
    append_replica_command(out_, {"EXEC"});
  }
}

base::Status TimestampWriter::add(std::uint32_t database, const codec::Change& change) {
  begin_transaction();
  if (selected_ != database) {
    selected_ = database;
    translator_.end_run();
    append_replica_command(out_, {"SELECT", std::to_string(database)});
  }
  if (change.kind == codec::ChangeKind::flush) {
    translator_.end_run();
    const bool is_whole = flushes_.empty() && change.key.empty() && change.name.empty();
    is_whole ? append_replica_command(out_, {"FLUSHDB", "ASYNC"}) : note_flush(change);
    return {};
  }
  if (flushes_.empty()) {
    return translate(change);
  }
  codec::append_change(held_, change);
  ++held_count_;
  if (held_.size() > limits_.held_bytes) {
    return base::fail(base::ErrorCode::too_large, "the writes at the timestamp of a FLUSHDB");
  }
  return {};
}

base::Status TimestampWriter::translate(const codec::Change& change) {
  if (transaction_bytes_ >= limits_.transaction_bytes && !translator_.depends_on(change)) {
    end_transaction();
    begin_transaction();
  }
  const std::size_t before = out_.size();
  OSTRAKA_TRY(translator_.add(change));
  transaction_bytes_ += out_.size() - before;
  return {};
}

void TimestampWriter::add_swap(std::uint32_t database, std::uint32_t other) {
  begin_transaction();
  translator_.end_run();
  append_replica_command(out_, {"SWAPDB", std::to_string(database), std::to_string(other)});
}

base::Status TimestampWriter::end_timestamp() {
  if (!flushes_.empty()) {
    OSTRAKA_TRY(write_held());
  }
  end_transaction();
  return {};
}

void TimestampWriter::note_flush(const codec::Change& flush) {
  partition_ = static_cast<model::Partition>(flush.offset);
  flushes_.try_emplace("");
  const std::string lower(flush.key);
  const std::string upper(flush.name);
  const auto end =
      upper.empty()
          ? flushes_.end()
          : flushes_.try_emplace(upper, std::prev(flushes_.upper_bound(upper))->second).first;
  if (upper.empty() || lower < upper) {
    flushes_.erase(flushes_.lower_bound(lower), end);
    flushes_.emplace(lower, held_count_);
  }
}

std::size_t TimestampWriter::flushed_at(base::ByteView key) const {
  std::string position;
  codec::append_position(position, partition_, key);
  return std::prev(flushes_.upper_bound(position))->second.value_or(0);
}

base::Status TimestampWriter::write_held() {
  if (!std::ranges::all_of(flushes_, [](const auto& range) { return range.second.has_value(); })) {
    return partial_flush();
  }
  append_replica_command(out_, {"FLUSHDB", "ASYNC"});
  codec::ChangeReader changes(held_);
  for (std::size_t number = 0; number < held_count_; ++number) {
    codec::Change change;
    OSTRAKA_TRY(changes.next(change));
    const bool survives = number >= flushed_at(change.key);
    if (change.kind == codec::ChangeKind::rename &&
        survives != (number >= flushed_at(change.name))) {
      return partial_flush();
    }
    OSTRAKA_TRY(survives ? translate(change) : base::Status());
  }
  flushes_.clear();
  held_ = {};
  held_count_ = 0;
  return {};
}

}  // namespace ostraka::gateway::resp
