#include "sim/check/internal/registers.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <utility>
#include <vector>

namespace ostraka::check::internal {
namespace {

// Consecutive versions of one register, and the transactions that wrote or read them.
struct Run {
  Index first_write = kNoIndex;  // none in the run of the empty state
  Index last_write = kNoIndex;
  Index end = kNoIndex;  // a junction after the writer and the readers of `last_write`
  // Time and transaction.
  std::pair<std::int64_t, Index> first_return{std::numeric_limits<std::int64_t>::max(), kNoIndex};
  std::pair<std::int64_t, Index> last_call{std::numeric_limits<std::int64_t>::min(), 0};
};

class RegisterOrder {
 public:
  RegisterOrder(std::span<const Transaction> history, const Accesses& accesses, Graph& graph)
      : history_(history),
        accesses_(accesses),
        graph_(graph),
        run_of_write_(accesses.writes.size(), kNoIndex) {}

  void add_key(const KeyAccesses& key, Isolation level) {
    Successors successors;
    for (const Index index : key.touches) {
      const Touch& touch = accesses_.touches[index];
      if (touch.read != nullptr && touch.writes()) {
        successors.emplace(touch.found_write, touch.last_write);
      }
    }
    const Index initial = add_run(kNoIndex, successors);
    for (const Index index : key.touches) {
      const Touch& touch = accesses_.touches[index];
      if (touch.read == nullptr && touch.writes() && accesses_.is_committed[touch.transaction]) {
        add_run(touch.last_write, successors);
        graph_.add(runs_[initial].end, touch.transaction, Link::onward,
                   {.later = touch.last_write});
      }
    }
    for (const Index index : key.touches) {
      const Touch& touch = accesses_.touches[index];
      const Index run =
          touch.read != nullptr && touch.found_write == kNoIndex ? initial : run_of(touch);
      if (run != kNoIndex) {
        join(touch, runs_[run], successors);
      }
    }
    if (level == Isolation::strict_serializable) {
      order_by_time({runs_.begin() + initial + 1, runs_.end()});
    }
  }

  // A reader that sees one write of a transaction sees all its writes, or later writes.
  void order_by_sight(Index reader) {
    const std::span<const Touch> own = accesses_.touches_of(reader);
    if (std::ranges::none_of(own, [this](const Touch& it) { return is_open(run_of(it)); })) {
      return;
    }
    std::vector<Index> sources;
    for (const Touch& touch : own) {
      if (touch.found_write != kNoIndex) {
        sources.push_back(accesses_.writer(touch.found_write));
      }
    }
    std::ranges::sort(sources);
    sources.erase(std::ranges::unique(sources).begin(), sources.end());
    for (const Index source : sources) {
      const std::span<const Touch> theirs = accesses_.touches_of(source);
      // Iterate over the smaller side: many transactions may read from a writer of every key.
      const bool is_own_smaller = own.size() < theirs.size();
      const std::span<const Touch> few = is_own_smaller ? own : theirs;
      const std::span<const Touch> many = is_own_smaller ? theirs : own;
      if (!graph_.spend(few.size())) {
        return;
      }
      for (const Touch& one : few) {
        const auto other = std::ranges::lower_bound(many, one.key, {}, &Touch::key);
        if (other != many.end() && other->key == one.key) {
          order_touches(is_own_smaller ? *other : one, is_own_smaller ? one : *other);
        }
      }
    }
  }

 private:
  using Successors = std::map<Index, Index>;  // the successor of a write, or of kNoIndex

  Index add_run(Index first_write, const Successors& successors) {
    const auto index = static_cast<Index>(runs_.size());
    Run run{.first_write = first_write, .last_write = first_write, .end = graph_.add_junctions(1)};
    while (true) {
      if (run.last_write != kNoIndex) {
        run_of_write_[run.last_write] = index;
      }
      const auto next = successors.find(run.last_write);
      if (next == successors.end()) {
        break;
      }
      run.last_write = next->second;
    }
    if (run.last_write != kNoIndex) {
      graph_.add(accesses_.writer(run.last_write), run.end, Link::ww_implied,
                 {.earlier = run.last_write});
    }
    runs_.push_back(run);
    return index;
  }

