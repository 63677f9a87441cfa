#include "gateway/resp/server/monitors.h"

#include "gateway/resp/server/redacted_arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace ostraka::gateway::resp {
namespace {

constexpr std::size_t kArgumentBytesMax = 4096;
constexpr std::size_t kLineBytesMax = 64U << 10;  // may be exceeded by one argument

// Quotes an argument in the form that Redis clients parse.
void append_quoted(base::ByteView word, std::string& line) {
  constexpr base::ByteView kEscaped = "\\\"\n\r\t\a\b";
  constexpr base::ByteView kNames = "\\\"nrtab";
  line.push_back('"');
  for (const char c : word) {
    if (const std::size_t at = kEscaped.find(c); at != base::ByteView::npos) {
      line.push_back('\\');
      line.push_back(kNames[at]);
    } else if (c >= ' ' && c <= '~') {
      line.push_back(c);
    } else {
      fmt::format_to(std::back_inserter(line), "\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  line.push_back('"');
}

}  // namespace

std::string monitor_line(base::WallTime now, std::uint32_t database, base::ByteView address,
                         Arguments args) {
  const std::int64_t ms = now.as_milliseconds();
  std::string line =
      fmt::format("+{}.{:06} [{} {}]", ms / 1000, ms % 1000 * 1000, database, address);
  const std::vector<base::ByteView> shown = redact_passwords(args);
  for (std::size_t i = 0; i < shown.size(); ++i) {
    if (line.size() > kLineBytesMax) {
      fmt::format_to(std::back_inserter(line), " ... ({} more arguments)", shown.size() - i);
      break;
    }
    line.push_back(' ');
    append_quoted(shown[i].substr(0, kArgumentBytesMax), line);
    if (shown[i].size() > kArgumentBytesMax) {
      fmt::format_to(std::back_inserter(line), "... ({} more bytes)",
                     shown[i].size() - kArgumentBytesMax);
    }
  }
  line.append("\r\n");
  return line;
}

void Monitors::add(ClientState& client) {
  client.is_monitor = true;
  watchers_.push_back(client.watcher);
}

void Monitors::remove(ClientState& client) {
  if (client.is_monitor) {
    client.is_monitor = false;
    std::erase(watchers_, client.watcher);
  }
}

void Monitors::show(base::WallTime now, const ClientState& client, std::uint32_t database,
                    Arguments args) {
  const std::string line = monitor_line(now, database, client.address, args);
  std::vector<MonitorClient*> late;
  std::ranges::copy_if(watchers_, std::back_inserter(late),
                       [&line](MonitorClient* watcher) { return !watcher->on_monitor_line(line); });
  for (MonitorClient* const watcher : late) {
    watcher->on_monitor_overflow();
  }
}

}  // namespace ostraka::gateway::resp
