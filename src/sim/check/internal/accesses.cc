#include "sim/check/internal/accesses.h"

#include <algorithm>

namespace ostraka::check::internal {
namespace {

using OperationsOfKey = std::span<const MicroOperation* const>;

// Replays one committed transaction on one key, and records its external read.
Finding follow_reads(OperationsOfKey operations, const HistoryFormatter& words, Touch& touch) {
  std::vector<std::uint64_t> expected;
  bool is_whole = false;  // otherwise `expected` is only a suffix of the list
  for (const MicroOperation* operation : operations) {
    if (operation->access == Access::append) {
      expected.push_back(operation->value);
      continue;
    }
    if (operation->access == Access::write) {
      expected = {operation->value};
      is_whole = true;
      continue;
    }
    const std::span seen(operation->seen);
    const bool fits = is_whole ? std::ranges::equal(seen, expected)
                               : seen.size() >= expected.size() &&
                                     std::ranges::equal(seen.last(expected.size()), expected);
    if (!fits) {
      return violation(Anomaly::internal,
                       words.read(touch.transaction, touch.key, seen) +
                           ", but after what it did before that must " +
                           (is_whole ? "be " : "end with ") + words.state(touch.key, expected),
                       {touch.transaction});
    }
    if (!is_whole) {
      touch.read = operation;
      touch.found_count = static_cast<Index>(seen.size() - expected.size());
      expected = operation->seen;
      is_whole = true;
    }
  }
  return std::nullopt;
}

void add_touch(Index transaction, OperationsOfKey operations, Accesses& accesses) {
  const auto index = static_cast<Index>(accesses.touches.size());
  Touch touch{.key = operations.front()->key, .transaction = transaction};
  KeyAccesses& key = accesses.keys[touch.key];
  key.touches.push_back(index);
  for (const MicroOperation* operation : operations) {
    if (operation->access == Access::read) {
      continue;
    }
    (operation->access == Access::append ? key.is_list : key.is_register) = true;
    touch.last_write = static_cast<Index>(accesses.writes.size());
    touch.first_write = std::min(touch.first_write, touch.last_write);
    accesses.writes.push_back({.value = operation->value, .touch = index});
    key.writes_by_value.emplace_back(operation->value, touch.last_write);
  }
  accesses.touches.push_back(touch);
}

Finding add_transaction(const Transaction& transaction, const HistoryFormatter& words,
                        Accesses& accesses) {
  const auto index = static_cast<Index>(accesses.is_committed.size());
  accesses.is_committed.push_back(transaction.outcome == Outcome::ok);
  std::vector<const MicroOperation*> by_key;
  by_key.reserve(transaction.operations.size());
  for (const MicroOperation& operation : transaction.operations) {
    by_key.push_back(&operation);
  }
  // Sorting by address as well keeps each key's operations in program order.
  std::ranges::sort(by_key, {}, [](const MicroOperation* it) { return std::pair(it->key, it); });
  for (auto first = by_key.begin(); first != by_key.end();) {
    const auto last =
        std::ranges::upper_bound(first, by_key.end(), (*first)->key, {}, &MicroOperation::key);
    add_touch(index, {first, last}, accesses);
    if (transaction.outcome == Outcome::ok) {
      if (Finding finding = follow_reads({first, last}, words, accesses.touches.back())) {
        return finding;
      }
    }
    first = last;
  }
  accesses.first_touch.push_back(static_cast<Index>(accesses.touches.size()));
  return std::nullopt;
}

Finding sort_writes(const HistoryFormatter& words, Accesses& accesses) {
  for (auto& [name, key] : accesses.keys) {
    if (key.is_list && key.is_register) {
      return undecided(words.key(name) + " is both appended to and written");
    }
    std::ranges::sort(key.writes_by_value);
    const auto twice = std::ranges::adjacent_find(key.writes_by_value, {},
                                                  &std::pair<std::uint64_t, Index>::first);
    if (twice != key.writes_by_value.end()) {
      return undecided(words.value(twice->first) + " is written twice to " + words.key(name),
                       {accesses.writer(twice[0].second), accesses.writer(twice[1].second)});
    }
  }
  return std::nullopt;
}

}  // namespace

Index KeyAccesses::write_of(std::uint64_t value) const {
  const auto found = std::ranges::lower_bound(writes_by_value, std::pair(value, Index{0}));
  return found != writes_by_value.end() && found->first == value ? found->second : kNoIndex;
}

IsolationReport violation(Anomaly anomaly, std::string reason,
                          std::vector<std::size_t> transactions) {
  IsolationReport report = undecided(std::move(reason), std::move(transactions));
  report.verdict = Verdict::invalid;
  report.anomaly = anomaly;
  return report;
}

IsolationReport undecided(std::string reason, std::vector<std::size_t> transactions) {
  std::ranges::sort(transactions);
  transactions.erase(std::ranges::unique(transactions).begin(), transactions.end());
  return {.verdict = Verdict::undecided,
          .reason = std::move(reason),
          .transactions = std::move(transactions)};
}

Finding index_accesses(std::span<const Transaction> history, const HistoryFormatter& words,
                       Accesses& accesses) {
  accesses.first_touch.push_back(0);
  for (std::size_t i = 0; i < history.size(); ++i) {
    const Transaction& transaction = history[i];
    if (transaction.outcome == Outcome::ok && transaction.return_time < transaction.call_time) {
      return undecided(words.name(i) + " returns before its call", {i});
    }
    if (Finding finding = add_transaction(transaction, words, accesses)) {
      return finding;
    }
  }
  return sort_writes(words, accesses);
}

}  // namespace ostraka::check::internal
