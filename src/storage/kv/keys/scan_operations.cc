#include "storage/kv/keys/scan_operations.h"

#include "base/glob.h"
#include "base/prng.h"
#include "codec/cluster/migration_fence.h"
#include "codec/command/scan_flags.h"
#include "codec/multi_leader/steps.h"
#include "codec/txn/transaction.h"
#include "codec/types/long_string.h"
#include "storage/kv/multi_leader/cell_keys.h"
#include "storage/kv/types/string/stored_string.h"
#include "storage/kv/types/string/string_form.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

namespace ostraka::kv {
namespace {

int byte_at(base::ByteView key, std::size_t i) { return static_cast<unsigned char>(key[i]); }

Cursor::TombstoneRuns gaps_of(bool timed) {
  return timed ? Cursor::TombstoneRuns::shown : Cursor::TombstoneRuns::passed;
}

bool is_wanted(const codec::Operation& iter, base::ByteView key, const LiveRecord& live) {
  const std::uint8_t type = std::to_underlying(data_type_of(live.type));
  return ((iter.flags & codec::kScanOfType) == 0 || type == iter.number2) &&
         (iter.value.empty() || base::glob_matches(iter.value, key));
}

// The key that a scan returns for the record at the cursor, if any.
std::optional<base::ByteView> listed_key(const codec::Operation& scan, const Cursor& cursor,
                                         bool present, const LiveRecord& live) {
  if ((scan.flags & codec::kScanOfType) == 0 || scan.number2 != codec::kScanConflicts) {
    return present && is_wanted(scan, cursor.user_key(), live) ? std::optional(cursor.user_key())
                                                               : std::nullopt;
  }
  const std::optional<CellKey> cell =
      live.type == kCellRecordType ? cell_key_at(cursor.position()) : std::nullopt;
  const bool is_listed = cell.has_value() && cell->kind == CellKind::conflict &&
                         (scan.value.empty() || base::glob_matches(scan.value, cell->key));
  return is_listed ? std::optional(cell->key) : std::nullopt;
}

// Writes a key with its type and value. Returns false instead if a chunked string would overfill a
// step that is not empty: it then gets its own step.
base::Result<bool> write_typed(ShardState& state, model::KeyspaceId keyspace, base::ByteView key,
                               const LiveRecord& live, std::string& items) {
  std::optional<base::ByteView> value = live.type == 0 ? std::optional(live.value) : std::nullopt;
  std::string storage;
  if (live.type == kChunkedStringType) {
    OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state, keyspace, live));
    if (string.size() <= codec::kWholeStringBytesMax) {
      if (items.size() + string.size() > kScanBytesMax && !items.empty()) {
        return false;
      }
      OSTRAKA_ASSIGN(value, string.read({0, string.size()}, storage));
    }
  }
  codec::ResultWriter out(items);
  out.bytes(key);
  out.integer(std::to_underlying(data_type_of(live.type)));
  value.has_value() ? out.bytes(*value) : out.nil();
  return true;
}

// Releases the engine's iterator at the end of a scan.
class Scan {
 public:
  explicit Scan(Cursor& cursor) : cursor_(cursor) {}
  Scan(const Scan&) = delete;
  Scan& operator=(const Scan&) = delete;
  ~Scan() { cursor_.release(); }

 private:
  Cursor& cursor_;
};

// The time budget of a scan step. Every step examines at least a few keys.
class StepTime {
 public:
  StepTime(const std::function<base::Instant()>& now, bool counts)
      : now_(counts && now ? &now : nullptr) {
    if (now_ != nullptr) {
      end_ = now() + kStepMax;
    }
  }
  [[nodiscard]] bool is_over(std::size_t examined) const {
    return now_ != nullptr && examined != 0 && examined % kKeysPerTimeCheck == 0 &&
           (*now_)() >= end_;
  }

 private:
  static constexpr base::Duration kStepMax = base::Duration::milliseconds(2);
  static constexpr std::size_t kKeysPerTimeCheck = 8;

  const std::function<base::Instant()>* now_;  // null: no time limit
  base::Instant end_;
};

}  // namespace

// A request for more keys than one step may examine (KEYS in a transaction) cannot use a partial
// result, so it is not timed.
bool ScanOperations::is_timed(const Operation& operation, std::size_t keys_max) const {
  return state_.is_reading() && operation.number > 0 &&
         static_cast<std::size_t>(operation.number) <= keys_max;
}

