// A cursor is the kind of rows, and the key at which they go on. The position only finds the shard:
// it may be behind the cursor, and moves on when a shard has no more.
#include "kv/mvcc/mvcc_rows.h"

#include "kv/mvcc/old_version_key.h"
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

// Clients wait behind each answer: a fraction of a millisecond of the reactor.
constexpr std::size_t kToldRowsMax = 500;
constexpr std::size_t kToldBytesMax = std::size_t{64} << 10;

bool is_former(RowKind kind) { return kind >= RowKind::former_record; }

RowInterval interval_of(RowKind kind, const model::ShardBounds& bounds) {
  if (is_former(kind)) {
    return former_interval(kind == RowKind::former_record ? Former::record : Former::element,
                           bounds);
  }
  return kind == RowKind::record ? stored_interval(bounds) : element_interval(bounds);
}

// Of one generation of a whole keyspace.
RowInterval interval_of(RowKind kind, versioned::KeyPrefix prefix) {
  RowInterval interval;
  versioned::append_prefix(interval.first, prefix);
  if (kind == RowKind::record) {
    versioned::append_prefix_end(interval.second, prefix);
    return interval;
  }
  const char letter = kind == RowKind::element         ? kElementRow
                      : kind == RowKind::former_record ? static_cast<char>(Former::record)
                                                       : static_cast<char>(Former::element);
  return {interval.first + letter, interval.first + static_cast<char>(letter + 1)};
}

class RowTeller {
 public:
  RowTeller(PastView& view, const codec::Operation& operation, RowKind kind)
      : view_(view),
        moment_(operation.number),
        after_(operation.number2 <= 0 ? moment_ : std::min(operation.number2, moment_)),
        kind_(kind),
        from_(operation.key2.substr(std::min<std::size_t>(operation.key2.size(), 1))),
        position_(operation.key) {}

  base::Status tell(codec::ResultWriter& out) {
    const std::optional<model::ShardBounds>& bounds = view_.state.meta.extent.bounds();
    OSTRAKA_ASSIGN(const bool has_more,
                   bounds.has_value() ? add_of_piece(*bounds) : add_of_whole());
    std::string cursor = static_cast<char>(kind_) + from_;
    if (!has_more) {
      position_.clear();
      const std::optional<RowKind> next = next_kind();
      cursor = next.has_value() ? std::string(1, static_cast<char>(*next)) : std::string();
    }
    codec::write_past_rows({.kind = kind_, .rows = rows_, .position = position_, .cursor = cursor},
                           out);
    return {};
  }

 private:
  [[nodiscard]] std::optional<RowKind> next_kind() const {
    if (kind_ == RowKind::record) {
      return RowKind::element;
    }
    if (kind_ < RowKind::former_element && after_ < moment_) {
      return kind_ == RowKind::element ? RowKind::former_record : RowKind::former_element;
    }
    return kind_ == RowKind::former_keyspaces || view_.state.options.learns_bounds
               ? std::nullopt
               : std::optional(RowKind::former_keyspaces);
  }

  // All of these say whether there may be more rows of the kind.
  base::Result<bool> add_of_piece(const model::ShardBounds& bounds) {
    OSTRAKA_ASSIGN(const bool has_more, add(interval_of(kind_, bounds)));
    if (!has_more) {
      position_ = bounds.upper;
    }
    return has_more || !bounds.upper.empty();
  }

  base::Result<bool> add_of_whole() {
    if (kind_ == RowKind::former_keyspaces) {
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

  // A generation may have nothing but former rows.
  base::Result<std::optional<versioned::KeyPrefix>> next_prefix() const {
    std::optional<versioned::KeyPrefix> first;
    if (from_.size() > versioned::kKeyPrefixBytes) {
      return versioned::decode_key(from_)->prefix;
    }
    for (const auto& [lower, upper] : view_.state.meta.extent.stored()) {
      for (const port::Family family : {port::Family::data, kFormerFamily}) {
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

  // The last one says what the table was at the moment itself.
  base::Result<bool> add_keyspaces() {
    const std::string formers = formers_of_keyspaces(view_.state.options.keyspace_first);
    OSTRAKA_ASSIGN(const bool has_more,
                   add({formers_behind(formers, after_), formers_behind(formers, moment_)}));
    if (!has_more) {
      add_row(former_key(formers, moment_ + 1, 0, 0),
              encode_former(view_.state.keyspaces.encode()));
    }
    return has_more;
  }

  base::Result<bool> add(const RowInterval& interval) {
    from_ = std::max(from_, interval.first);
    port::Engine& engine = is_former(kind_) ? view_.real_engine : view_.engine;
    const auto it =
        engine.iterate({.family = kind_ == RowKind::record ? port::Family::data : kFormerFamily,
                        .lower = from_,
                        .upper = interval.second,
                        .shows_gaps = true});
    constexpr std::size_t kRowsOfGap = 16;
    std::size_t examined = 0;
    for (it->seek_first(); it->valid(); it->next()) {
      if (examined >= kToldRowsMax || bytes_ >= kToldBytesMax) {
        from_ = it->key();
        return true;
      }
      examined += it->is_gap() ? kRowsOfGap : 1;
      if (!it->is_gap()) {
        OSTRAKA_TRY(consider(it->key(), it->value()));
      }
    }
    OSTRAKA_TRY(it->status());
    from_ = std::max(from_, interval.second);
    return false;
  }

  base::Status consider(base::ByteView key, base::ByteView value) {
    bytes_ += key.size() + value.size();
    if (is_former(kind_)) {
      OSTRAKA_ASSIGN(const FormerKey former, decode_former_key(key));
      if (former.moment <= after_ || former.moment > moment_) {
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

  PastView& view_;
  const codec::Moment moment_;
  const codec::Moment after_;
  const RowKind kind_;
  std::string from_;
  std::string position_;
  std::string rows_;
  std::size_t bytes_ = 0;  // that were looked at
};

}  // namespace

base::Status tell_past_rows(PastView& view, const codec::Operation& operation,
                            codec::ResultWriter& out) {
  const auto kind = static_cast<std::uint8_t>(operation.key2.empty() ? 0 : operation.key2.front());
  const RowKind last =
      view.state.options.learns_bounds ? RowKind::former_element : RowKind::former_keyspaces;
  if (kind > static_cast<std::uint8_t>(last)) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  return RowTeller(view, operation, static_cast<RowKind>(kind)).tell(out);
}

}  // namespace ostraka::kv
