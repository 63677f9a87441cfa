// Sends one control request at a time to the paired cluster, at whichever of its addresses answers.
//
// The request also goes to the next address when an address fails or is slow, so that a dead node
// costs little time. Threads: one reactor. Callbacks run in a later turn, and may destroy the call.
// Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/standby/link/link.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/host.h"
#include "port/executor.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

class PeerCall {
 public:
  using OnReply = std::move_only_function<void(base::Result<ControlReply>)>;

  PeerCall(const Host& host, std::vector<std::string> addresses);

  // Ends with the first reply or refusal, when all addresses have failed, or after `limit`.
  void send(const ControlRequest& request, base::Duration limit, OnReply on_reply);
  // Ends only with a reply, or with identity_mismatch once every address has answered that. A
  // single such answer may come from an unrelated cluster that has taken over an address.
  void repeat(const ControlRequest& request, OnReply on_reply);
  // Why the latest attempt failed; empty if it did not.
  [[nodiscard]] std::string error_text() const;

 private:
  void begin_attempt();
  void ask_next();
  void on_timer();
  void on_answer(std::size_t index, const base::Result<std::string>& answer);
  void end_attempt();
  void drop_awaited();
  void finish(base::Result<ControlReply> result);

  const Host& host_;
  const std::vector<std::string> addresses_;
  std::vector<std::unique_ptr<Link>> links_;  // one for each address; null until it is used
  std::vector<bool> is_awaited_;
  std::string request_;
  OnReply on_reply_;
  bool repeats_ = false;
  bool is_pausing_ = false;
  base::Duration limit_;
  base::Instant deadline_;
  std::size_t first_ = 0;  // the address that answered last
  std::size_t asked_ = 0;  // this and the next two count addresses in the current attempt
  std::size_t failed_ = 0;
  std::size_t mismatches_ = 0;
  std::optional<base::Error> error_;
  std::unique_ptr<port::Timer> timer_;
};

// An error's context, or its general text if it has none.
[[nodiscard]] std::string reason_of(const base::Error& error);

}  // namespace ostraka::standby