// A forward scan resumes at the first unexamined key; a reverse scan resumes below the last
// examined key.
base::Status ScanOperations::scan(const Operation& operation, Writer& out) {
  const Scan iter(cursor_);
  const bool forward = operation.code == codec::OpCode::scan;
  const bool with_values = (operation.flags & codec::kScanWithValues) != 0;
  const auto keys_max = static_cast<std::size_t>(
      std::clamp<std::int64_t>(operation.number, 1, static_cast<std::int64_t>(kScanKeysMax)));
  const bool timed = is_timed(operation, kScanKeysMax);
  if (forward) {
    cursor_.seek_forward(operation.keyspace, operation.key, operation.key2, gaps_of(timed));
  } else {
    cursor_.seek_reverse(operation.keyspace, operation.key, operation.key2, gaps_of(timed));
  }
  scan_items_.clear();
  Writer items(scan_items_);
  std::uint32_t item_count = 0;
  std::size_t bytes = 0;
  std::string last;
  const StepTime time(state_.options.now, timed);
  for (std::size_t i = 0;
       i < keys_max && bytes < kScanBytesMax && cursor_.valid() && !time.is_over(i); ++i) {
    const base::ByteView key = cursor_.user_key();
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, cursor_.read(live));
    bytes += key.size() + live.value.size();
    const std::optional<base::ByteView> listed = listed_key(operation, cursor_, present, live);
    if (listed.has_value() && (operation.flags & codec::kScanWithTypedValues) != 0) {
      OSTRAKA_ASSIGN(const bool fits,
                     write_typed(state_, operation.keyspace, *listed, live, scan_items_));
      if (!fits) {
        break;
      }
      item_count += 3;
      bytes = std::max(bytes, scan_items_.size());  // includes the chunks of strings
    } else if (listed.has_value()) {
      items.bytes(*listed);
      ++item_count;
      if (with_values) {
        live.type == 0 ? items.bytes(live.value) : items.nil();
        ++item_count;
      }
    }
    if (!forward) {
      last.assign(cursor_.position());
    }
    cursor_.advance();
  }
  OSTRAKA_TRY(cursor_.status());
  base::ByteView next =
      forward ? state_.meta.extent.after(operation.key2) : state_.meta.extent.below(operation.key);
  if (cursor_.valid()) {
    next = forward ? cursor_.position() : base::ByteView(last);
  }
  out.array(2);
  next.empty() ? out.nil() : out.bytes(next);
  out.array(item_count);
  out.raw(scan_items_);
  return {};
}

// The range was covered by one scan step. If it has doubled since, it has almost certainly changed,
// and the check stops rather than block the log.
base::Result<bool> ScanOperations::has_keys(const Operation& check) {
  const Scan iter(cursor_);
  cursor_.seek_forward(check.keyspace, check.key, check.key2, Cursor::TombstoneRuns::passed);
  std::uint64_t weight = 0;
  for (std::size_t i = 0; i < 2 * kCountKeysMax && cursor_.valid(); ++i, cursor_.advance()) {
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, cursor_.read(live));
    if (present && is_wanted(check, cursor_.user_key(), live)) {
      weight += codec::key_check_hash(check, cursor_.user_key());
    }
  }
  OSTRAKA_TRY(cursor_.status());
  return !cursor_.valid() && weight == static_cast<std::uint64_t>(check.number);
}

base::Result<std::size_t> ScanOperations::count_keys(model::KeyspaceId keyspace, std::string& next,
                                                     CountLimits limits, KeyCount& count) {
  const Scan iter(cursor_);
  const std::int64_t now_ms = state_.meta.applied.log_time.as_milliseconds();
  cursor_.seek_forward(keyspace, next, limits.end, gaps_of(limits.timed));
  std::size_t examined = 0;
  std::size_t bytes = 0;
  const StepTime time(state_.options.now, limits.timed);
  for (;
       examined < limits.keys && bytes < limits.bytes && cursor_.valid() && !time.is_over(examined);
       ++examined) {
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, cursor_.read(live));
    bytes += cursor_.user_key().size() + live.value.size();
    count.keys += present ? 1 : 0;
    if (present && live.expiry_ms != 0) {
      ++count.expiring;
      count.remaining_ms_sum += static_cast<double>(live.expiry_ms - now_ms);
    }
    cursor_.advance();
  }
  OSTRAKA_TRY(cursor_.status());
  if (!cursor_.valid()) {
    next.clear();
    return examined;
  }
  next.assign(cursor_.position());
  return limits.keys;
}

