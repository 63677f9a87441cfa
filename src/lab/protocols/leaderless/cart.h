// The single key of a run, a shopping cart: the format of its values, and its owners.
//
// Threads: immutable values.
#pragma once

#include "lab/core/parameters.h"
#include "lab/core/process.h"
#include "model/directory.h"
#include "model/ids.h"
#include "model/membership.h"
#include "routing/leaderless/record.h"

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::lab::quorums {

inline constexpr std::string_view kKey = "cart";
inline constexpr model::KeyspaceId kKeyspace = model::kPartitionedFirst;

// The steps on the page.
enum Step : int { coordinates = 1, reads, writes, merges, repairs, is_fallback, compares };

// A value is a set of items: "eggs+milk".
using Items = std::set<std::string>;
[[nodiscard]] Items items_in(const List& values);
[[nodiscard]] std::string value_of(const Items& items);
// The record's siblings, newest first.
[[nodiscard]] List values_of(const ostraka::leaderless::Record& record);
// "nothing", "milk", "siblings eggs | milk".
[[nodiscard]] std::string words_of(const List& values);

// The ring determines the key's owners. Nodes are named so that n1, n2, … is its preference list.
class Cluster {
 public:
  explicit Cluster(const Parameters& parameters);

  [[nodiscard]] const model::Directory& directory() const { return directory_; }
  [[nodiscard]] const std::vector<model::Member>& members() const { return members_; }
  [[nodiscard]] model::NodeId node_of(ProcessId process) const;
  [[nodiscard]] ProcessId process_of(model::NodeId node) const;
  [[nodiscard]] bool is_owner(ProcessId process) const;

 private:
  model::Directory directory_;
  std::vector<model::Member> members_;
  std::vector<model::NodeId> preference_;
};

}  // namespace ostraka::lab::quorums
