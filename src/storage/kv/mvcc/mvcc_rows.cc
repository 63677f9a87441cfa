// A cursor consists of the row kind and the resume key. The position only selects the shard: it may
// be past the cursor, and it advances when a shard has no more rows.
#include "storage/kv/mvcc/mvcc_rows.h"

#include "codec/changes/changed_rows.h"
#include "codec/txn/read_steps.h"
#include "storage/kv/mvcc/version_key.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/versioned/key.h"
#include "storage/versioned/record.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

using codec::RowKind;
using RowInterval = std::pair<std::string, std::string>;

// Clients wait while a page is built, so a page takes a fraction of a millisecond.
constexpr std::size_t kPageRowsMax = 500;
constexpr std::size_t kRowPageBytesMax = std::size_t{64} << 10;
// A seek or a lookup takes about as long as reading this many consecutive rows.
constexpr std::size_t kRowsOfSeek = 4;

bool is_old_version(RowKind kind) { return kind >= RowKind::old_record; }

RowInterval interval_of(RowKind kind, const model::ShardBounds& bounds) {
  if (is_old_version(kind)) {
    return old_version_interval(
        kind == RowKind::old_record ? OldVersionKind::record : OldVersionKind::element, bounds);
  }
  return kind == RowKind::record ? stored_interval(bounds) : element_interval(bounds);
}

// For one generation of an unsharded keyspace.
RowInterval interval_of(RowKind kind, versioned::KeyPrefix prefix) {
  RowInterval interval;
  versioned::append_prefix(interval.first, prefix);
  if (kind == RowKind::record) {
    versioned::append_prefix_end(interval.second, prefix);
    return interval;
  }
  const char letter = kind == RowKind::element      ? kElementRow
                      : kind == RowKind::old_record ? static_cast<char>(OldVersionKind::record)
                                                    : static_cast<char>(OldVersionKind::element);
  return {interval.first + letter, interval.first + static_cast<char>(letter + 1)};
}

// `record` is none if the key did not exist.
base::Status append_summary(std::string& summaries, base::ByteView key,
                            std::optional<base::ByteView> record) {
  codec::KeySummary summary{.key = key};
  std::string elements;
  if (record.has_value()) {
    OSTRAKA_ASSIGN(const versioned::Record decoded, versioned::decode_record(*record));
    summary.is_collection = decoded.header.type != 0;
    if (summary.is_collection && is_row_encoded(decoded.value)) {
      OSTRAKA_ASSIGN(const CollectionHeader header, decode_collection_header(decoded.value));
      append_rows_of(elements, key, header);
      summary.elements = elements;
    }
  }
  codec::append_key_summary(summaries, summary);
  return {};
}

class RowPageBuilder {
 public:
  RowPageBuilder(MvccView& view, const codec::MvccRowsStep& step, RowKind kind,
                 codec::RowSelection selection)
      : view_(view),
        selection_(std::move(selection)),
        timestamp_(step.timestamp),
        after_(step.old_versions_after <= 0 ? timestamp_
                                            : std::min(step.old_versions_after, timestamp_)),
        kind_(kind),
        from_(step.cursor.substr(std::min<std::size_t>(step.cursor.size(), 1))),
        position_(step.position) {}

  base::Status tell(codec::ResultWriter& out) {
    const std::optional<model::ShardBounds>& bounds = view_.state.meta.extent.bounds();
    OSTRAKA_ASSIGN(const bool has_more,
                   bounds.has_value() ? add_sharded_intervals(*bounds) : add_of_unsharded());
    std::string cursor = static_cast<char>(kind_) + from_;
    if (!has_more) {
      position_.clear();
      const std::optional<RowKind> next = next_kind();
      cursor = next.has_value() ? std::string(1, static_cast<char>(*next)) : std::string();
    }
    codec::write_mvcc_rows({.kind = kind_, .rows = rows_, .position = position_, .cursor = cursor},
                           out);
    return {};
  }

 private:
  [[nodiscard]] std::optional<RowKind> next_kind() const {
    if (kind_ == RowKind::record) {
      return RowKind::element;
    }
    if (kind_ < RowKind::old_element && after_ < timestamp_) {
      return kind_ == RowKind::element ? RowKind::old_record : RowKind::old_element;
    }
    return kind_ == RowKind::old_keyspaces || view_.state.options.learns_bounds
               ? std::nullopt
               : std::optional(RowKind::old_keyspaces);
  }

  // These functions return whether more rows of the current kind may remain.
  base::Result<bool> add_sharded_intervals(const model::ShardBounds& bounds) {
    OSTRAKA_ASSIGN(const bool has_more, add(interval_of(kind_, bounds)));
    if (!has_more) {
      position_ = bounds.upper;
    }
    return has_more || !bounds.upper.empty();
  }

  base::Result<bool> add_of_unsharded() {
    if (kind_ == RowKind::old_keyspaces) {
      return add_keyspaces();
    }
    OSTRAKA_ASSIGN(const std::optional<versioned::KeyPrefix> prefix, next_prefix());
    if (!prefix.has_value()) {
      return false;
    }
    OSTRAKA_ASSIGN(const Keyspaces first, keyspaces_at(view_.real_engine, view_.state.options,
                                                       view_.state.keyspaces, after_));
    if (prefix->generation >= first.generation(prefix->keyspace) &&
        prefix->generation <= view_.state.keyspaces.generation(prefix->keyspace)) {
      OSTRAKA_ASSIGN(const bool has_more, add(interval_of(kind_, *prefix)));
      if (has_more) {
        return true;
      }
    }
    from_.clear();
    versioned::append_prefix_end(from_, *prefix);
    return !from_.empty();
  }

