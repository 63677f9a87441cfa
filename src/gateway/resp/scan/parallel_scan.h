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
#include <string_view>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kScanExpired =
    "SCANEXPIRED the values of that time are not kept: plan a new scan, or renew its lease in time";
inline constexpr std::string_view kPlanLostHistory =
    "TRYAGAIN the keyspace lost its old versions while the scan was planned";

// Submits the job's call, and makes a shard's failure an error. `if_expired` is the error if the
// old versions are gone.
JobTask<base::ByteView> submit_scan_call(JobContext* job, std::string_view if_expired);

JobTask<> plan_scan(JobContext* job, SelectedDatabase database, std::size_t parts,
                    std::int64_t lease_ms);
// The token of a leaderless keyspace has the timestamp 0.
JobTask<> read_scan(JobContext* job, codec::ScanToken token, codec::ScanCursor cursor,
                    std::size_t count);
JobTask<> renew_scan(JobContext* job, codec::ScanToken token, std::int64_t lease_ms);

// The job of OSTRAKA.SCAN.
JobTask<> run_parallel_scan(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
