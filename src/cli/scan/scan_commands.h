// The parallel forms of `ostraka scan`, and what `export` and `changes` share with them.
//
// Each function prints its errors and returns the exit code. Threads: call from one thread.
#pragma once

#include "base/result.h"
#include "cli/scan/scan_client.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::cli {

struct ScanRequest {
  ScanClient::Options cluster;
  std::uint32_t database = 0;
  std::size_t parts = 1;
  std::int64_t lease_ms = 0;
};

// Prints one token per line.
[[nodiscard]] int print_scan_plan(const ScanRequest& request);
// Prints the token's part as JSON lines.
[[nodiscard]] int print_scan_part(const ScanRequest& request, const std::string& token);
[[nodiscard]] int renew_scan(const ScanRequest& request, const std::string& token);

// Also flushes, because a full disk must not end with exit code 0. Errors: io_error.
[[nodiscard]] base::Status write_to_stdout(const std::string& text);
// Parses the value of a flag that sets a lease. Errors: invalid_argument, with the whole message.
[[nodiscard]] base::Result<std::int64_t> parse_scan_lease(const std::string& flag,
                                                          const std::string& text,
                                                          std::int64_t least_ms);
// Prints `lead` and the error of a ScanClient or of a file, and returns the exit code.
[[nodiscard]] int report_scan_error(const base::Error& error, const std::string& lead = {});

}  // namespace ostraka::cli
