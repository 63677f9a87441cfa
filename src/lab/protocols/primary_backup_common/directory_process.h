// The directory for one shard: a durable compare-and-set register for the primary-backup
// configuration. In the product, the meta shard provides this by consensus.
//
// Threads: none.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/engine/node_process.h"
#include "model/primary_config.h"

#include <cstdint>
#include <memory>
#include <optional>

namespace ostraka::lab::primary_backup_common {

class DirectoryProcess final : public Process {
 public:
  struct Options {
    std::shared_ptr<const model::PrimaryConfig> first;
    std::uint32_t processes = 0;  // process count; all others are notified
    int step = 0;                 // algorithm step on the page
    std::shared_ptr<engine::Watch> watch;
  };

  DirectoryProcess(const Birth& birth, Options options);
  void step(const Event& event, Effects& effects) override;

 private:
  void on_message(ProcessId from, const Message& message, Effects& effects);
  void record(model::PrimaryConfig next, Effects& effects);
  void notify_all(const char* kind, Effects& effects) const;

  ProcessId self_;
  Options options_;
  model::PrimaryConfig recorded_;
  std::optional<model::PrimaryConfig> writing_;
};

}  // namespace ostraka::lab::primary_backup_common
