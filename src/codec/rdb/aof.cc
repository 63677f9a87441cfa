#include "codec/rdb/aof.h"

#include "base/text/text_encoding.h"
#include "codec/resp/resp_number.h"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <utility>

namespace ostraka::rdb {
namespace {

using Parsed = codec::RespRequestParser::Status;

bool matches(std::string_view word, std::string_view lower_case) {
  return std::ranges::equal(word, lower_case, {}, [](char letter) {
    return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  });
}

struct ManifestEntry {
  std::string name;
  std::uint64_t sequence = 0;
  std::string type;
};

// A line is pairs of a key and a value, quoted like an inline command. Redis ignores keys that it
// does not know, and later versions add some.
base::Result<ManifestEntry> parse_entry(std::string_view line) {
  const std::string terminated = std::string(line) + "\n";
  codec::RespRequestParser parser(kLoggedCommandLimits);
  ManifestEntry entry;
  if (parser.parse(terminated) == Parsed::request && parser.arguments().size() % 2 == 0) {
    const std::span<const base::ByteView> words = parser.arguments();
    for (std::size_t i = 0; i < words.size(); i += 2) {
      if (matches(words[i], "file") && !entry.name.empty()) {
        // Taking only the last of them would silently drop the others.
        return base::fail(base::ErrorCode::malformed, "several files on one line");
      }
      if (matches(words[i], "file")) {
        entry.name = words[i + 1];
      } else if (matches(words[i], "seq")) {
        entry.sequence = codec::parse_resp_unsigned(words[i + 1]).value_or(0);
      } else if (matches(words[i], "type")) {
        entry.type = words[i + 1];
      }
    }
  }
  if (entry.name.empty() || entry.sequence == 0 ||
      (entry.type != "b" && entry.type != "i" && entry.type != "h")) {
    return base::fail(base::ErrorCode::malformed, "expected 'file NAME seq NUMBER type b|i|h'");
  }
  if (entry.name.contains('/') || entry.name.contains('\0')) {
    return base::fail(base::ErrorCode::malformed, "expected a file name without a folder");
  }
  return entry;
}

class ManifestFiles {
 public:
  base::Status add(std::string_view line) {
    OSTRAKA_ASSIGN(ManifestEntry entry, parse_entry(line));
    if (entry.type == "h") {
      return {};
    }
    if (std::ranges::find(names_, entry.name) != names_.end()) {
      return base::fail(base::ErrorCode::malformed, "the file is listed twice");
    }
    if (entry.type == "b") {
      if (std::exchange(has_base_, true)) {
        return base::fail(base::ErrorCode::malformed, "a second base file");
      }
      names_.insert(names_.begin(), std::move(entry.name));
      return {};
    }
    if (entry.sequence <= std::exchange(last_sequence_, entry.sequence)) {
      return base::fail(base::ErrorCode::malformed, "the incremental files are out of order");
    }
    names_.push_back(std::move(entry.name));
    return {};
  }

  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }

 private:
  std::vector<std::string> names_;
  bool has_base_ = false;
  std::uint64_t last_sequence_ = 0;
};

}  // namespace

base::Result<std::vector<std::string>> parse_aof_manifest(base::ByteView text) {
  OSTRAKA_ASSIGN(std::string utf8, base::to_utf8(text));
  if (!utf8.contains('\n')) {
    std::ranges::replace(utf8, '\r', '\n');
  }
  ManifestFiles files;
  std::size_t number = 0;
  for (const auto part : std::views::split(utf8, '\n')) {
    const std::string_view line(part.begin(), part.end());
    ++number;
    const std::size_t first = line.find_first_not_of(" \t\r");
    if (first == std::string_view::npos || line[first] == '#') {
      continue;
    }
    if (const base::Status added = files.add(line); !added.has_value()) {
      return base::fail(base::ErrorCode::malformed,
                        "line " + std::to_string(number) + ": " + added.error().context);
    }
  }
  if (files.names().empty()) {
    return base::fail(base::ErrorCode::malformed, "the manifest lists no file");
  }
  return files.names();
}

bool begins_with_commands(base::ByteView file) {
  return file.starts_with('*') || file.starts_with('#');
}

std::unexpected<base::Error> AofReader::damaged(const std::string& what) const {
  return base::fail(base::ErrorCode::malformed,
                    what + ", at byte " + std::to_string(offset_) + " of " +
                        std::to_string(file_.size()) +
                        " ('redis-check-aof --fix' truncates a copy of the file there)");
}

base::Result<std::optional<AofCommand>> AofReader::next() {
  while (file_.substr(offset_).starts_with('#')) {
    const std::size_t end = file_.find('\n', offset_);
    if (end == base::ByteView::npos) {
      return damaged("the file ends inside an annotation");
    }
    offset_ = end + 1;
  }
  const base::ByteView rest = file_.substr(offset_);
  if (rest.empty()) {
    if (in_transaction_) {
      return damaged("the file ends inside a transaction");
    }
    return std::nullopt;
  }
  parser_ = codec::RespRequestParser(kLoggedCommandLimits);
  // The parser would take any other bytes for an inline command.
  const Parsed parsed = rest.starts_with('*') ? parser_.parse(rest) : Parsed::error;
  if (parsed == Parsed::need_more) {
    return damaged("the file ends inside a command");
  }
  if (parsed == Parsed::error || parser_.arguments().empty()) {
    return damaged("expected a command");
  }
  const base::ByteView name = parser_.arguments().front();
  in_transaction_ = matches(name, "multi") || (in_transaction_ && !matches(name, "exec"));
  offset_ += parser_.consumed();
  return AofCommand{.words = parser_.arguments(), .bytes = rest.substr(0, parser_.consumed())};
}

}  // namespace ostraka::rdb
