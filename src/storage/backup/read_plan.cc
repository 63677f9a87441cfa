#include "storage/backup/read_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace ostraka::backup {
namespace {

using codec::RowKind;
using codec::RowRange;

// The memory that a key needs besides its bytes, in a tree and then in a list.
constexpr std::size_t kKeyOverheadBytes = 200;
// A stream this short is read however small the keyspace is.
constexpr std::uint64_t kChangesAlwaysRead = 100'000;
constexpr const char* kTooManyKeys = "the changed keys exceed --changes-memory-mb";

std::string reason_for(codec::ChangeGap gap) {
  switch (gap) {
    case codec::ChangeGap::none:
      break;
    case codec::ChangeGap::no_stream:
      return "no change stream";
    case codec::ChangeGap::incomplete:
      return "the change stream does not reach back to the previous restore point";
    case codec::ChangeGap::flushed:
      return "flushed since the previous restore point";
    case codec::ChangeGap::swapped:
      return "swapped since the previous restore point";
    case codec::ChangeGap::resharded:
      return "sharded, or being resharded";
  }
  return {};
}

std::unexpected<base::Error> undecodable_keys() {
  return base::fail(base::ErrorCode::malformed, "cannot decode the keys that the cluster sent");
}

// The least key that is greater than all keys with this prefix; empty if there is none.
std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xff')) {
    prefix.pop_back();
  }
  if (!prefix.empty()) {
    prefix.back() = static_cast<char>(static_cast<std::uint8_t>(prefix.back()) + 1);
  }
  return prefix;
}

// For example "databases 0, 2 to 15". The numbers ascend.
std::string name_of_databases(const std::vector<std::size_t>& numbers) {
  std::string name = numbers.size() == 1 ? "database " : "databases ";
  for (std::size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) {
      ++last;
    }
    name += fmt::format("{}{}", first == 0 ? "" : ", ", numbers[first]);
    name += last == first ? "" : fmt::format(" to {}", numbers[last]);
  }
  return name;
}

// What has changed in a sharded keyspace, or in one database of the meta shard.
struct ChangedDatabase {
  model::KeyspaceId keyspace;
  std::string refusal = {};  // why all its rows are read; empty while it follows its stream
  std::string prefix = {};   // of its rows
  std::map<std::string, bool, std::less<>> keys = {};   // true: it is or was a collection
  std::set<std::string, std::less<>> collections = {};  // the prefixes of their element rows
  std::size_t bytes = 0;

  [[nodiscard]] bool is_streamed() const { return refusal.empty(); }
  void refuse(std::string reason) { *this = {.keyspace = keyspace, .refusal = std::move(reason)}; }
};

class ReadPlanner {
 public:
  explicit ReadPlanner(const PlanRequest& request) : request_(request) {
    const model::KeyspaceId id = request.part.keyspace.id;
    for (std::uint32_t i = 0; i < (id == kMetaShardPart ? kMetaShardDatabases : 1); ++i) {
      databases_.push_back({.keyspace = model::KeyspaceId(id.value() + i)});
    }
    for (const Manifest& point : request.chain) {
      if (const Part* const part = point.find(id); part != nullptr) {
        changes_max_ = std::max(changes_max_, part->rows);
      }
    }
  }

  base::Result<ReadPlan> plan() {
    const std::string refusal = refusal_of_part();
    for (ChangedDatabase& database : databases_) {
      database.refusal = refusal;
      // The first pass reads no changes. It waits until all shards have resolved the timestamp, as
      // every reader of a stream must (codec/changes/change_log.h).
      OSTRAKA_TRY(read_stream(database, request_.timestamp));
      OSTRAKA_TRY(read_stream(database, request_.chain.front().timestamp));
    }
    // A point-in-time restore also needs the collections that only old versions refer to.
    if (request_.part.since < request_.timestamp &&
        std::ranges::any_of(databases_, &ChangedDatabase::is_streamed)) {
      OSTRAKA_TRY(read_summaries(RowKind::old_record, std::vector<RowRange>(1)));
    }
    // Only a collection's record tells where its elements are: a rename leaves them in place.
    OSTRAKA_TRY(read_summaries(RowKind::record, collection_keys()));
    return finish();
  }

