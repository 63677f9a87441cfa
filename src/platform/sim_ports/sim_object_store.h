// A port::ObjectStore in memory, with injected errors, delay and outages.
//
// Threads: one.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "port/object_store.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ostraka::sim_ports {

struct SimObjectFaults {
  // Every request from this number on fails. The first of them may still take effect.
  std::optional<std::uint64_t> outage_from = {};
  // The share of requests that fail, half of them after their effect.
  std::uint64_t errors_per_thousand = 0;
  // Each request takes up to this long, which it reports to `pass_time`.
  base::Duration delay_max = {};
  std::function<void(base::Duration)> pass_time = {};
  // Called before a request takes effect, with its key or prefix. It may use the store, as another
  // client does while this client is paused.
  std::function<void(const std::string&)> before_request = {};
};

class SimObjectStore final : public port::ObjectStore {
 public:
  explicit SimObjectStore(std::uint64_t seed = 1) : prng_(seed) {}

  [[nodiscard]] base::Status put(const std::string& key, base::ByteView data,
                                 port::PutMode mode) override;
  [[nodiscard]] base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                              std::size_t length) override;
  // Pages are short, so that every caller meets several.
  [[nodiscard]] base::Result<port::ObjectPage> list(const std::string& prefix,
                                                    const std::string& token) override;
  [[nodiscard]] base::Status remove(const std::string& key) override;
  [[nodiscard]] std::string url() const override { return "sim://store"; }

  SimObjectFaults& faults() { return faults_; }
  // For tests that inspect or damage objects.
  std::map<std::string, std::string>& objects() { return objects_; }
  // The number of requests so far, which is also that of the next request.
  [[nodiscard]] std::uint64_t requests() const { return requests_; }

 private:
  // Runs `effect` unless the request is lost. Fails if the request or its reply is lost.
  [[nodiscard]] base::Status request(const std::string& key,
                                     const std::function<base::Status()>& effect);

  base::Prng prng_;
  SimObjectFaults faults_;
  std::map<std::string, std::string> objects_;
  std::uint64_t requests_ = 0;
};

}  // namespace ostraka::sim_ports
