#include "cli/lab/transactions_jsonl.h"

#include "base/text/text_encoding.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>

namespace ostraka::cli {
namespace {

using check::Access;
using check::MicroOperation;
using nlohmann::json;

// Returns a reference, because copying JSON is recursive and the depth is unbounded here.
const json& field_of(const json& object, const char* name) {
  static const json kMissing;
  const auto found = object.find(name);
  return found == object.end() ? kMissing : *found;
}

// Also accepts forms such as 1.5e9. Rejects fractions: truncation would make ordered events look
// concurrent.
std::optional<std::int64_t> whole_number(const json& number) {
  constexpr double kWholeMax = 9.2e18;
  if (number.is_number_float()) {
    const auto real = number.get<double>();
    const bool is_whole = std::abs(real) < kWholeMax && real == std::trunc(real);
    return is_whole ? std::optional(static_cast<std::int64_t>(real)) : std::nullopt;
  }
  if (!number.is_number_integer() ||
      (number.is_number_unsigned() && !std::in_range<std::int64_t>(number.get<std::uint64_t>()))) {
    return std::nullopt;
  }
  return number.get<std::int64_t>();
}

// Numbers keys or values in the order in which they first occur.
class Numbering {
 public:
  std::optional<std::uint64_t> number_of(const json& name) {
    if (!name.is_number_integer() && !name.is_string()) {
      return std::nullopt;
    }
    std::string text = name.is_number_unsigned() ? std::to_string(name.get<std::uint64_t>())
                                                 : name.dump();  // dump() is much slower
    const auto [found, is_fresh] = numbers_.try_emplace(text, names_.size());
    if (is_fresh) {
      names_.push_back(std::move(text));
    }
    return found->second;
  }
  [[nodiscard]] const std::string& name_of(std::uint64_t number) const { return names_[number]; }
  std::vector<std::string> take_names() { return std::move(names_); }

 private:
  std::unordered_map<std::string, std::uint64_t> numbers_;
  std::vector<std::string> names_;
};

class TransactionParser {
 public:
  base::Result<RecordedTransactions> parse(std::string_view text) {
    while (!text.empty()) {
      const std::string_view line = text.substr(0, text.find('\n'));
      text.remove_prefix(std::min(line.size() + 1, text.size()));
      ++line_;
      if (line.size() > kTransactionsLineBytesMax) {
        return bad(fmt::format("longer than {} MiB", kTransactionsLineBytesMax >> 20));
      }
      if (line.find_first_not_of(" \t\r") != std::string_view::npos) {
        OSTRAKA_TRY(take(json::parse(line, nullptr, false)));
      }
    }
    return RecordedTransactions{
        .transactions = std::move(transactions_),
        .spelling = {.keys = keys_.take_names(), .values = values_.take_names()}};
  }

 private:
  enum class Side : std::uint8_t { call, answer };

  struct FirstUse {
    bool is_list = false;
    std::uint64_t line = 0;
  };

  [[nodiscard]] std::unexpected<base::Error> bad(const std::string& what) const {
    return base::fail(base::ErrorCode::invalid_argument, fmt::format("line {}: {}", line_, what));
  }
  [[nodiscard]] std::unexpected<base::Error> bad_operation(const std::string& what) const {
    return bad(fmt::format("operation {}: {}", operation_, what));
  }

  base::Status take(const json& event) {
    if (!event.is_object()) {
      return bad(
          "not a JSON object; a history has one object per line, without an enclosing array");
    }
    if (field_of(event, "process") == "nemesis") {
      return {};
    }
    const std::optional<std::int64_t> process = whole_number(field_of(event, "process"));
    if (!process.has_value() || *process < 0) {
      return bad("needs a \"process\": a non-negative integer");
    }
    if (const json& f = field_of(event, "f"); !f.is_null() && f != "txn") {
      return bad("\"f\" is not \"txn\"; use --level linearizable for single operations");
    }
    OSTRAKA_ASSIGN(const std::int64_t time, time_of(event));
    const json& type = field_of(event, "type");
    if (type == "invoke") {
      return invoke(*process, time, field_of(event, "value"));
    }
    if (type != "ok" && type != "fail" && type != "info") {
      return bad("needs a \"type\": invoke, ok, fail or info");
    }
    const auto open = open_.find(*process);
    if (open == open_.end()) {
      return bad(fmt::format("process {} completes without an invocation", *process));
    }
    check::Transaction& transaction = transactions_[open->second];
    open_.erase(open);
    if (type == "fail") {
      transaction.outcome = check::Outcome::failed;
    }
    return type == "ok" ? commit(transaction, time, field_of(event, "value")) : base::Status();
  }

  // Mixing line numbers with times would impose an order that was never observed.
  base::Result<std::int64_t> time_of(const json& event) {
    const json& given = field_of(event, "time");
    if (has_times_.value_or(!given.is_null()) == given.is_null()) {
      return bad("\"time\" must be on every line or on none");
    }
    has_times_ = !given.is_null();
    if (given.is_null()) {
      return static_cast<std::int64_t>(line_);
    }
    if (const std::optional<std::int64_t> time = whole_number(given)) {
      return *time;
    }
    return bad("\"time\" is not a 64-bit integer, such as nanoseconds");
  }