 private:
  [[nodiscard]] std::string refusal_of_part() const {
    const model::KeyspaceRecord& keyspace = request_.part.keyspace;
    const Manifest& base = request_.chain.front();
    if (is_leaderless(keyspace)) {
      return "a leaderless keyspace has no change stream";
    }
    if (base.find(keyspace.id) == nullptr) {
      return "not in the previous restore point";
    }
    if (base.timestamp >= request_.timestamp) {
      return "the cluster's clock is behind the previous restore point";
    }
    return request_.refusal;
  }

  base::Status read_stream(ChangedDatabase& database, codec::Timestamp after) {
    std::string position;
    std::string cursor;
    for (std::uint64_t changes = 0; database.is_streamed();) {
      auto answer = request_.source.changed_keys({.keyspace = database.keyspace,
                                                  .timestamp = request_.timestamp,
                                                  .after = after,
                                                  .position = position,
                                                  .cursor = cursor});
      if (!answer.has_value() && answer.error().code == base::ErrorCode::unsupported) {
        database.refuse(answer.error().context);
        return {};
      }
      OSTRAKA_ASSIGN(const std::string encoded, std::move(answer));
      const std::optional<codec::ChangedKeys> page = codec::read_changed_keys(encoded);
      if (!page.has_value() || page->prefix.empty()) {
        return undecodable_keys();
      }
      OSTRAKA_TRY(request_.on_page(encoded.size() + page->bytes));
      changes += page->changes;
      if (page->gap != codec::ChangeGap::none) {
        database.refuse(reason_for(page->gap));
      } else if (changes > changes_max_) {
        database.refuse("the change stream has more changes than there are keys and elements");
      } else {
        database.prefix = page->prefix;
        OSTRAKA_TRY(add_summaries(page->summaries));
      }
      position = page->position;
      cursor = page->cursor;
      if (cursor.empty()) {
        break;
      }
    }
    return {};
  }

  base::Status read_summaries(RowKind kind, std::span<const RowRange> ranges) {
    Checkpoint place{.cursor = codec::first_cursor_of(kind)};
    while (!place.cursor.empty() && codec::kind_at(place.cursor) == kind) {
      const std::string selection =
          codec::select_next_rows(ranges, place.cursor, /*summarizes=*/true);
      if (selection.empty()) {
        break;
      }
      OSTRAKA_ASSIGN(const std::string answer,
                     request_.source.rows(request_.part, request_.timestamp, place, selection));
      const std::optional<codec::MvccRows> page = codec::read_mvcc_rows(answer);
      if (!page.has_value()) {
        return undecodable_keys();
      }
      OSTRAKA_TRY(request_.on_page(answer.size()));
      OSTRAKA_TRY(add_summaries(page->rows));
      place.position = page->position;
      place.cursor = page->cursor;
    }
    return {};
  }

  base::Status add_summaries(base::ByteView encoded) {
    const auto summaries = codec::read_key_summaries(encoded);
    if (!summaries.has_value()) {
      return undecodable_keys();
    }
    for (const codec::KeySummary& summary : *summaries) {
      const auto owner = std::ranges::find_if(databases_, [&summary](const ChangedDatabase& each) {
        return !each.prefix.empty() && summary.key.starts_with(each.prefix);
      });
      if (owner != databases_.end()) {
        add(*owner, summary);
      }
    }
    while (held_bytes() > request_.memory_bytes) {
      std::ranges::max_element(databases_, {}, &ChangedDatabase::bytes)->refuse(kTooManyKeys);
    }
    return {};
  }

  static void add(ChangedDatabase& database, const codec::KeySummary& summary) {
    const auto [key, is_new] = database.keys.try_emplace(std::string(summary.key), false);
    key->second = key->second || summary.is_collection;
    database.bytes += is_new ? kKeyOverheadBytes + summary.key.size() : 0;
    if (!summary.elements.empty() && database.collections.emplace(summary.elements).second) {
      database.bytes += kKeyOverheadBytes + (2 * summary.elements.size());
    }
  }

  [[nodiscard]] std::size_t held_bytes() const {
    std::size_t bytes = 0;
    for (const ChangedDatabase& database : databases_) {
      bytes += database.bytes;
    }
    return bytes;
  }