  // None for lists, for uncommitted transactions, and for versions that follow each other in a
  // circle, which is a wr cycle.
  [[nodiscard]] Index run_of(const Touch& touch) const {
    const Index write = touch.writes() ? touch.last_write : touch.found_write;
    return write == kNoIndex ? kNoIndex : run_of_write_[write];
  }

  // True if the run's position among its key's runs is still unknown.
  [[nodiscard]] bool is_open(Index run) const {
    return run != kNoIndex && runs_[run].first_write != kNoIndex;
  }

  void join(const Touch& touch, Run& run, const Successors& successors) {
    const Transaction& transaction = history_[touch.transaction];
    run.last_call = std::max(run.last_call, {transaction.call_time, touch.transaction});
    if (transaction.outcome == Outcome::ok) {
      run.first_return = std::min(run.first_return, {transaction.return_time, touch.transaction});
    }
    if (touch.writes()) {
      return;
    }
    if (const auto next = successors.find(touch.found_write); next != successors.end()) {
      graph_.add(touch.transaction, accesses_.writer(next->second), Link::rw,
                 {.earlier = touch.found_write, .later = next->second});
    } else {
      graph_.add(touch.transaction, run.end, Link::rw, {.earlier = touch.found_write});
    }
  }

  void order_runs(const Run& earlier, const Run& later, Link link,
                  std::pair<Index, Index> witnesses) {
    graph_.add(earlier.end, accesses_.writer(later.first_write), link,
               {.later = later.first_write,
                .first_witness = witnesses.first,
                .second_witness = witnesses.second});
  }

  void order_touches(const Touch& source, const Touch& reader) {
    const Index earlier = run_of(source);
    const Index later = run_of(reader);
    if (is_open(earlier) && is_open(later) && earlier != later) {
      order_runs(runs_[earlier], runs_[later], Link::onward,
                 {source.transaction, reader.transaction});
    }
  }

  // A run precedes every other run whose last call is after its first return.
  void order_by_time(std::vector<Run> runs) {
    std::ranges::sort(runs, {}, &Run::last_call);
    const Index from_here_on = graph_.add_junctions(runs.size());
    for (Index i = 0; i < runs.size(); ++i) {
      graph_.add(from_here_on + i, accesses_.writer(runs[i].first_write), Link::onward_in_time,
                 {.later = runs[i].first_write, .second_witness = runs[i].last_call.second});
      if (i + 1 < runs.size()) {
        graph_.add(from_here_on + i, from_here_on + i + 1, Link::onward_in_time);
      }
    }
    for (Index i = 0; i < runs.size(); ++i) {
      const auto [returned, witness] = runs[i].first_return;
      auto next = static_cast<Index>(
          std::ranges::upper_bound(runs, std::pair(returned, kNoIndex), {}, &Run::last_call) -
          runs.begin());
      // The junctions up to its own would lead back to the run itself.
      for (; next < i; ++next) {
        order_runs(runs[i], runs[next], Link::onward_in_time,
                   {witness, runs[next].last_call.second});
        // Each run precedes the other, which is a cycle. Until then no run is visited here twice.
        if (runs[next].first_return.first < runs[i].last_call.first) {
          return;
        }
      }
      next = std::max(next, i + 1);
      if (next < runs.size()) {
        graph_.add(runs[i].end, from_here_on + next, Link::onward_in_time,
                   {.first_witness = witness});
      }
    }
  }

  std::span<const Transaction> history_;
  const Accesses& accesses_;
  Graph& graph_;
  std::vector<Run> runs_;
  std::vector<Index> run_of_write_;
};

}  // namespace

void add_registers(Isolation level, std::span<const Transaction> history, const Accesses& accesses,
                   Graph& graph) {
  RegisterOrder order(history, accesses, graph);
  for (const auto& [name, key] : accesses.keys) {
    if (key.is_register) {
      order.add_key(key, level);
    }
  }
  for (Index reader = 0; reader < history.size(); ++reader) {
    order.order_by_sight(reader);
  }
}

}  // namespace ostraka::check::internal
