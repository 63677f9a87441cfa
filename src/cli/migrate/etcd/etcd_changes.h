// Follows all changes of a running etcd through a watch, which it reopens after a failure.
//
// Every revision of etcd has an event, so a missing revision is detected. Threads: one. Errors:
// those of EtcdGateway; connection_refused also if the watch delivers nothing for a minute while
// the source is ahead.
#pragma once

#include "base/result.h"
#include "cli/client/http_client.h"
#include "cli/migrate/etcd/etcd_gateway.h"
#include "codec/etcd/messages.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::migrate {

class EtcdChanges {
 public:
  // Starts after `revision`.
  EtcdChanges(EtcdGateway& gateway, std::int64_t revision)
      : gateway_(gateway), revision_(revision) {}

  // Waits briefly, and returns the events of the next whole revisions, possibly none. A `prev_kv`
  // has only its lease. `source_revision`: a revision that the source is known to have reached.
  [[nodiscard]] base::Result<std::vector<etcd::Event>> next(std::int64_t source_revision);
  // The last revision that next() has returned.
  [[nodiscard]] std::int64_t revision() const { return revision_; }

 private:
  using Clock = std::chrono::steady_clock;

  [[nodiscard]] base::Status receive();
  [[nodiscard]] base::Status take_response(base::ByteView line);
  void drop_watch(const std::string& problem);

  EtcdGateway& gateway_;
  std::int64_t revision_;
  std::optional<client::HttpStream> watch_;
  std::string unparsed_;
  std::vector<etcd::Event> events_;  // received, and not returned yet
  bool is_last_revision_whole_ = true;
  std::string problem_ = "its watch delivers nothing";
  Clock::time_point progress_at_ = Clock::now();  // when the watch last was not behind
  Clock::time_point heard_at_ = Clock::now();
};

}  // namespace ostraka::migrate
