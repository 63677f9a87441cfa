// Workload `groups`: consumer groups read streams through all nodes. A delivered entry stays
// pending for its consumer until acknowledged, even if the reply is lost. So every entry must be
// delivered to exactly one consumer.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct GroupOptions {
  std::uint32_t streams = 3;
  std::uint32_t consumers = 3;  // per stream
  std::int64_t think_ms_max = 60;
  std::int64_t timeout_ms = 500;
};

class ConsumerGroupWorkload final : public ClientWorkload {
 public:
  ConsumerGroupWorkload(World& world, GroupOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;

 private:
  struct Consumer {
    std::string name;
    std::unique_ptr<Client> client;
    bool in_doubt = false;  // a lost reply may have delivered entries
  };
  struct Stream {
    std::string key;
    std::unique_ptr<Client> producer;
    std::vector<Consumer> consumers;
    std::uint64_t added = 0;
    std::set<std::uint64_t> acknowledged;        // entries acknowledged to the producer
    std::map<std::uint64_t, std::string> given;  // entry -> consumer
    std::vector<std::uint64_t> entries;          // stream contents at the end
  };

  void create(Stream& stream);
  void add(Stream& stream);
  void take(Stream& stream, Consumer& consumer);
  void acknowledge(Stream& stream, Consumer& consumer, const std::string& id);
  void on_delivered(Stream& stream, const std::string& consumer, std::uint64_t entry);
  void read_rest(Stream& stream, const std::string& consumer, const std::string& place);
  void check_stream(const Stream& stream);
  void blame(const Stream& stream, const std::string& what);

  GroupOptions options_;
  std::vector<std::unique_ptr<Stream>> streams_;
  std::string verdict_;
};

}  // namespace ostraka::sim::internal
