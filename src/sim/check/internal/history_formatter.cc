#include "sim/check/internal/history_formatter.h"

#include <algorithm>
#include <vector>

namespace ostraka::check::internal {
namespace {

constexpr std::size_t kElementsShownMax = 8;
constexpr std::size_t kOperationsShownMax = 16;

std::string spelled(const std::vector<std::string>& names, std::uint64_t number) {
  return number < names.size() ? names[number] : std::to_string(number);
}

}  // namespace

std::string HistoryFormatter::name(std::size_t transaction) const {
  const std::uint64_t line = history_[transaction].line;
  return "T" + std::to_string(line != 0 ? line : transaction);
}

std::string HistoryFormatter::key(std::uint64_t which) const {
  return "key " + spelled(spelling_.keys, which);
}

std::string HistoryFormatter::value(std::uint64_t which) const {
  return spelled(spelling_.values, which);
}

std::string HistoryFormatter::state(std::uint64_t of_key,
                                    std::span<const std::uint64_t> seen) const {
  if (seen.size() <= 1 && is_register(of_key)) {
    return seen.empty() ? "null" : value(seen.front());
  }
  // Show the end of a list, because that is where its states differ.
  const std::size_t shown = std::min(seen.size(), kElementsShownMax);
  std::string text =
      shown < seen.size() ? "(" + std::to_string(seen.size() - shown) + " more)" : "";
  for (const std::uint64_t element : seen.last(shown)) {
    text += (text.empty() ? "" : " ") + value(element);
  }
  return "[" + text + "]";
}

std::string HistoryFormatter::read(std::size_t transaction, std::uint64_t of_key,
                                   std::span<const std::uint64_t> seen) const {
  return name(transaction) + " read " + key(of_key) + " as " + state(of_key, seen);
}

std::string HistoryFormatter::wrote(std::size_t transaction, std::uint64_t to_key,
                                    std::uint64_t what) const {
  return name(transaction) + (is_register(to_key) ? " wrote " : " appended ") + value(what) +
         " to " + key(to_key);
}

std::string HistoryFormatter::whole(std::size_t transaction) const {
  const Transaction& it = history_[transaction];
  const bool is_ok = it.outcome == Outcome::ok;
  std::string text = name(transaction) + ": process " + std::to_string(it.process) + ", ";
  if (it.outcome == Outcome::failed) {
    text += "failed:";
  } else {
    text += (is_ok ? "ok [" : "unknown [") + std::to_string(it.call_time) + " .. " +
            (is_ok ? std::to_string(it.return_time) : "?") + "]:";
  }
  const std::size_t shown = std::min(it.operations.size(), kOperationsShownMax);
  for (std::size_t i = 0; i < shown; ++i) {
    const MicroOperation& operation = it.operations[i];
    const std::string of_key = spelled(spelling_.keys, operation.key) + " ";
    text += i == 0 ? " " : ", ";
    if (operation.access == Access::read) {
      text += "r " + of_key + (is_ok ? state(operation.key, operation.seen) : "?");
    } else {
      text +=
          (operation.access == Access::append ? "append " : "w ") + of_key + value(operation.value);
    }
  }
  if (shown < it.operations.size()) {
    text += ", (" + std::to_string(it.operations.size() - shown) + " more)";
  }
  return text;
}

bool HistoryFormatter::is_register(std::uint64_t which) const {
  if (!registers_.has_value()) {
    registers_.emplace();
    for (const Transaction& transaction : history_) {
      for (const MicroOperation& operation : transaction.operations) {
        if (operation.access == Access::write) {
          registers_->insert(operation.key);
        }
      }
    }
  }
  return registers_->contains(which);
}

}  // namespace ostraka::check::internal
