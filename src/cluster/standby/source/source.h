// Answers a standby's data requests on any node of the primary: pulls of changes, pages of the
// initial copy, and confirmations.
//
// It serves only the pair and term of the directory, in the roles `primary` and `demoting`. It
// keeps nothing that another node would need, and costs nothing while no standby calls.
//
// Threads: one reactor. The dependencies must outlive it. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "port/executor.h"
#include "routing/router/cluster_router.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

// Requests whose first byte is below this are for the Source.
inline constexpr std::uint8_t kFirstControlRequest = 32;

// About the requests that this node has answered.
struct SourceStatus {
  std::optional<base::Instant> last_request_at = {};
  std::uint64_t sent_bytes = 0;
};

class Source {
 public:
  struct Dependencies {
    port::Executor& executor;
    router::ClusterRouter& router;
    cluster::DirectoryAccess& directory;
    // The Redis addresses of this cluster's members. If it is null or returns none, the standby
    // keeps the addresses that it has.
    std::function<std::vector<std::string>()> addresses = nullptr;
  };
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  explicit Source(Dependencies dependencies);
  ~Source();
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  // Calls back once, in a later turn and within a few seconds. Errors: identity_mismatch (another
  // pair, term or role); cursor_too_old; history_diverged; past_is_gone (a copy's lease has ended);
  // busy; malformed, format_unknown; retryable errors of the router.
  void handle(base::ByteView request, OnReply on_reply);
  [[nodiscard]] SourceStatus status() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ostraka::standby
