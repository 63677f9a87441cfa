// Workloads `lists` and `sets`: all clients add, remove and read elements; sim/check/elements.h
// checks each key's history.
//
// The collections grow from inline records into rows. Every second collection has elements removed
// only by value, so that a pop with a lost reply cannot hide a lost element.
#pragma once

#include "sim/check/elements.h"
#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct ElementOptions {
  check::Container container = check::Container::set;
  std::uint32_t clients = 4;
  std::uint32_t keys = 2;
  std::uint32_t database = 0;
  std::int64_t think_ms_max = 60;
};

class ElementWorkload final : public ClientWorkload {
 public:
  ElementWorkload(World& world, ElementOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 private:
  struct Key {
    std::string name;
    bool is_popped = false;
    std::uint64_t newest = 0;  // elements count from 1
    std::vector<check::ElementOperation> history = {};
  };
  using Arguments = std::vector<std::string>;

  [[nodiscard]] bool of_lists() const { return options_.container == check::Container::list; }
  void next(Client& client);
  void write(Client& client, Key& key, const Arguments& command, check::ElementOperation operation);
  void read(Client& client, Key& key);

  ElementOptions options_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<Key> keys_;
  std::int64_t events_ = 0;  // calls and replies so far: the histories' logical time
  std::uint64_t writes_ok_ = 0;
};

}  // namespace ostraka::sim::internal
