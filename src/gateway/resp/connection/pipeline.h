// The queue of a connection's commands whose replies have not been written, in request order.
//
// A slot is both the call that the router completes and the buffer for its reply. Slots are linked
// into their connection's queue and recycled through a pool, so the steady state allocates none.
// Threads: the server's reactor.
#pragma once

#include "base/time.h"
#include "codec/resp/resp_writer.h"
#include "gateway/admission/keyspace_account.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/server/slow_log.h"
#include "gateway/resp/tracking/tracked_client.h"
#include "routing/router/router.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class Slot;

class SlotOwner {
 public:
  SlotOwner() = default;
  SlotOwner(const SlotOwner&) = delete;
  SlotOwner& operator=(const SlotOwner&) = delete;
  virtual ~SlotOwner() = default;
  virtual void on_complete(Slot& slot, const base::Result<base::ByteView>& results) = 0;
};

// One command of an EXEC: a finished reply, or operations whose results are rendered, or both
// (Render::fixed).
struct TransactionPart {
  CommandId id;
  codec::RespProtocol protocol;
  Render render = Render::value;
  std::uint32_t operations = 0;
  std::string reply = {};  // the part of the reply that is known without the results
  std::vector<std::string> published = {};  // arguments of PUBLISH, which runs on commit
};

struct TransactionParts {
  std::uint32_t watch_checks = 0;  // leading results: check_version of the watched keys
  std::vector<TransactionPart> parts;
};

class Slot final : public router::Call {
 public:
  void complete(const base::Result<base::ByteView>& results) override {
    owner->on_complete(*this, results);
  }
  void recycle();

  SlotOwner* owner = nullptr;
  Slot* next = nullptr;
  CommandId id = CommandId::get;
  codec::RespProtocol protocol = codec::RespProtocol::resp2;
  Render render = Render::value;
  std::uint32_t operations = 0;
  bool done = false;
  bool is_silent = false;  // the reply is dropped (CLIENT REPLY)
  bool is_parked = false;  // rejected by a migrating database; will be retried
  base::Instant started;
  KeyspaceAccount* account = nullptr;
  CountedIn flight;  // in its account, while the command waits for its results
  std::string reply;
  SlowLogRequest request;                         // kept if the command is not answered at once
  std::unique_ptr<TransactionParts> transaction;  // EXEC only
  std::vector<std::string> postponed;   // arguments of a command that runs when the slot is first
  std::unique_ptr<TrackedReads> reads;  // set if the client uses client-side caching
};

class SlotPool {
 public:
  [[nodiscard]] Slot& take();
  void give_back(Slot& slot);

 private:
  std::vector<std::unique_ptr<Slot>> all_;  // bounded by what connections may have in flight
  std::vector<Slot*> free_;
};

class Pipeline {
 public:
  explicit Pipeline(SlotPool& pool) : pool_(pool) {}
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  [[nodiscard]] bool empty() const { return head_ == nullptr; }
  [[nodiscard]] std::uint32_t size() const { return size_; }
  // Appends a slot to the queue.
  [[nodiscard]] Slot& push(SlotOwner& owner);
  [[nodiscard]] bool is_first(const Slot& slot) const { return head_ == &slot; }
  [[nodiscard]] bool is_last(const Slot& slot) const { return tail_ == &slot; }
  // Null when there is none.
  [[nodiscard]] Slot* first() const { return head_; }
  [[nodiscard]] Slot* last() const { return tail_; }
  // Appends the replies of the finished slots at the front to `out`, and recycles the slots.
  void pop_finished(std::string& out);

 private:
  SlotPool& pool_;
  Slot* head_ = nullptr;
  Slot* tail_ = nullptr;
  std::uint32_t size_ = 0;
};

}  // namespace ostraka::gateway::resp
