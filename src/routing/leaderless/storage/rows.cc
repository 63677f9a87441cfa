#include "routing/leaderless/storage/rows.h"

#include "codec/cluster/position.h"
#include "routing/leaderless/environment.h"

#include <utility>

namespace ostraka::leaderless {
namespace {

// Each gap stands for about a thousand deleted rows.
constexpr int kGapsOfVisitMax = 8;

std::string prefix_of_keyspace(std::uint32_t keyspace) {
  return big_endian((std::uint64_t{kRowsKeyspace.value()} << 32U) | keyspace,
                    sizeof(std::uint64_t));
}

}  // namespace

port::FamilyRange stored_rows() {
  return {.family = port::Family::data,
          .lower = prefix_of_keyspace(0),
          .upper = prefix_of_keyspace(kRowsKeyspace.value())};
}

std::string big_endian(std::uint64_t number, std::size_t bytes) {
  std::string text(bytes, '\0');
  for (; bytes > 0; number >>= 8U) {
    text[--bytes] = static_cast<char>(number);
  }
  return text;
}

std::uint64_t from_big_endian(base::ByteView bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) {
    number = (number << 8U) | static_cast<unsigned char>(byte);
  }
  return number;
}

std::string row_prefix(model::KeyspaceId keyspace, RowKind kind) {
  return prefix_of_keyspace(keyspace.value()) + static_cast<char>(kind);
}

std::string record_row(model::KeyspaceId keyspace, base::ByteView key) {
  std::string row = row_prefix(keyspace, RowKind::record);
  row.reserve(row.size() + codec::kRingHashBytes + key.size());
  codec::append_position(row, model::Partition::ring, key);
  return row;
}

std::string due_row(model::KeyspaceId keyspace, std::uint64_t due, base::ByteView key) {
  return row_prefix(keyspace, RowKind::due).append(big_endian(due, sizeof due)).append(key);
}

std::string numbered_row(model::KeyspaceId keyspace, RowKind kind, std::uint32_t number) {
  return row_prefix(keyspace, kind).append(big_endian(number, sizeof number));
}

port::FamilyRange rows_of(model::KeyspaceId keyspace) {
  return {.family = port::Family::data,
          .lower = prefix_of_keyspace(keyspace.value()),
          .upper = prefix_of_keyspace(keyspace.value() + 1)};
}

port::FamilyRange rows_of(model::KeyspaceId keyspace, RowKind kind) {
  port::FamilyRange range{.family = port::Family::data,
                          .lower = row_prefix(keyspace, kind),
                          .upper = row_prefix(keyspace, kind)};
  ++range.upper.back();
  return range;
}

RowIterator::RowIterator(port::Engine& engine, model::KeyspaceId keyspace, RowKind kind)
    : engine_(engine), prefix_(row_prefix(keyspace, kind)), range_(rows_of(keyspace, kind)) {
  range_.yields_at_tombstones = true;
  rows_ = engine.iterate(range_);
}

base::Result<std::string> RowIterator::visit(base::ByteView from, base::ByteView end,
                                             const Visit& visit) {
  int gaps = 0;
  for (rows_->seek(prefix_ + std::string(from)); rows_->valid(); rows_->next()) {
    const base::ByteView name = rows_->key().substr(prefix_.size());
    if (!end.empty() && name >= end) {
      break;
    }
    if (rows_->is_in_tombstone_run() ? ++gaps > kGapsOfVisitMax : !visit(name, rows_->value())) {
      return std::string(name);
    }
  }
  OSTRAKA_TRY(rows_->status());
  return std::string();
}

base::Result<std::string> RowIterator::visit_part(base::ByteView from, base::ByteView end,
                                                  const Visit& visit) {
  base::Result<std::string> stopped = this->visit(from, end, visit);
  if (stopped.has_value() || stopped.error().code != base::ErrorCode::not_in_memory) {
    return stopped;
  }
  all_in_memory_ = std::unexpected(std::move(stopped).error());
  rows_ = engine_.iterate(range_);  // an iterator does not survive a miss
  return std::string();
}

base::Status RowIterator::visit_all(const Visit& visit) {
  std::string from;
  do {
    OSTRAKA_ASSIGN(from, this->visit(from, {}, visit));
  } while (!from.empty());
  return {};
}

}  // namespace ostraka::leaderless
