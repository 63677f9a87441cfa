#include "sim/check/internal/total_order.h"

#include "base/prng.h"
#include "sim/check/internal/precedence.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::check::session {
namespace {

// The search finds whatever further rounds would infer.
constexpr int kRoundsMax = 16;
// The approximate cost of one search step, in budget steps.
constexpr std::uint64_t kStepsOfSearch = 16;

// Each value has an extra node after the events: its end, which follows its write and all its
// reads.
class Ends {
 public:
  explicit Ends(const Events& events)
      : first_(static_cast<Node>(events.all.size())),
        count_(static_cast<Node>(events.lanes.size())),
        of_write_(events.all.size()) {
    for (Node node = 0; node < first_; ++node) {
      of_write_[node] = events.all[node].is_write() ? first_ + count_++ : kInitial;
    }
  }
  [[nodiscard]] Node count() const { return count_; }
  [[nodiscard]] Node of(std::uint32_t key, Node source) const {
    return source == kInitial ? first_ + key : of_write_[source];
  }

 private:
  Node first_;
  Node count_;
  std::vector<Node> of_write_;
};

Finding order_replaced_values(const Events& events, const Ends& ends, Precedence& order,
                              Meter& meter) {
  for (Node node = 0; node < events.all.size(); ++node) {
    const Event& write = events.all[node];
    if (!write.is_write()) {
      continue;
    }
    for (const Lane& lane : events.lanes[write.key]) {
      const std::uint32_t before = order.place_before(node, lane.session);
      for (const Node replaced :
           {events.source_up_to(lane.reads, before), events.source_up_to(lane.writes, before)}) {
        const Node end = ends.of(write.key, replaced);
        const bool is_known =
            std::ranges::equal(order.clock(end), order.clock(node), std::ranges::less_equal());
        if (!meter.spend(events.sessions) || (!is_known && !order.infer(end, node))) {
          return kOutOfBudget;
        }
      }
    }
  }
  return {};
}

// Executes the nodes in a topological order. A write waits for the end of its key's current value,
// so every read finds its own value. Only writes that are read are choice points. All other nodes
// run as early as possible, which never blocks a solution.
class OrderSearch {
 public:
  OrderSearch(const Events& events, const Ends& ends, const Precedence& order, Meter& meter)
      : events_(events),
        next_(order.next()),
        meter_(meter),
        waits_(order.edges_in()),
        is_read_(events.all.size()),
        is_taken_(events.lanes.size()) {
    for (const Event& event : events.all) {
      if (!event.is_write() && event.source != kInitial) {
        is_read_[event.source] = true;
      }
    }
    key_of_end_.resize(ends.count());
    for (std::uint32_t key = 0; key < events.lanes.size(); ++key) {
      key_of_end_[ends.of(key, kInitial) - events.all.size()] = key;
      is_taken_[key] = true;
    }
    for (const Event& event : events.all) {
      key_of_end_[ends.of(event.key, event.source) - events.all.size()] = event.key;
    }
    for (Node node = 0; node < waits_.size(); ++node) {
      if (waits_[node] == 0) {
        make_ready(node);
      }
    }
  }

  Finding run() {
    do_what_is_no_choice();
    std::vector<Choice> choices{{.done = done_.size()}};
    while (done_.size() < next_.size()) {
      if (choices.empty()) {
        return found(SessionAnomaly::no_single_order);
      }
      if (!meter_.spend(kStepsOfSearch * (std::exchange(work_, 0) + writes_.size())) ||
          dead_ends_.size() > meter_.budget.states_max) {
        return kOutOfBudget;
      }
      Choice& choice = choices.back();
      undo_to(choice.done);
      const auto write = std::find_if(writes_.lower_bound(choice.untried), writes_.end(),
                                      [this](Node each) { return may_write(each); });
      if (write == writes_.end()) {
        dead_ends_.insert(state_);
        choices.pop_back();
        continue;
      }
      choice.untried = *write + 1;
      carry_out(*write);
      do_what_is_no_choice();
      if (!dead_ends_.contains(state_)) {
        choices.push_back({.done = done_.size()});
      }
    }
    return {};
  }

