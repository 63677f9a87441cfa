// The subcommands of OSTRAKA.SCAN. Each runs after parallel_scan_job.cc has checked the arguments,
// the permissions and the keyspace.
//
// Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/scan/scan_token.h"
#include "gateway/resp/command/job.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kScanExpired =
    "SCANEXPIRED the values of that time are not kept: plan a new scan, or renew its lease in time";
inline constexpr std::string_view kPlanLostHistory =
    "TRYAGAIN the keyspace lost its old versions while the scan was planned";

class ScanAction {
 public:
  ScanAction() = default;
  ScanAction(const ScanAction&) = delete;
  ScanAction& operator=(const ScanAction&) = delete;
  virtual ~ScanAction() = default;

  [[nodiscard]] virtual JobNext begin(JobContext& context) = 0;
  // Receives results other than a failure.
  [[nodiscard]] virtual JobNext resume(JobContext& context, base::ByteView results) = 0;
};

// Replies with the error.
[[nodiscard]] JobNext fail_scan(JobContext& context, std::string_view error);
// Retains the scan's versions for `lease_ms` from now. Chooses a timestamp if `scan` has none.
void add_scan_lease(const codec::ScanToken& scan, std::int64_t lease_ms,
                    codec::CommandBuilder& call);

[[nodiscard]] std::unique_ptr<ScanAction> make_scan_plan(const SelectedDatabase& database,
                                                         std::size_t parts, std::int64_t lease_ms);
[[nodiscard]] std::unique_ptr<ScanAction> make_scan_read(const SelectedDatabase& database,
                                                         codec::ScanToken token,
                                                         codec::ScanCursor cursor,
                                                         std::size_t count);
[[nodiscard]] std::unique_ptr<ScanAction> make_scan_renewal(const SelectedDatabase& database,
                                                            codec::ScanToken token,
                                                            std::int64_t lease_ms);

// The job of OSTRAKA.SCAN.
[[nodiscard]] std::unique_ptr<Job> make_parallel_scan_job();

}  // namespace ostraka::gateway::resp
