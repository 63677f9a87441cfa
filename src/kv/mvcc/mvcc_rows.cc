// A cursor consists of the row kind and the resume key. The position only selects the shard: it may
// be past the cursor, and it advances when a shard has no more rows.
#include "kv/mvcc/mvcc_rows.h"

#include "codec/txn/read_steps.h"
#include "kv/mvcc/version_key.h"
#include "versioned/key.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::RowKind;
using RowInterval = std::pair<std::string, std::string>;

// Clients wait while a page is built, so a page takes a fraction of a millisecond.
constexpr std::size_t kPageRowsMax = 500;
constexpr std::size_t kRowPageBytesMax = std::size_t{64} << 10;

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

class RowPageBuilder {
 public:
  RowPageBuilder(MvccView& view, const codec::MvccRowsStep& step, RowKind kind)
      : view_(view),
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
    from_ = std::max(from_, interval.first);
    port::Engine& engine = is_old_version(kind_) ? view_.real_engine : view_.engine;
    const auto it =
        engine.iterate({.family = kind_ == RowKind::record ? port::Family::data : kOldVersionFamily,
                        .lower = from_,
                        .upper = interval.second,
                        .yields_at_tombstones = true});
    constexpr std::size_t kRowsOfGap = 16;
    std::size_t examined = 0;
    for (it->seek_first(); it->valid(); it->next()) {
      if (examined >= kPageRowsMax || bytes_ >= kRowPageBytesMax) {
        from_ = it->key();
        return true;
      }
      examined += it->is_in_tombstone_run() ? kRowsOfGap : 1;
      if (!it->is_in_tombstone_run()) {
        OSTRAKA_TRY(consider(it->key(), it->value()));
      }
    }
    OSTRAKA_TRY(it->status());
    from_ = std::max(from_, interval.second);
    return false;
  }

  base::Status consider(base::ByteView key, base::ByteView value) {
    bytes_ += key.size() + value.size();
    if (is_old_version(kind_)) {
      OSTRAKA_ASSIGN(const OldVersionKey old_versions, decode_old_version_key(key));
      if (old_versions.timestamp <= after_ || old_versions.timestamp > timestamp_) {
        return {};
      }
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
  const codec::Timestamp timestamp_;
  const codec::Timestamp after_;
  const RowKind kind_;
  std::string from_;
  std::string position_;
  std::string rows_;
  std::size_t bytes_ = 0;  // bytes examined
};

}  // namespace

base::Status answer_mvcc_rows(MvccView& view, const codec::Operation& operation,
                              codec::ResultWriter& out) {
  const auto step = codec::MvccRowsStep::decode(operation);
  const auto kind = static_cast<std::uint8_t>(step.cursor.empty() ? 0 : step.cursor.front());
  const RowKind last =
      view.state.options.learns_bounds ? RowKind::old_element : RowKind::old_keyspaces;
  if (kind > static_cast<std::uint8_t>(last)) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  return RowPageBuilder(view, step, static_cast<RowKind>(kind)).tell(out);
}

}  // namespace ostraka::kv
