// Polls the function libraries for a Redis replica. They are in no change stream.
//
// Threads: the server's reactor. Destruction runs no callbacks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"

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
      : executor_(executor), calls_(executor, router), on_change_(std::move(on_change)) {}

  // Does nothing while a poll is running. A poll that gets no reply has no effect.
  void poll();
  // The code of all libraries: once after the first poll, and once after each change. Errors:
  // corruption.
  [[nodiscard]] std::optional<base::Result<Sources>> take() {
    return std::exchange(changed_, std::nullopt);
  }

 private:
  // Without `from`, it asks only for the version.
  void ask(std::optional<base::ByteView> from);
  void on_results(base::ByteView results);
  void publish(base::Result<Sources> sources);

  port::Executor& executor_;
  router::CallbackClient calls_;
  const std::function<void()> on_change_;
  bool is_polling_ = false;
  std::optional<std::int64_t> published_version_;
  std::int64_t read_version_ = 0;
  Sources read_;
  std::optional<base::Result<Sources>> changed_;
};

}  // namespace ostraka::gateway::resp
