// Sends one control request at a time to the paired cluster, at whichever of its addresses answers.
//
// The request also goes to the next address when an address fails or is slow, so that a dead node
// costs little time. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/link/link.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/host.h"
#include "port/task/task.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

class PeerCall {
 public:
  PeerCall(const Host& host, std::vector<std::string> addresses);

  // Ends with the first reply or refusal, when all addresses have failed, or after `limit`.
  port::Task<base::Result<ControlReply>> send(const ControlRequest& request, base::Duration limit);
  // Ends only with a reply, or with identity_mismatch once every address has answered that. A
  // single such answer may come from an unrelated cluster that has taken over an address.
  port::Task<base::Result<ControlReply>> repeat(ControlRequest request);
  // Why the latest attempt failed; empty if it did not.
  [[nodiscard]] std::string error_text() const;

 private:
  port::Task<base::Result<ControlReply>> attempt(std::string request, base::Duration limit,
                                                 bool ends_at_refusal);
  port::Task<base::Result<ControlReply>> ask(std::size_t index, std::string request,
                                             base::Instant deadline);

  const Host& host_;
  const std::vector<std::string> addresses_;
  std::vector<std::unique_ptr<link::Link>> links_;  // one for each address; null unless it is idle
  std::size_t first_ = 0;                           // the address that answered last
  std::size_t mismatches_ = 0;                      // in the latest attempt
  std::optional<base::Error> error_;
};

// An error's context, or its general text if it has none.
[[nodiscard]] std::string reason_of(const base::Error& error);

}  // namespace ostraka::standby
