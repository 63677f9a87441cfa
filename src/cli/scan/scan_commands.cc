#include "cli/scan/scan_commands.h"

#include "cli/terminal/report.h"
#include "codec/scan/scan_token.h"
#include "codec/time_text.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

namespace ostraka::cli {
namespace {

std::string scan_lease_text(std::int64_t ms) {
  return codec::span_text(base::Duration::milliseconds(ms));
}

}  // namespace

base::Status write_to_stdout(const std::string& text) {
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() || std::fflush(stdout) != 0) {
    return base::fail(base::ErrorCode::io_error,
                      fmt::format("cannot write to standard output: {}", std::strerror(errno)));
  }
  return {};
}

int print_scan_plan(const ScanRequest& request) {
  const base::Result<ScanPlan> plan =
      ScanClient(request.cluster).plan(request.database, request.parts, request.lease_ms);
  if (!plan.has_value()) {
    return report_scan_error(plan.error());
  }
  for (const std::string& token : plan->tokens) {
    if (const base::Status written = write_to_stdout(token + '\n'); !written.has_value()) {
      return report_scan_error(written.error());
    }
  }
  fmt::print(stderr, "database {} {}{}\n", request.database, describe_snapshot(*plan),
             plan->timestamp.has_value()
                 ? "; the tokens expire in " + scan_lease_text(request.lease_ms)
                 : "");
  return console::kExitOk;
}

int print_scan_part(const ScanRequest& request, const std::string& token) {
  const base::Status read = ScanClient(request.cluster).read(token, [](const ScannedLines& lines) {
    return write_to_stdout(lines.text);
  });
  return read.has_value() ? console::kExitOk
                          : report_scan_error(read.error(), "the part is incomplete: ");
}

int renew_scan(const ScanRequest& request, const std::string& token) {
  const base::Status renewed = ScanClient(request.cluster).renew(token, request.lease_ms);
  if (!renewed.has_value()) {
    return report_scan_error(renewed.error());
  }
  fmt::print("OK\n");
  return console::kExitOk;
}

base::Result<std::int64_t> parse_scan_lease(const std::string& flag, const std::string& text,
                                            std::int64_t least_ms) {
  const std::optional<base::Duration> lease = codec::parse_span(text);
  if (!lease.has_value() || lease->as_milliseconds() < least_ms ||
      lease->as_milliseconds() > codec::kScanLeaseMsMax) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{} '{}': expected a duration from {}s to 24h, such as 30m", flag,
                                  text, least_ms / 1000));
  }
  return lease->as_milliseconds();
}

int report_scan_error(const base::Error& error, const std::string& lead) {
  console::print_error(lead + (error.context.empty() ? error.to_string() : error.context));
  return error.code == base::ErrorCode::connection_refused ? console::kExitUnreachable
                                                           : console::kExitFailed;
}

}  // namespace ostraka::cli
