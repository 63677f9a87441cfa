// Copies one part from the primary, or continues its copy.
//
// Each reply is applied in the transaction that stores its cursor, so no change is applied twice.
// The next reply is requested meanwhile. If the primary no longer has the copy's versions, the part
// returns to PartState::created.
//
// Threads: one reactor.
#pragma once

#include "cluster/standby/follow/follower_task.h"
#include "cluster/standby/source/messages.h"
#include "model/ids.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace ostraka::standby {

class PartCopier final : public FollowerTask {
 public:
  // `on_reply` gets the size of each reply of the primary.
  PartCopier(const FollowerDependencies& dependencies, const PartProgress& part,
             std::function<void(std::size_t)> on_reply, OnDone done);

  void start();

 private:
  void begin();
  void request_page();
  void on_page(const base::Result<std::string>& encoded);
  void apply_page();
  [[nodiscard]] base::Result<std::string> command_of(const CopyReply& page);
  void store_part(std::string command, Then then);
  [[nodiscard]] std::string page_request(LeaseAction lease) const;

  PartProgress part_;  // as of the latest write, which may be in flight
  std::function<void(std::size_t)> on_reply_;
  std::optional<CopyReply> page_;  // has arrived, and waits for the write in flight
  std::optional<base::Instant> renewed_at_;
};

}  // namespace ostraka::standby