  // A generation may consist only of old versions.
  base::Result<std::optional<versioned::KeyPrefix>> next_prefix() const {
    std::optional<versioned::KeyPrefix> first;
    if (from_.size() > versioned::kKeyPrefixBytes) {
      return versioned::decode_key(from_)->prefix;
    }
    for (const auto& [lower, upper] : view_.state.meta.extent.stored()) {
      for (const port::Family family : {port::Family::data, kOldVersionFamily}) {
        const auto it = view_.real_engine.iterate(
            {.family = family, .lower = std::max(lower, from_), .upper = upper});
        it->seek_first();
        OSTRAKA_TRY(it->status());
        if (it->valid()) {
          OSTRAKA_ASSIGN(const versioned::StoredKey key, versioned::decode_key(it->key()));
          first = std::min(first.value_or(key.prefix), key.prefix);
        }
      }
    }
    return first;
  }

  // The last row gives the keyspace table at the timestamp itself.
  base::Result<bool> add_keyspaces() {
    const std::string version_prefix = old_keyspaces_prefix(view_.state.options.keyspace_first);
    OSTRAKA_ASSIGN(const bool has_more, add({old_versions_after(version_prefix, after_),
                                             old_versions_after(version_prefix, timestamp_)}));
    if (!has_more) {
      add_row(old_version_key(version_prefix, timestamp_ + 1, 0, 0),
              encode_old_version(view_.state.keyspaces.encode()));
    }
    return has_more;
  }

  base::Result<bool> add(const RowInterval& interval) {
    const std::string& end = interval.second;
    from_ = std::max(from_, interval.first);
    for (const codec::RowRange& range : selection_.ranges) {
      if (is_full()) {
        break;
      }
      if (range.is_before(from_)) {
        continue;
      }
      from_ = std::max(from_, std::min(range.lower, end));
      if (from_ >= end) {
        break;
      }
      if (range.is_single) {
        OSTRAKA_TRY(look_up());
      } else {
        OSTRAKA_TRY(scan(range.upper.empty() ? end : std::min(range.upper, end)));
      }
      examined_ += kRowsOfSeek;
    }
    return from_ < end;
  }

  [[nodiscard]] bool is_full() const {
    return examined_ >= kPageRowsMax || bytes_ >= kRowPageBytesMax;
  }
  [[nodiscard]] port::Engine& engine() const {
    return is_old_version(kind_) ? view_.real_engine : view_.engine;
  }
  [[nodiscard]] port::Family family() const {
    return kind_ == RowKind::record ? port::Family::data : kOldVersionFamily;
  }

  // Both functions read from `from_` on, and advance it past what they have read.
  base::Status look_up() {
    std::string value;
    OSTRAKA_ASSIGN(const bool is_present, engine().get(family(), from_, value));
    OSTRAKA_TRY(is_present ? consider(from_, value) : base::Status());
    from_.push_back('\0');
    return {};
  }

  base::Status scan(const std::string& end) {
    const auto it = engine().iterate(
        {.family = family(), .lower = from_, .upper = end, .yields_at_tombstones = true});
    constexpr std::size_t kRowsOfGap = 16;
    for (it->seek_first(); it->valid(); it->next()) {
      if (is_full()) {
        from_ = it->key();
        return {};
      }
      examined_ += it->is_in_tombstone_run() ? kRowsOfGap : 1;
      if (!it->is_in_tombstone_run()) {
        OSTRAKA_TRY(consider(it->key(), it->value()));
      }
    }
    OSTRAKA_TRY(it->status());
    from_ = end;
    return {};
  }

  base::Status consider(base::ByteView key, base::ByteView value) {
    bytes_ += key.size() + value.size();
    if (is_old_version(kind_)) {
      OSTRAKA_ASSIGN(const OldVersionKey old_versions, decode_old_version_key(key));
      if (old_versions.timestamp <= after_ || old_versions.timestamp > timestamp_) {
        return {};
      }
      if (selection_.summarizes) {
        OSTRAKA_ASSIGN(const std::string of, key_of_version_prefix(old_versions.version_prefix));
        return append_summary(rows_, of, decode_old_version(value));
      }
    }
    if (selection_.summarizes) {
      return append_summary(rows_, key, value);
    }
    add_row(key, value);
    return {};
  }

  void add_row(base::ByteView key, base::ByteView value) {
    base::Writer writer(rows_);
    writer.bytes(key);
    writer.bytes(value);
  }

  MvccView& view_;
  const codec::RowSelection selection_;
  const codec::Timestamp timestamp_;
  const codec::Timestamp after_;
  const RowKind kind_;
  std::string from_;
  std::string position_;
  std::string rows_;
  std::size_t examined_ = 0;  // rows
  std::size_t bytes_ = 0;     // bytes examined
};

}  // namespace

base::Status answer_mvcc_rows(MvccView& view, const codec::Operation& operation,
                              codec::ResultWriter& out) {
  const auto step = codec::MvccRowsStep::decode(operation);
  const auto kind = static_cast<std::uint8_t>(step.cursor.empty() ? 0 : step.cursor.front());
  const RowKind last =
      view.state.options.learns_bounds ? RowKind::old_element : RowKind::old_keyspaces;
  std::optional<codec::RowSelection> selection =
      (operation.flags & codec::kSelectsRows) != 0
          ? codec::decode_row_selection(operation.value)
          : codec::RowSelection{.ranges = std::vector<codec::RowRange>(1)};
  const bool is_of_records = kind == static_cast<std::uint8_t>(RowKind::record) ||
                             kind == static_cast<std::uint8_t>(RowKind::old_record);
  if (kind > static_cast<std::uint8_t>(last) || !selection.has_value() ||
      (selection->summarizes && !is_of_records)) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  return RowPageBuilder(view, step, static_cast<RowKind>(kind), *std::move(selection)).tell(out);
}

}  // namespace ostraka::kv
