#include "routing/router/sharded/flush_scatter.h"

#include "codec/command/result_value.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::router {

using codec::OpCode;

FlushScatter::FlushScatter(const std::vector<codec::Operation>& operations) {
  for (const codec::Operation& operation : operations) {
    parts_.push_back({.keyspace = operation.keyspace, .removed = {}});
  }
}

bool FlushScatter::skip_removed(const Part& part, std::string& begin) {
  for (;;) {
    const auto behind = part.removed.upper_bound(begin);
    if (behind == part.removed.begin()) {
      return true;
    }
    const std::string& end = std::prev(behind)->second;
    if (end.empty()) {
      return false;
    }
    if (end <= begin) {
      return true;
    }
    begin = end;
  }
}

base::Result<std::vector<ShardSubrequest>> FlushScatter::next_requests(const ShardMap& map,
                                                                       RouteFinder& /*finder*/) {
  std::vector<ShardSubrequest> pieces;
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    const Part& part = parts_[i];
    if (map.keyspace(part.keyspace) == nullptr) {
      return base::fail(base::ErrorCode::not_found, "the database was removed");
    }
    if (map.shards(part.keyspace).empty()) {
      return base::fail(base::ErrorCode::stale_epoch, "no shard has these keys yet");
    }
    add_requests(part, i, map, pieces);
  }
  return pieces;
}

void FlushScatter::add_requests(const Part& part, std::size_t number, const ShardMap& map,
                                std::vector<ShardSubrequest>& pieces) const {
  for (const model::ShardRecord& shard : map.shards(part.keyspace)) {
    std::string begin = shard.bounds.lower;
    if (!skip_removed(part, begin) ||
        (!shard.bounds.upper.empty() && begin >= shard.bounds.upper)) {
      continue;
    }
    codec::CommandBuilder builder;
    builder.add({.code = OpCode::flush_keyspace, .keyspace = part.keyspace});
    // If `begin` is in another shard, the whole command is refused. Otherwise the count reports the
    // shard's upper bound.
    builder.add({.code = OpCode::count, .keyspace = part.keyspace, .key = begin});
    pieces.push_back({.shard = shard.id,
                      .command = builder.take(),
                      .operations = {number},
                      .begin = std::move(begin)});
  }
}

// The results are `ok`, then either an integer or an array of a position and an integer.
base::Status FlushScatter::take(const ShardSubrequest& piece, base::ByteView results) {
  codec::ResultReader reader(results);
  codec::ResultValue value;
  OSTRAKA_ASSIGN(const bool has_first, reader.next(value));
  const bool is_removed = has_first && value.kind == codec::ValueKind::ok;
  OSTRAKA_ASSIGN(const bool has_count, reader.next(value));
  std::string end;
  if (has_count && value.kind == codec::ValueKind::array) {
    OSTRAKA_TRY(reader.next(value));
    end = value.bytes;
  }
  if (!is_removed || !has_count) {
    return base::fail(base::ErrorCode::malformed, "the answer to a flush");
  }
  parts_[piece.operations.front()].removed.insert_or_assign(piece.begin, std::move(end));
  return {};
}

std::string FlushScatter::results() const {
  std::string all;
  codec::ResultWriter writer(all);
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    writer.ok();
  }
  return all;
}

std::string FlushScatter::rest() const {
  codec::CommandBuilder builder;
  for (const Part& part : parts_) {
    builder.add({.code = OpCode::flush_keyspace, .keyspace = part.keyspace});
  }
  return builder.take();
}

bool FlushScatter::is_partly_done() const {
  return std::ranges::any_of(parts_, [](const Part& part) { return !part.removed.empty(); });
}

}  // namespace ostraka::router
