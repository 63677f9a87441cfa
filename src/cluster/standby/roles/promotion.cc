#include "cluster/standby/roles/promotion.h"

#include "cluster/standby/roles/local_follower.h"
#include "cluster/standby/roles/peer_call.h"

#include <string>
#include <vector>

namespace ostraka::standby {
namespace {

class PromotingDuty final : public Duty {
 public:
  explicit PromotingDuty(Run& run) : run_(run), local_(run) {
    local_.follower.stop([this](const base::Status& stopped) {
      if (stopped.has_value()) {
        drain();
      } else {
        run_.fail(stopped.error());
      }
    });
  }

  void describe(Status& status) const override {
    status.applied = run_.store.progress().applied;
    note_error(round_ == nullptr ? local_.follower.status().error : round_->holdup(), status);
  }

 private:
  void drain() {
    parts_ = run_.store.progress().consistent_parts();
    if (abandons_if(run_.store.progress().is_damaged, run_.store.progress().stop_reason)) {
      return;
    }
    // An earlier run opens the fences only after it has stored the parts.
    const bool may_have_opened = !run_.record.state.promotion->takeover.old_parts.empty();
    round_ =
        run_.fence({.parts = parts_,
                    .mode = codec::StandbyMode::read_only,
                    .retention_ms = run_.record.pairing.retention_ms,
                    .expects_copy = !may_have_opened,
                    .drains = true},
                   [this](const FenceOutcome& outcome) {
                     const bool has_lost = !outcome.lost_writes.empty();
                     if (!abandons_if(has_lost, "an unsafe recovery has lost some of its writes")) {
                       run_.commit(std::bind_front(settle_promotion, has_lost), [this] { open(); });
                     }
                   });
  }

  bool abandons_if(bool is_damaged, const std::string& reason) {
    if (!is_damaged || run_.record.state.promotion->is_forced) {
      return false;
    }
    run_.commit([reason](Draft& draft) { return abandon_promotion(draft, reason); }, nullptr);
    return true;
  }

  void open() {
    round_ = run_.fence({.parts = parts_, .raises_revisions = true},
                        [this](const FenceOutcome&) { run_.commit(finish_promotion, nullptr); });
  }

  Run& run_;
  LocalFollower local_;
  std::vector<model::KeyspaceId> parts_;
  std::unique_ptr<FenceRound> round_;
};

class FencingDuty final : public Duty {
 public:
  explicit FencingDuty(Run& run) : old_primary_(run.host, run.record.state.promotion->old_primary) {
    const Promotion& promotion = *run.record.state.promotion;
    old_primary_.repeat(
        {.kind = ControlKind::fence, .pair = promotion.pair, .takeover = promotion.takeover},
        [&run](const base::Result<ControlReply>& reply) {
          run.host.log.write(cluster::LogLevel::warning,
                             reply.has_value()
                                 ? "the old primary is fenced"
                                 : "the old primary has left the pair, and was not fenced");
          run.commit(std::bind_front(record_outcome, reply.has_value()), nullptr);
        });
  }

  void describe(Status& status) const override {
    const std::string error = old_primary_.error_text();
    if (!error.empty() && status.record.must_fence_old_primary()) {
      note_error("the old primary is not fenced, and may accept writes: " + error, status);
    }
  }

 private:
  static base::Status record_outcome(bool is_fenced, Draft& draft) {
    if (draft.record.must_fence_old_primary()) {
      draft.record.state.promotion->old_primary.clear();
      draft.record.state.promotion->is_old_primary_fenced = is_fenced;
    }
    return {};
  }

  PeerCall old_primary_;
};

}  // namespace

std::unique_ptr<Duty> make_promoting_duty(Run& run) { return std::make_unique<PromotingDuty>(run); }

std::unique_ptr<Duty> make_fencing_duty(Run& run) { return std::make_unique<FencingDuty>(run); }

}  // namespace ostraka::standby