  base::Status invoke(std::int64_t process, std::int64_t time, const json& value) {
    if (const auto [open, is_idle] = open_.emplace(process, transactions_.size()); !is_idle) {
      return bad(fmt::format("process {} invokes before its transaction of line {} ended", process,
                             transactions_[open->second].line));
    }
    OSTRAKA_ASSIGN(std::vector<MicroOperation> operations, operations_of(value, Side::call));
    for (const MicroOperation& operation : operations) {
      if (operation.access == Access::read) {
        continue;
      }
      const auto [first, is_fresh] =
          written_.emplace(std::pair(operation.key, operation.value), line_);
      if (!is_fresh) {
        return bad(fmt::format(
            "{} was already written to key {} in line {}; each write needs a unique value, even "
            "when a transaction is retried",
            values_.name_of(operation.value), keys_.name_of(operation.key), first->second));
      }
    }
    transactions_.push_back({.process = static_cast<std::uint64_t>(process),
                             .outcome = check::Outcome::unknown,
                             .call_time = time,
                             .operations = std::move(operations),
                             .line = line_});
    return {};
  }

  base::Status commit(check::Transaction& transaction, std::int64_t time, const json& value) {
    if (time < transaction.call_time) {
      return bad(fmt::format("the time precedes the invocation in line {}", transaction.line));
    }
    OSTRAKA_ASSIGN(std::vector<MicroOperation> operations, operations_of(value, Side::answer));
    const auto is_same = [](const MicroOperation& one, const MicroOperation& other) {
      return one.access == other.access && one.key == other.key && one.value == other.value;
    };
    if (!std::ranges::equal(operations, transaction.operations, is_same)) {
      return bad(
          fmt::format("the operations differ from the invocation in line {}", transaction.line));
    }
    transaction.outcome = check::Outcome::ok;
    transaction.return_time = time;
    transaction.operations = std::move(operations);
    return {};
  }

  base::Result<std::vector<MicroOperation>> operations_of(const json& value, Side side) {
    if (!value.is_array()) {
      return bad(R"(needs a "value": a list of operations, as [["append","x",1],["r","y",null]])");
    }
    std::vector<MicroOperation> operations;
    operations.reserve(value.size());
    for (const json& triple : value) {
      operation_ = operations.size() + 1;
      OSTRAKA_ASSIGN(MicroOperation operation, operation_of(triple, side));
      operations.push_back(std::move(operation));
    }
    return operations;
  }

  base::Result<MicroOperation> operation_of(const json& triple, Side side) {
    const bool is_asking =
        side == Side::call && triple.is_array() && triple.size() >= 2 && triple[0] == "r";
    if (!triple.is_array() || (triple.size() != 3 && !(is_asking && triple.size() == 2)) ||
        (triple[0] != "r" && triple[0] != "append" && triple[0] != "w")) {
      return bad_operation(R"(none of ["append",key,value], ["w",key,value], ["r",key,seen])");
    }
    const std::optional<std::uint64_t> key = keys_.number_of(triple[1]);
    if (!key.has_value()) {
      return bad_operation("a key must be an integer or a string");
    }
    MicroOperation operation{.key = *key};
    if (is_asking) {
      return operation;
    }
    const json& value = triple[2];
    if (triple[0] != "r") {
      operation.access = triple[0] == "w" ? Access::write : Access::append;
      OSTRAKA_ASSIGN(operation.value, value_of(value));
      OSTRAKA_TRY(use(*key, {.is_list = operation.access == Access::append, .line = line_}));
    } else if (!value.is_null()) {
      OSTRAKA_TRY(use(*key, {.is_list = value.is_array(), .line = line_}));
      operation.seen.resize(value.is_array() ? value.size() : 1);
      for (std::size_t i = 0; i < operation.seen.size(); ++i) {
        OSTRAKA_ASSIGN(operation.seen[i], value_of(value.is_array() ? value[i] : value));
      }
    }
    return operation;
  }

  base::Result<std::uint64_t> value_of(const json& value) {
    if (const std::optional<std::uint64_t> number = values_.number_of(value)) {
      return *number;
    }
    return bad_operation("a value must be an integer or a string");
  }

  base::Status use(std::uint64_t key, FirstUse now) {
    const FirstUse first = first_use_.try_emplace(key, now).first->second;
    if (first.is_list != now.is_list) {
      return bad_operation(fmt::format("key {} is a {} here, but a {} in line {}",
                                       keys_.name_of(key), now.is_list ? "list" : "register",
                                       first.is_list ? "list" : "register", first.line));
    }
    return {};
  }

  std::uint64_t line_ = 0;
  std::size_t operation_ = 0;  // position within the line, from 1
  std::optional<bool> has_times_;
  std::vector<check::Transaction> transactions_;
  std::map<std::int64_t, std::size_t> open_;  // by process
  Numbering keys_;
  Numbering values_;
  std::map<std::uint64_t, FirstUse> first_use_;
  // The line of each write.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> written_;
};

}  // namespace

base::Result<RecordedTransactions> parse_transactions(std::string_view text) {
  OSTRAKA_ASSIGN(const std::string decoded, base::to_utf8(text));
  return TransactionParser().parse(decoded);
}

base::Result<RecordedTransactions> read_transactions(const std::string& path) {
  const auto close = [](std::FILE* file) { std::fclose(file); };
  const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "rb"));
  if (file == nullptr) {
    return base::fail(base::ErrorCode::io_error, std::strerror(errno));
  }
  // Read in chunks, because the size of a pipe is unknown.
  std::string text;
  std::string piece(std::size_t{1} << 16, '\0');
  while (std::feof(file.get()) == 0) {
    const std::size_t size = std::fread(piece.data(), 1, piece.size(), file.get());
    if (std::ferror(file.get()) != 0) {
      return base::fail(base::ErrorCode::io_error,
                        errno == EISDIR ? "a directory, not a file" : std::strerror(errno));
    }
    if (text.size() + size > kTransactionsFileBytesMax) {
      return base::fail(base::ErrorCode::io_error,
                        fmt::format("larger than {} MiB; record shorter runs, or shorter lists",
                                    kTransactionsFileBytesMax >> 20));
    }
    text.append(piece, 0, size);
  }
  return parse_transactions(text);
}

}  // namespace ostraka::cli