// A scan step passes a key limit and is also limited in bytes. Without a limit, as in transactions,
// the result depends only on the keys and is the same on every replica.
base::Status ScanOperations::count(const Operation& operation, Writer& out) {
  CountLimits limits;
  if (operation.number > 0) {
    limits = {.keys = std::min(static_cast<std::size_t>(operation.number), kCountKeysMax),
              .bytes = kScanBytesMax};
  }
  // The first release ignored the upper bound in unsharded keyspaces, and the meaning of a log
  // entry must never change.
  const base::ByteView end =
      state_.meta.extent.bounds().has_value() ? operation.key2 : base::ByteView();
  limits.end = end;
  limits.timed = is_timed(operation, kCountKeysMax);
  std::string next(operation.key);
  KeyCount count;
  OSTRAKA_TRY(count_keys(operation.keyspace, next, limits, count));
  if (next.empty()) {
    next = state_.meta.extent.after(end);
  }
  const bool with_expiries = (operation.flags & codec::kCountExpiries) != 0;
  if (!next.empty() || with_expiries) {
    out.array(with_expiries ? 4 : 2);
    out.bytes(next);
  }
  out.integer(static_cast<std::int64_t>(count.keys));
  if (with_expiries) {
    out.integer(static_cast<std::int64_t>(count.expiring));
    out.integer(static_cast<std::int64_t>(count.mean_remaining_ms()));
  }
  return {};
}

// Descends the trie of common prefixes and draws each next byte between the smallest and largest
// byte present, so keys like user:1, user:2, … are drawn about evenly. Depends only on the keys and
// the seed.
base::Status ScanOperations::random_descent(model::KeyspaceId keyspace, std::uint64_t seed,
                                            std::string& key) {
  constexpr int kLevelsMax = 32;
  base::Prng prng(seed);
  std::string path;
  std::string last;
  for (int level = 0; level < kLevelsMax; ++level) {
    const std::string end = base::prefix_end(path);
    cursor_.seek_reverse(keyspace, path, end);
    OSTRAKA_TRY(cursor_.status());
    if (!cursor_.valid()) {
      return {};  // the keyspace is empty
    }
    last.assign(cursor_.position());
    cursor_.seek_forward(keyspace, path, end);
    OSTRAKA_TRY(cursor_.status());
    key.assign(cursor_.position());
    if (key == last) {
      return {};
    }
    const auto [in_key, in_last] = std::ranges::mismatch(key, last);
    path.assign(key.begin(), in_key);
    const bool key_is_path = in_key == key.end();
    const int low = key_is_path ? -1 : byte_at(key, path.size());
    const auto drawn = prng.between(low, byte_at(last, path.size()));
    if (drawn < 0) {
      return {};
    }
    std::string probe = path;
    probe.push_back(static_cast<char>(drawn));
    cursor_.seek_forward(keyspace, probe, end);
    OSTRAKA_TRY(cursor_.status());
    key.assign(cursor_.position());
    path.push_back(key[path.size()]);
  }
  return {};
}

// Searches a bounded number of keys from position `key` on, and sets `key` to the position of the
// first live key.
base::Result<bool> ScanOperations::first_live(model::KeyspaceId keyspace, std::string& key) {
  cursor_.seek_forward(keyspace, key, {});
  for (std::size_t i = 0; i < kRandomStepsMax && cursor_.valid(); ++i) {
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, cursor_.read(live));
    if (present) {
      key.assign(cursor_.position());
      return true;
    }
    cursor_.advance();
  }
  OSTRAKA_TRY(cursor_.status());
  return false;
}

base::Status ScanOperations::random_key(const Operation& operation, Writer& out) {
  // Each second, the load report draws a key as a split point, but an etcd shard is never split.
  // The draw would stall the reactor on the tombstones of compacted history.
  if (state_.is_etcd) {
    out.nil();
    return {};
  }
  const Scan iter(cursor_);
  std::string key;
  OSTRAKA_TRY(
      random_descent(operation.keyspace, static_cast<std::uint64_t>(operation.number), key));
  OSTRAKA_ASSIGN(bool found, first_live(operation.keyspace, key));
  if (!found) {
    key.clear();
    OSTRAKA_ASSIGN(found, first_live(operation.keyspace, key));
  }
  found ? out.bytes(state_.meta.extent.key_at(key)) : out.nil();
  return {};
}

}  // namespace ostraka::kv
