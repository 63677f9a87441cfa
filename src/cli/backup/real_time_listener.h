// The clock and the retry pause of the tools that take a snapshot of a cluster. Threads: one.
#pragma once

#include "cli/client/redis_server.h"
#include "storage/backup/create.h"

#include <chrono>
#include <cstdint>
#include <thread>

namespace ostraka::cli {

class RealTimeListener : public backup::ProgressListener {
 public:
  std::int64_t now_ms() override { return client::now_ms(); }
  void pause() override { std::this_thread::sleep_for(std::chrono::milliseconds(500)); }
};

}  // namespace ostraka::cli
