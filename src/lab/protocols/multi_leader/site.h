// One site of a multi-leader keyspace. It edits and merges the product's cells
// (storage/crdt/cell.h), and sends its log to each neighbour in order. Threads: none.
#pragma once

#include "lab/core/parameters.h"
#include "lab/core/process.h"
#include "model/sites.h"
#include "storage/crdt/cell.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::lab {

// In the order of their process IDs and priorities.
inline constexpr std::array<const char*, 3> kLabSites{"eu", "us", "ap"};

class SiteProcess final : public Process {
 public:
  SiteProcess(const Birth& birth, const Parameters& parameters);

  void step(const Event& event, Effects& effects) override;

 private:
  struct Entry {
    std::string id;  // of the client's write: its site and a number
    std::string key;
    crdt::Cell cell;
  };

  [[nodiscard]] static Value value_of(const Entry& entry);
  [[nodiscard]] static Entry entry_of(const Value& value);
  void write(const Input& input, base::Instant now, Effects& effects);
  void receive(const Received& received, Effects& effects);
  void append(Entry entry, Effects& effects);
  void report(const Entry& entry, Effects& effects) const;
  void send_logs(base::Instant now, Effects& effects);
  [[nodiscard]] bool is_own(const Entry& entry) const;

  model::Sites sites_;
  bool relays_;
  std::vector<Entry> log_;
  std::map<std::string, crdt::Cell> cells_;
  // Only the durable part of the log is reported and sent.
  std::size_t durable_ = 0;
  std::map<WriteToken, std::size_t> syncing_;
  std::map<ProcessId, std::size_t> acknowledged_;  // by each neighbour
};

}  // namespace ostraka::lab
