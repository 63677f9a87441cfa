// Polls the function libraries for a Redis replica. They are in no change stream.
//
// Threads: the server's reactor. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/router/shard_client.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {

class LibraryWatch {
 public:
  using Sources = std::vector<std::string>;

  // `on_change` is called when take() has something.
  LibraryWatch(port::Executor& executor, router::Router& router, std::function<void()> on_change)
      : executor_(executor), shards_(router), on_change_(std::move(on_change)) {}

  // Does nothing while a poll is running. A poll that gets no reply has no effect.
  void poll();
  // The code of all libraries: once after the first poll, and once after each change. Errors:
  // corruption.
  [[nodiscard]] std::optional<base::Result<Sources>> take() {
    return std::exchange(changed_, std::nullopt);
  }

 private:
  port::Task<> read_if_changed();
  void publish(std::int64_t version, base::Result<Sources> sources);

  port::Executor& executor_;
  router::ShardClient shards_;
  const std::function<void()> on_change_;
  std::optional<std::int64_t> published_version_;
  std::optional<base::Result<Sources>> changed_;
  port::TaskGroup poll_{executor_};
};

}  // namespace ostraka::gateway::resp
