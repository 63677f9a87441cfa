// `ostraka import --follow`: what the sources write while their dumps are loaded, and from then on.
//
// Threads: each source has a thread that receives; one caller applies the commands of all.
#pragma once

#include "base/result.h"
#include "client/redis_server.h"
#include "migrate/expiry/deferred_expiry.h"
#include "migrate/follow/command_spool.h"
#include "migrate/follow/replication_source.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <thread>

namespace ostraka::migrate {

class LiveImport {
 public:
  LiveImport() = default;
  ~LiveImport();
  LiveImport(const LiveImport&) = delete;
  LiveImport& operator=(const LiveImport&) = delete;

  // Call after ReplicationSource::receive(). The folder gets what is received and not yet applied.
  [[nodiscard]] base::Status add(std::unique_ptr<ReplicationSource> source,
                                 const std::string& folder);
  // From now on the first SIGINT or SIGTERM only asks for the end.
  static void catch_signals();
  [[nodiscard]] static bool is_stop_requested();
  // Applies commands until the end is asked for, then checks that none is missing. The stream of
  // each source starts in its entry of `databases`. Returns the exit code.
  [[nodiscard]] int run(const client::RedisServer& target, std::span<const std::uint64_t> databases,
                        DeferredExpiries& held);

 private:
  struct Link {
    std::unique_ptr<ReplicationSource> source;
    std::unique_ptr<CommandSpool> spool;
    std::jthread receiver;  // last, so that it is joined before the members that it uses go
  };
  std::deque<Link> links_;
};

}  // namespace ostraka::migrate
