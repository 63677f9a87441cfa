// Requests to the paired cluster. Threads: one reactor. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <functional>
#include <string>
#include <vector>

namespace ostraka::link {

class Link {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  Link() = default;
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  virtual ~Link() = default;

  // The Redis addresses of the other cluster's nodes. Any node answers any request.
  virtual void set_addresses(std::vector<std::string> addresses) = 0;
  // Sends the request once, and calls back once, in a later turn. After a failed connection or a
  // missed deadline, the next call uses another address. An error of the other cluster's service
  // arrives with its code and context. Further errors: connection_refused, connection_closed,
  // deadline_exceeded, unauthenticated, permission_denied, unsupported (an older release).
  virtual void call(std::string request, base::Instant deadline, OnReply on_reply) = 0;
};

}  // namespace ostraka::link
