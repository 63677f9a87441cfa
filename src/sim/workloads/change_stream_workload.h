// Workload `changes`: a consumer rebuilds a keyspace from its change stream, through any node,
// while the other workloads write.
//
// The copy has all keys, and the values of strings. The old value of each change must be the value
// in the copy, and at the end the copy must equal the keyspace. With `total`, the accounts of the
// workload `bank` must add up to it at the end of every timestamp. Threads: one.
#pragma once

#include "codec/types/stream.h"
#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct ChangeStreamOptions {
  std::uint32_t database = 17;  // its keyspace must be named kDATABASE
  std::int64_t think_ms_max = 50;
  std::int64_t total = 0;  // 0: not checked
};

class ChangeStreamWorkload final : public ClientWorkload {
 public:
  ChangeStreamWorkload(World& world, ChangeStreamOptions options);

  void start() override { follow(); }
  void read_final_state() override { drain(); }
  [[nodiscard]] std::string judge() override;

 private:
  using Fields = std::map<std::string, std::string>;

  void send(const std::vector<std::string>& words, Client::OnReply then);
  // Passes whether the read has succeeded and found nothing.
  void read(std::vector<std::string> words, std::move_only_function<void(bool)> then);
  void follow();
  void drain();
  void compare();
  void apply(const std::string& id, const Fields& change);
  void check_total();
  // An unsafe recovery loses writes, and starts the stream again.
  [[nodiscard]] bool is_excused() const { return world_.marks().contains("operator_recover_lost"); }
  void fail(const std::string& what);

  const ChangeStreamOptions options_;
  Client client_;
  codec::StreamId cursor_;
  std::map<std::string, std::optional<std::string>> copy_;  // nothing: a collection
  bool is_compared_ = false;
};

}  // namespace ostraka::sim::internal
