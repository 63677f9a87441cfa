// What one shard needs next, whatever the others need.
//
// Copies come first, then the change of voters, then those that are no longer needed go. Nothing is
// remembered from one plan to the next: what a step was meant for is seen from what is there.
//
// Threads: none. Ownership: the cluster and what is looked at outlive their use here.
#pragma once

#include "placement/internal/cluster_model.h"
#include "placement/picture.h"
#include "placement/placement.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::placement {

// Why a shard needs another copy; the first is served first.
enum class Urgency : std::uint8_t {
  last_majority,  // copies are lost, and with one more the shard stands still
  lost,
  fewer,  // than its keyspace wants
  draining,
  misplaced,
};
inline constexpr std::size_t kUrgencies = 5;

struct Verdict {
  std::optional<Step> step;     // can be carried out now
  std::optional<Urgency> copy;  // without a step: needs one more copy
  // All voters are there and nothing is under way: it may be moved for the sake of others.
  bool calm = false;
  // It gets one copy more than it needs, so that another one can go. The sums count that as done.
  bool moving = false;
};

class Judge {
 public:
  explicit Judge(Cluster& cluster) : cluster_(cluster) {}

  // `partner`: the left neighbour that it shall be merged with; its replicas have to go there.
  void look_at(const ShardPicture& shard, Policy& policy, const ShardPicture* partner);
  [[nodiscard]] Verdict verdict();
  // The next step of an operator's order, by the same rules. Nothing while the shard misses another
  // copy, which comes first, or when the order is done or cannot be.
  [[nodiscard]] std::optional<Verdict> verdict_on(const CopyMove& move);
  // Where its next copy shall be. Null when there is no place for it, or the best ones have enough
  // under way.
  [[nodiscard]] Place* place_for_copy(Urgency urgency, const Limits& limits);
  // The same for one that takes the place of the copy at `from`, in no worse a place.
  [[nodiscard]] Place* place_instead_of(const Place& from, const Limits& limits);

  [[nodiscard]] const Places& voters() const { return voters_; }
  // "node 2 is lost"
  [[nodiscard]] std::string reason_of(Urgency urgency) const;

 private:
  struct Seat {
    Place* place = nullptr;
    bool voter = false;
    bool caught_up = false;
    bool fit = true;
    [[nodiscard]] bool is_ready() const { return caught_up && place->takes(); }
  };
  // Copies that are there, to which one more comes.
  struct Base {
    Places copies;
    Misplacement score = 0;
  };

  [[nodiscard]] std::size_t voters_wanted() const;
  [[nodiscard]] std::size_t staying() const;
  [[nodiscard]] bool is_interrupted(std::size_t wanted) const;
  [[nodiscard]] std::vector<Seat> next_voters(std::size_t wanted) const;
  [[nodiscard]] std::vector<Seat> best_of(std::vector<Seat> seats, std::size_t count) const;
  [[nodiscard]] std::size_t worst_of(const std::vector<Seat>& seats) const;
  [[nodiscard]] double fullness(const Seat& seat) const;
  [[nodiscard]] Place* heir(const std::vector<Seat>& seats) const;
  [[nodiscard]] std::optional<Step> change_to(const std::vector<Seat>& next) const;
  [[nodiscard]] const Seat* useless_learner(std::size_t wanted) const;
  void judge_copies(std::size_t wanted, Verdict& verdict);
  void count_as_done(std::vector<Seat> seats);
  [[nodiscard]] bool follows_partner() const;
  [[nodiscard]] bool is_misplaced();
  [[nodiscard]] Misplacement score(const Places& copies) const;
  [[nodiscard]] Misplacement outside_partner(const Place& place) const;
  // `patient`: null also when an emptier one is busy.
  [[nodiscard]] Place* find_place(const std::vector<Base>& bases, Misplacement below,
                                  const Limits& limits, bool patient) const;
  [[nodiscard]] Step step(StepKind kind, model::NodeId node, std::string reason) const;

  Cluster& cluster_;
  const ShardPicture* shard_ = nullptr;
  Policy* policy_ = nullptr;
  const ShardPicture* partner_ = nullptr;
  Place* leader_ = nullptr;
  std::vector<Seat> seats_;  // voters first
  Places voters_;
};

}  // namespace ostraka::placement