  // In the order of their rows, which a swap makes differ from the order of their numbers.
  std::vector<ChangedDatabase*> streamed() {
    std::vector<ChangedDatabase*> found;
    for (ChangedDatabase& database : databases_) {
      if (database.is_streamed()) {
        found.push_back(&database);
      }
    }
    std::ranges::sort(found, {}, &ChangedDatabase::prefix);
    return found;
  }

  std::vector<RowRange> collection_keys() {
    std::vector<RowRange> ranges;
    for (const ChangedDatabase* const database : streamed()) {
      for (const auto& [key, is_collection] : database->keys) {
        if (is_collection) {
          ranges.push_back({.lower = key, .is_single = true});
        }
      }
    }
    return ranges;
  }

  [[nodiscard]] std::vector<std::string> methods() const {
    std::vector<std::pair<std::string, std::vector<std::size_t>>> groups;
    for (std::size_t i = 0; const ChangedDatabase& database : databases_) {
      const std::string method =
          database.is_streamed()
              ? fmt::format("reading only the changed keys ({})", database.keys.size())
              : fmt::format("reading all keys ({})", database.refusal);
      auto group = std::ranges::find(groups, method, [](const auto& each) { return each.first; });
      if (group == groups.end()) {
        group = groups.insert(groups.end(), {method, {}});
      }
      group->second.push_back(i++);
    }
    std::vector<std::string> lines;
    lines.reserve(groups.size());
    for (const auto& [method, numbers] : groups) {
      const model::KeyspaceRecord& keyspace = request_.part.keyspace;
      lines.push_back(fmt::format(
          "{}: {}", keyspace.id == kMetaShardPart ? name_of_databases(numbers) : name_of(keyspace),
          method));
    }
    return lines;
  }

  // Replaces the rows of each streamed database by its changed rows.
  ReadPlan finish() {
    ReadPlan plan{.records = {}, .elements = {}, .methods = methods()};
    for (std::size_t i = 0; i < databases_.size(); ++i) {
      plan.streamed |= databases_[i].is_streamed() ? 1U << i : 0;
    }
    RowRange others;
    for (ChangedDatabase* const database : streamed()) {
      others.upper = database->prefix;
      if (others.lower < others.upper) {
        plan.records.push_back(others);
        plan.elements.push_back(others);
      }
      while (!database->keys.empty()) {
        auto key = database->keys.extract(database->keys.begin());
        plan.records.push_back({.lower = std::move(key.key()), .is_single = true});
      }
      for (const std::string& prefix : database->collections) {
        plan.elements.push_back({.lower = prefix, .upper = end_of_prefix(prefix)});
      }
      others = {.lower = end_of_prefix(database->prefix)};
    }
    plan.records.push_back(others);
    plan.elements.push_back(others);
    return plan;
  }

  const PlanRequest& request_;
  std::vector<ChangedDatabase> databases_;  // by number
  // A longer stream takes longer to read than all rows.
  std::uint64_t changes_max_ = kChangesAlwaysRead;
};

}  // namespace

std::span<const RowRange> ReadPlan::ranges(RowKind kind) const {
  static const RowRange kAll;
  if (!is_inherited(kind)) {
    return {&kAll, 1};
  }
  return kind == RowKind::record ? records : elements;
}

std::string ReadPlan::selection_at(base::ByteView cursor) const {
  const RowKind kind = codec::kind_at(cursor);
  const bool skips_rows = streamed != 0 || !records.front().lower.empty();
  return skips_rows && is_inherited(kind) ? codec::select_next_rows(ranges(kind), cursor)
                                          : std::string();
}

ReadPlan plan_without_databases() {
  RowRange range;
  for (const int shift : {24, 16, 8, 0}) {  // a stored key begins with its keyspace, big-endian
    range.lower += static_cast<char>(model::kDirectoryKeyspace.value() >> shift);
  }
  return {.records = {range}, .elements = {range}};
}

base::Result<ReadPlan> plan_reads(const PlanRequest& request) {
  return ReadPlanner(request).plan();
}

}  // namespace ostraka::backup
