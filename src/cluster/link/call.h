// Link::call() for tasks. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/link/link.h"
#include "port/task/task.h"
#include "port/task/wait.h"

#include <string>
#include <utility>

namespace ostraka::link {

inline port::Task<base::Result<std::string>> call_link(Link* link, std::string request,
                                                       base::Instant deadline) {
  co_return co_await port::completion<base::Result<std::string>>(
      [&](auto done) { link->call(std::move(request), deadline, std::move(done)); });
}

}  // namespace ostraka::link
