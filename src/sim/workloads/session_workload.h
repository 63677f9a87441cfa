// Workload `sessions`: like the users of a web site, each request goes to any node and carries the
// previous request's session token. Any replica may serve reads, however stale (READONLY ANY).
// Tokens may be lost, corrupted, from the future or from another cluster. The history must be
// sequentially consistent, and all nodes must agree at the end.
#pragma once

#include "sim/check/history.h"
#include "sim/workloads/client_workload.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct SessionOptions {
  std::uint32_t clients = 5;
  std::uint32_t keys = 4;  // per database
  std::vector<std::uint32_t> databases = {0};
  std::int64_t think_ms_max = 20;
  // One request in so many is a write without a session, which sessions may see at any later time.
  std::uint32_t outsider_one_in = 0;
};

class SessionWorkload final : public ClientWorkload {
 public:
  SessionWorkload(World& world, SessionOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 private:
  struct User {
    std::vector<std::unique_ptr<Client>> connections;  // one for each database
    std::string token;
  };

  void request(std::size_t user);
  void write_as_outsider(std::size_t user, std::size_t database);
  [[nodiscard]] std::string as_presented(const std::string& token);
  // Adds an operation with an unknown outcome to the history. Returns the value that it writes, if
  // any.
  check::ValueId record(std::size_t process, std::size_t database, bool writes,
                        const std::string& name);
  // One command on the keys with these numbers.
  void issue(std::size_t user, std::size_t database, bool writes,
             const std::vector<std::uint64_t>& keys);
  void finish(std::size_t first, std::size_t count, const Reply& reply);

  SessionOptions options_;
  std::vector<User> users_;
  std::vector<std::unique_ptr<Client>> final_readers_;
  std::vector<bool> is_leaderless_;  // per database
  std::vector<check::Operation> history_;
  std::vector<bool> failed_;
  std::uint64_t writes_ok_ = 0;
};

}  // namespace ostraka::sim::internal
