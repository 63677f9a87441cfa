// One client connection's session on leaderless keyspaces. A call is split into single-key
// operations, which run concurrently. An operation waits for earlier operations on the same key,
// and a scan waits for all earlier operations.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "routing/leaderless/requests/coordinator.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class ClientSession final : public router::Session {
 public:
  ClientSession(Context& context, Coordinator& coordinator)
      : context_(context), coordinator_(coordinator) {}
  ClientSession(const ClientSession&) = delete;
  ClientSession& operator=(const ClientSession&) = delete;
  ~ClientSession() override;

  void submit(router::Call& call) override;
  [[nodiscard]] std::size_t in_flight() const override { return calls_.size(); }

 private:
  struct Part {
    codec::Operation operation;
    std::string results = {};
  };
  struct Pending {
    router::Call* call = nullptr;
    std::vector<Part> parts = {};
    std::size_t begun = 0;
    std::size_t ended = 0;
    std::size_t result_bytes = 0;
    std::optional<base::Error> error = {};  // the first error; an indefinite error takes precedence
    bool has_partial_effect = false;
  };
  using Calls = std::list<Pending>;

  void begin_next_batch();
  void begin_next(Calls::iterator pending, std::uint64_t key);
  void on_done(Calls::iterator pending, std::size_t index, base::Result<std::string> results,
               router::QuorumAcks reached);

  Context& context_;
  Coordinator& coordinator_;
  Calls calls_;
  std::deque<Calls::iterator> waiting_;   // calls with parts that have not started
  std::vector<std::uint64_t> busy_keys_;  // key hashes of the running parts
  bool is_beginning_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::leaderless
