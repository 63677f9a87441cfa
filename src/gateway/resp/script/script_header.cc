#include "gateway/resp/script/script_header.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// How much of a client's text is quoted in an error.
constexpr std::size_t kQuotedBytesMax = 128;

base::ByteView take_until(base::ByteView& rest, char end) {
  const std::size_t at = std::min(rest.find(end), rest.size());
  const base::ByteView taken = rest.substr(0, at);
  rest.remove_prefix(std::min(at + 1, rest.size()));
  return taken;
}

std::string with_word(std::string_view text, base::ByteView word) {
  return std::string(text).append(word.substr(0, kQuotedBytesMax));
}

void read_flags(base::ByteView flags, ScriptHeader& header) {
  // Accepted and ignored: Redis' out-of-memory and stale-replica states do not exist here, and keys
  // are checked individually.
  constexpr std::string_view kWithoutEffect[] = {"allow-oom", "allow-stale",
                                                 "allow-cross-slot-keys"};
  while (!flags.empty()) {
    const base::ByteView flag = take_until(flags, ',');
    if (flag == "no-writes") {
      header.no_writes = true;
    } else if (flag == "no-cluster") {
      header.no_cluster = true;
    } else if (std::ranges::find(kWithoutEffect, flag) == std::end(kWithoutEffect)) {
      header.error = with_word("ERR Unexpected flag in script shebang: ", flag);
      return;
    }
  }
}

}  // namespace

std::vector<std::string> header_fields(base::ByteView text) {
  std::vector<std::string> args;
  bool is_in_word = false;
  char quote = 0;
  for (const char c : text.substr(0, text.find('\n'))) {
    if (quote == 0 && (c == ' ' || c == '\t' || c == '\r')) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true)) {
      args.emplace_back();
    }
    if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else {
      args.back().push_back(c);
    }
  }
  if (quote != 0) {
    args.back().push_back(quote);  // keeps the unclosed quote, which makes the field invalid
  }
  return args;
}

ScriptHeader read_script_header(base::ByteView text) {
  ScriptHeader header{.body = text};
  if (!text.starts_with("#!")) {
    return header;
  }
  const std::size_t end = text.find('\n');
  if (end == base::ByteView::npos) {
    header.error = "ERR Invalid script shebang";
    return header;
  }
  header.body = text.substr(end);
  const std::vector<std::string> args = header_fields(text);
  const base::ByteView language = args.front();
  if (language != "#!lua") {
    header.error = with_word("ERR Unexpected engine in script shebang: ", language);
    return header;
  }
  for (std::size_t i = 1; i < args.size() && header.error.empty(); ++i) {
    const base::ByteView option = args[i];
    if (option.starts_with("flags=")) {
      read_flags(option.substr(6), header);
    } else {
      header.error = with_word("ERR Unknown lua shebang option: ", option);
    }
  }
  return header;
}

}  // namespace ostraka::gateway::resp
