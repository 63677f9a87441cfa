#include "node/access/audit_log.h"

#include "cluster/json_text.h"
#include "codec/time_text.h"
#include "port/task/wait.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace ostraka::node {
namespace {

// A lane of its own, so that a slow audit disk delays nothing else.
constexpr unsigned kAuditLane = 57;
constexpr const char* kAuditFile = "audit.log";
// Clients choose the text of most fields.
constexpr std::size_t kAuditFieldBytesMax = 1024;

const char* audit_name_of(gateway::auth::AuditKind kind) {
  switch (kind) {
    case gateway::auth::AuditKind::login:
      return "login";
    case gateway::auth::AuditKind::denial:
      return "denial";
    case gateway::auth::AuditKind::action:
      break;
  }
  return "action";
}

nlohmann::ordered_json audit_line_of(const AuditLog::Parts& parts, const char* event) {
  return {{"time", codec::time_text(parts.executor.wall_now())},
          {"node", parts.node},
          {"event", event}};
}

base::Status rotate_audit_files(port::FileSystem& files) {
  for (int to = AuditLog::kFiles - 1; to > 0; --to) {
    const std::string from = to == 1 ? kAuditFile : fmt::format("{}.{}", kAuditFile, to - 1);
    OSTRAKA_ASSIGN(const bool exists, files.exists(from));
    if (exists) {
      OSTRAKA_TRY(files.rename(from, fmt::format("{}.{}", kAuditFile, to)));
    }
  }
  return {};
}

// Blocks. Opens the file each time, so that another tool may move it away.
base::Status append_audit_lines(port::FileSystem& files, base::ByteView lines,
                                std::uint64_t file_bytes_max) {
  while (!lines.empty()) {
    OSTRAKA_ASSIGN(const auto file, files.open(kAuditFile, port::OpenMode::create_or_open));
    OSTRAKA_ASSIGN(const std::uint64_t size, file->size());
    const base::ByteView fitting = lines.substr(0, file_bytes_max - std::min(size, file_bytes_max));
    std::size_t bytes = fitting.rfind('\n') + 1;  // 0 if no line fits
    if (bytes == 0 && size != 0) {
      OSTRAKA_TRY(rotate_audit_files(files));
      continue;
    }
    bytes = bytes == 0 ? lines.find('\n') + 1 : bytes;
    if (const base::Status written = file->write_at(size, std::array{lines.substr(0, bytes)});
        !written.has_value()) {
      static_cast<void>(file->truncate(size));  // tries not to leave half a line
      return written;
    }
    lines.remove_prefix(bytes);
  }
  return {};
}

}  // namespace

AuditLog::AuditLog(Parts parts) : parts_(std::move(parts)) {}

void AuditLog::record(const gateway::auth::AuditEvent& event) {
  ++events_;
  if (buffer_.size() >= (event.kind == gateway::auth::AuditKind::action ? 2 : 1) * kBufferBytes) {
    ++lost_;
    return;
  }
  nlohmann::ordered_json line = audit_line_of(parts_, audit_name_of(event.kind));
  for (const auto& [key, text] :
       {std::pair("protocol", event.protocol), std::pair("user", event.user),
        std::pair("client", event.client), std::pair("action", event.action),
        std::pair("keyspace", event.keyspace), std::pair("target", event.target),
        std::pair("outcome", event.outcome)}) {
    if (!text.empty()) {
      line[key] = std::string(text.substr(0, kAuditFieldBytesMax));
    }
  }
  buffer_.append(cluster::to_text(line)).push_back('\n');
  ++buffered_events_;
  if (writing_.empty()) {
    writing_.spawn(flush());
  }
}

void AuditLog::finish(port::Closure then) {
  writing_.spawn(flush());
  parts_.executor.run_blocking(kAuditLane, [] {}, std::move(then));
}

port::Task<> AuditLog::flush() {
  while (!buffer_.empty()) {
    const std::uint64_t reported = lost_ - std::exchange(reported_lost_, lost_);
    if (reported != 0) {
      nlohmann::ordered_json line = audit_line_of(parts_, "lost");
      line["count"] = reported;
      buffer_.append(cluster::to_text(line)).push_back('\n');
    }
    const std::uint64_t events = std::exchange(buffered_events_, 0);
    auto append = [&files = parts_.files, lines = std::exchange(buffer_, {}),
                   file_bytes_max = parts_.bytes_max / kFiles] {
      return append_audit_lines(files, lines, file_bytes_max);
    };
    const base::Status status = co_await port::run_blocking(kAuditLane, std::move(append));
    if (!status.has_value()) {
      lost_ += events;
      reported_lost_ -= reported;
    }
    if (!std::exchange(is_failing_, !status.has_value()) && is_failing_) {
      parts_.log.write(
          cluster::LogLevel::error,
          "the audit log cannot be written, so events are lost: " + status.error().to_string());
    }
  }
}

}  // namespace ostraka::node
