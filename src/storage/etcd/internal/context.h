// What the parts of the store share during one command. Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "codec/etcd/error.h"
#include "codec/etcd/messages.h"
#include "storage/etcd/internal/extension.h"
#include "storage/etcd/internal/layout.h"
#include "storage/etcd/limits.h"
#include "storage/etcd/rows.h"

#include <cstdint>
#include <string>
#include <utility>

namespace ostraka::etcd {

struct Context {
  Rows& rows;  // staged
  const Limits& limits;
  std::int64_t now_ms = 0;   // log time
  Header header = {};        // written back after a write command
  Extension extension = {};  // likewise; empty without Limits::is_extended
  Error refusal = Error::none;

  // Refuses the command. The result travels up like a failure of the rows, and Store::execute()
  // tells them apart by `refusal`.
  [[nodiscard]] std::unexpected<base::Error> refuse(Error error, std::string details = {}) {
    refusal = error;
    return base::fail(base::ErrorCode::invalid_argument, std::move(details));
  }

  [[nodiscard]] ResponseHeader response_header() const {
    return {.revision = header.revision, .raft_term = header.generation};
  }
};

}  // namespace ostraka::etcd
