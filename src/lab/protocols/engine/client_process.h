// A client of a replicated log. It runs one operation at a time and tries the nodes in turn until
// the operation succeeds. With primary-backup replication it follows the directory's configuration,
// like the product's router: writes go to the primary, and a chain's reads go to its tail.
//
// Threads: none.
#pragma once

#include "base/time.h"
#include "lab/core/process.h"
#include "model/primary_config.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::lab::engine {

// An upper bound on the request numbers used before a restart; 0 on the first start.
[[nodiscard]] std::int64_t numbers_spent(const Birth& birth);

class ClientProcess final : public Process {
 public:
  ClientProcess(const Birth& birth, std::uint32_t nodes, base::Duration wait_timeout,
                std::optional<model::PrimaryConfig> first = {})
      : nodes_(nodes),
        wait_timeout_(wait_timeout),
        primary_config_(std::move(first)),
        number_(numbers_spent(birth) + 1) {}
  void step(const Event& event, Effects& effects) override;

 private:
  using Wanted = std::optional<std::string>;  // a value to write; none: a read

  void on_message(const Message& message, base::Instant now, Effects& effects);
  void on_primary_config(model::PrimaryConfig told, base::Instant now, Effects& effects);
  [[nodiscard]] std::uint32_t node_by(const model::PrimaryConfig& primary_config) const;
  void begin(base::Instant now, Effects& effects);
  void ask(base::Instant now, Effects& effects);

  std::uint32_t nodes_;
  base::Duration wait_timeout_;
  std::optional<model::PrimaryConfig> primary_config_;
  std::uint32_t node_ = 1;     // the current target
  std::int64_t number_;        // request number of the first of `wanted_`
  std::deque<Wanted> wanted_;  // in order
};

}  // namespace ostraka::lab::engine
