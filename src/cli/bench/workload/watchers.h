// The etcd watches of a run. They count the events of the run's writes, and measure the delay of
// each event by the time that the write put into its value.
//
// Times are nanoseconds of the steady clock. Threads: one.
#pragma once

#include "base/result.h"
#include "cli/bench/load.h"
#include "cli/bench/wire/connection.h"

#include <cstdint>
#include <memory>
#include <vector>

namespace ostraka::bench::internal {

class Watchers final : public ConnectionUser {
 public:
  // `now` is the time of the current poll. All three arguments outlive the object.
  Watchers(const LoadOptions& options, const std::uint64_t& now, LoadReport& report)
      : options_(options), now_(now), report_(report) {}

  // Connects to the endpoints in turn, and blocks until every watch exists. Errors: those of
  // Connection::connect(); connection_refused if a watch fails or is not created in time.
  [[nodiscard]] base::Status start(Poll& poll);
  // Earlier events belong to the warm-up.
  void measure_from(std::uint64_t time) { measure_from_ = time; }
  void flush();

  void on_ready(std::uint32_t id) override;
  void on_answer(std::uint32_t id, Answer& answer) override;
  void on_broken(std::uint32_t id) override;

 private:
  void count_error(const std::string& text);

  const LoadOptions& options_;
  const std::uint64_t& now_;
  LoadReport& report_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::uint64_t measure_from_ = UINT64_MAX;
  std::uint32_t created_ = 0;
};

}  // namespace ostraka::bench::internal