 private:
  struct Choice {
    std::size_t done = 0;
    Node untried = 0;  // writes are tried in the order of their calls
  };

  [[nodiscard]] bool is_event(Node node) const { return node < events_.all.size(); }
  [[nodiscard]] bool is_write(Node node) const {
    return is_event(node) && events_.all[node].is_write();
  }
  [[nodiscard]] bool may_write(Node write) const { return !is_taken_[events_.all[write].key]; }

  void make_ready(Node node) {
    if (is_write(node)) {
      writes_.insert(node);
    } else {
      others_.push_back(node);
    }
  }

  // Marks the node as done, or undoes that.
  void turn(Node node, bool is_done) {
    base::Prng bits(node);
    state_.first ^= bits.next();
    state_.second ^= bits.next();
    if (is_write(node)) {
      is_taken_[events_.all[node].key] = is_done;
    } else if (!is_event(node)) {
      is_taken_[key_of_end_[node - events_.all.size()]] = !is_done;
    }
    work_ += next_[node].size() + 1;
  }

  void carry_out(Node node) {
    writes_.erase(node);
    done_.push_back(node);
    turn(node, true);
    for (const Node later : next_[node]) {
      if (--waits_[later] == 0) {
        make_ready(later);
      }
    }
  }

  void undo_to(std::size_t count) {
    for (; done_.size() > count; done_.pop_back()) {
      const Node node = done_.back();
      turn(node, false);
      for (const Node later : next_[node]) {
        if (waits_[later]++ == 0) {
          writes_.erase(later);
        }
      }
      if (is_write(node)) {
        writes_.insert(node);
      }
    }
  }

  void do_what_is_no_choice() {
    while (true) {
      if (!others_.empty()) {
        const Node node = others_.back();
        others_.pop_back();
        carry_out(node);
        continue;
      }
      const auto unread = std::ranges::find_if(writes_, [this](Node each) {
        ++work_;
        return !is_read_[each] && may_write(each);
      });
      if (unread == writes_.end()) {
        return;
      }
      carry_out(*unread);
    }
  }

  // A 128-bit hash of the set of done nodes.
  using State = std::pair<std::uint64_t, std::uint64_t>;

  const Events& events_;
  const std::vector<std::vector<Node>>& next_;
  Meter& meter_;
  std::vector<std::uint32_t> waits_;  // by node: predecessors that are not done
  std::vector<bool> is_read_;         // by write
  std::vector<bool> is_taken_;        // by key: the current value has not ended
  std::vector<std::uint32_t> key_of_end_;
  std::set<Node> writes_;     // ready writes
  std::vector<Node> others_;  // other ready nodes
  std::vector<Node> done_;
  State state_;
  std::set<State> dead_ends_;
  std::uint64_t work_ = 0;  // not charged to the meter yet
};

}  // namespace

Finding find_total_order(const Events& events, Meter& meter) {
  const Ends ends(events);
  Precedence order(events, ends.count(), meter);
  for (Node node = 0; node < events.all.size(); ++node) {
    const Event& event = events.all[node];
    order.connect(node, ends.of(event.key, event.source));
    if (event.is_write()) {
      order.connect(ends.of(event.key, kInitial), node);
    }
  }
  Finding finding = order.settle(SessionAnomaly::no_single_order);
  for (int round = 0; round < kRoundsMax && finding.is_valid(); ++round) {
    const std::size_t before = order.inferred();
    finding = order_known_writes(SessionLevel::sequential, events, order, meter);
    finding = finding.is_valid() ? order_replaced_values(events, ends, order, meter) : finding;
    if (!finding.is_valid() || order.inferred() == before) {
      break;
    }
    finding = order.settle(SessionAnomaly::no_single_order);
  }
  if (finding.verdict == Verdict::invalid) {
    return found(SessionAnomaly::no_single_order);
  }
  return finding.is_valid() ? OrderSearch(events, ends, order, meter).run() : finding;
}

}  // namespace ostraka::check::session
