// The calls of one session or transaction on their way through the gate. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/standby/sync/footprint.h"
#include "cluster/standby/sync/gate.h"
#include "cluster/standby/sync/reply_holder.h"
#include "routing/router/router.h"

#include <cstddef>
#include <list>
#include <memory>
#include <string>

namespace ostraka::standby {

// When a call takes effect.
struct CallEffect {
  Access access = Access::none;
  bool is_deferred = false;  // at the commit of its transaction
  Footprint committed = {};  // of the transaction that this call commits
};

class GatedCalls {
 public:
  GatedCalls(Gate& gate, std::unique_ptr<router::Session> session);
  // Completes all calls with `cancelled`.
  ~GatedCalls();
  GatedCalls(const GatedCalls&) = delete;
  GatedCalls& operator=(const GatedCalls&) = delete;

  [[nodiscard]] router::Session& session() const { return session_; }
  [[nodiscard]] const router::ShardMap& map() const { return gate_.cluster_.map(); }
  // If true, the caller passes its call to session() as it is.
  [[nodiscard]] bool may_pass_unchecked() {
    if (gate_.is_open_) [[likely]] {
      had_unchecked_ = true;
      return true;
    }
    return false;
  }
  // Returns the call to pass to session() in place of `call`, or why the gate refuses it.
  [[nodiscard]] base::Result<router::Call*> admit(router::Call& call, CallEffect effect);

  [[nodiscard]] bool has_unchecked_calls();
  [[nodiscard]] std::size_t in_flight() const { return session_.in_flight() + held_.size(); }

 private:
  struct Proxy final : router::Call {
    Proxy(GatedCalls& calls, router::Call& call, CallEffect call_effect);
    void complete(const base::Result<base::ByteView>& results) override {
      owner.on_complete(*this, results);
    }

    GatedCalls& owner;
    router::Call& client;
    CallEffect effect;
    const std::uint64_t pair_id;
    const std::uint64_t unforeseen_writes;  // the gate's count when the call began
    std::list<Proxy>::iterator place;
    ReplyHolder::Ticket ticket = 0;  // not 0: it is in `held_`
    std::string held_results;
  };

  void on_complete(Proxy& proxy, const base::Result<base::ByteView>& results);
  [[nodiscard]] bool may_have_left_footprint(const Proxy& proxy) const;
  void hold(Proxy& proxy, const Footprint& footprint, base::ByteView results);
  // The client's callback may destroy this object.
  void finish(Proxy& proxy, const base::Result<base::ByteView>& results);

  Gate& gate_;
  router::Session& session_;
  std::unique_ptr<router::Session> owned_;  // null while `session_` is being destroyed
  const std::list<GatedCalls*>::iterator place_;
  std::list<Proxy> passed_;
  std::list<Proxy> held_;
  bool had_unchecked_ = false;
  bool has_deferred_unforeseen_ =
      false;  // a script of this transaction may have left its footprint
};

}  // namespace ostraka::standby
