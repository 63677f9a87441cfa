// What a server counts for each of its methods, over gRPC, JSON and WebSocket together.
//
// Threads: value types.
#pragma once

#include "base/time.h"
#include "gateway/grpc/call.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::gateway::grpc {

// By the number of the code.
inline constexpr std::array<std::string_view, 17> kCodeNames{
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

struct MethodStats {
  // The buckets of gRPC's Prometheus instrumentation, which alert thresholds assume.
  static constexpr std::array<std::int64_t, 11> kUpperMilliseconds{5,   10,   25,   50,   100,  250,
                                                                   500, 1000, 2500, 5000, 10000};

  void count_end(Code code, base::Duration took) {
    ++ended[static_cast<std::size_t>(code)];
    const auto bucket = std::ranges::find_if(kUpperMilliseconds, [took](std::int64_t upper) {
      return took <= base::Duration::milliseconds(upper);
    });
    ++durations[static_cast<std::size_t>(bucket - kUpperMilliseconds.begin())];
    seconds += static_cast<double>(took.as_nanoseconds()) / 1e9;
  }

  std::string path;
  bool streams_requests = false;
  bool streams_responses = false;

  std::uint64_t started = 0;  // including the calls that the server refused
  std::uint64_t received_messages = 0;
  std::uint64_t sent_messages = 0;
  std::uint64_t received_bytes = 0;  // of the messages, as protobuf
  std::uint64_t sent_bytes = 0;
  // By code. A call that its client has left counts as `cancelled` or `deadline_exceeded`.
  std::array<std::uint64_t, kCodeNames.size()> ended = {};
  // Of the ended calls, by bucket. The last bucket has no upper bound.
  std::array<std::uint64_t, kUpperMilliseconds.size() + 1> durations = {};
  double seconds = 0;  // the sum of those durations
};

}  // namespace ostraka::gateway::grpc
