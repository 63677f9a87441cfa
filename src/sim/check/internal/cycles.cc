#include "sim/check/internal/cycles.h"

#include "base/assert.h"

#include <algorithm>
#include <deque>
#include <map>
#include <numeric>
#include <set>
#include <utility>

namespace ostraka::check::internal {
namespace {

// Each start costs a pass over the graph.
constexpr std::size_t kStartsTriedMax = 16;

void absorb(Hop& hop, const Edge& edge) {
  const auto take = [](Index& field, Index given) { field = given != kNoIndex ? given : field; };
  hop.edge.to = edge.to;
  take(hop.edge.evidence.later, edge.evidence.later);
  take(hop.edge.evidence.first_witness, edge.evidence.first_witness);
  take(hop.edge.evidence.second_witness, edge.evidence.second_witness);
  hop.needs_real_time = hop.needs_real_time || edge.link == Link::onward_in_time;
}

// A walk without consecutive rw edges may visit a transaction twice, once after an rw and once not.
// At least one of its two loops has no consecutive rw edges either.
std::vector<Hop> without_loops(const std::vector<Hop>& walk) {
  std::vector<Hop> kept;
  std::map<Index, std::size_t> position;
  for (const Hop& hop : walk) {
    if (const auto before = position.find(hop.edge.from); before != position.end()) {
      const std::size_t begin = before->second;
      if (kept[begin].edge.link != Link::rw || kept.back().edge.link != Link::rw) {
        return {kept.begin() + static_cast<std::ptrdiff_t>(begin), kept.end()};
      }
      for (; kept.size() > begin; kept.pop_back()) {
        position.erase(kept.back().edge.from);
      }
    }
    position[hop.edge.from] = kept.size();
    kept.push_back(hop);
  }
  return kept;
}

}  // namespace

// Searches over "places": 2 * node, plus 1 if an rw edge led there and the shape depends on that.
class CycleFinder::Walk {
 public:
  struct Move {
    Index place = kNoIndex;  // the source of the edge
    Index edge = kNoIndex;
  };
  using Moves = std::vector<Move>;

  Walk(const CycleFinder& finder, Shape shape, bool with_real_time)
      : finder_(finder), graph_(finder.graph_), shape_(shape), with_real_time_(with_real_time) {}

  // Depth first.
  [[nodiscard]] Moves any_cycle() const {
    enum class Mark : std::uint8_t { fresh, on_path, done };
    std::vector<Mark> marks(place_count(), Mark::fresh);
    std::vector<std::pair<Index, Index>> path;  // a place, and the position of its next edge
    const auto enter = [&](Index place) {
      marks[place] = Mark::on_path;
      path.emplace_back(place, finder_.first_out_[place / 2]);
    };
    for (Index root = 0; root < marks.size(); ++root) {
      if (marks[root] == Mark::fresh && (root % 2 == 0 || shape_ == Shape::rw_nonadjacent)) {
        enter(root);
      }
      while (!path.empty()) {
        const auto [place, position] = path.back();
        if (position == finder_.first_out_[place / 2 + 1]) {
          marks[place] = Mark::done;
          path.pop_back();
          continue;
        }
        ++path.back().second;
        const Index next = follow(place, finder_.out_[position]);
        if (next == kNoIndex || marks[next] == Mark::done) {
          continue;
        }
        if (marks[next] == Mark::fresh) {
          enter(next);
          continue;
        }
        Moves cycle;
        for (const auto& [passed, behind] : path) {
          if (passed == next || !cycle.empty()) {
            cycle.push_back({.place = passed, .edge = finder_.out_[behind - 1]});
          }
        }
        return cycle;
      }
    }
    return {};
  }

  // Breadth first, counting only edges that leave transactions. Empty if no cycle is shorter.
  [[nodiscard]] Moves cycle_through(Index start, std::size_t shorter_than) const {
    Moves came_by(place_count());
    std::deque<std::pair<Index, Index>> queue{{start, 1}};  // a place, and the hops to leave it
    while (!queue.empty() && queue.front().second < shorter_than) {
      const auto [place, hops] = queue.front();
      queue.pop_front();
      for (Index at = finder_.first_out_[place / 2]; at < finder_.first_out_[place / 2 + 1]; ++at) {
        const Index next = follow(place, finder_.out_[at]);
        if (next == kNoIndex || came_by[next].place != kNoIndex) {
          continue;
        }
        came_by[next] = {.place = place, .edge = finder_.out_[at]};
        if (next == start) {
          return traced_back(came_by, start);
        }
        if (graph_.is_transaction(next / 2)) {
          queue.emplace_back(next, hops + 1);
        } else {
          queue.emplace_front(next, hops);
        }
      }
    }
    return {};
  }

  // The places where the cycle leaves a transaction. Those with an rw edge come first, because a
  // long cycle mostly goes forward in time and returns by an rw edge.
  [[nodiscard]] std::vector<Index> starts(const Moves& cycle) const {
    std::vector<Index> places;
    for (const bool wants_rw : {true, false}) {
      for (const Move& move : cycle) {
        const bool is_rw = graph_.edges()[move.edge].link == Link::rw;
        if (graph_.is_transaction(move.place / 2) && is_rw == wants_rw) {
          places.push_back(move.place);
        }
      }
    }
    return places;
  }

  [[nodiscard]] std::vector<Hop> hops(Moves cycle) const {
    const auto first = std::ranges::min_element(cycle, {}, &Move::place);
    OSTRAKA_ASSERT(graph_.is_transaction(first->place / 2), "junctions alone make no cycle");
    std::ranges::rotate(cycle, first);
    std::vector<Hop> all;
    for (const Move& move : cycle) {
      const Edge& edge = graph_.edges()[move.edge];
      if (graph_.is_transaction(edge.from)) {
        all.push_back({.edge = edge});
      } else {
        absorb(all.back(), edge);
      }
    }
    return all;
  }

 private:
  [[nodiscard]] std::size_t place_count() const { return std::size_t{graph_.node_count()} * 2; }

  static Moves traced_back(const Moves& came_by, Index start) {
    Moves cycle{came_by[start]};
    while (cycle.back().place != start) {
      cycle.push_back(came_by[cycle.back().place]);
    }
    std::ranges::reverse(cycle);
    return cycle;
  }

  // The place that an edge leads to; none if the shape forbids the edge.
  [[nodiscard]] Index follow(Index place, Index index) const {
    const Edge& edge = graph_.edges()[index];
    const Index plain = edge.to * 2;
    const Index after_rw = place % 2;
    switch (edge.link) {
      case Link::ww:
        return plain;
      case Link::wr:
        return shape_ >= Shape::flow ? plain : kNoIndex;
      case Link::ww_implied:
        return shape_ >= Shape::rw_nonadjacent ? plain : kNoIndex;
      case Link::rw:
        if (shape_ == Shape::rw_nonadjacent && after_rw == 0) {
          return plain + 1;
        }
        return shape_ == Shape::any ? plain : kNoIndex;
      case Link::real_time:
        return with_real_time_ ? plain : kNoIndex;
      case Link::onward:
        return plain + after_rw;
      case Link::onward_in_time:
        return with_real_time_ ? plain + after_rw : kNoIndex;
    }
    return kNoIndex;
  }

  const CycleFinder& finder_;
  const Graph& graph_;
  Shape shape_;
  bool with_real_time_;
};

CycleFinder::CycleFinder(const Graph& graph)
    : graph_(graph), first_out_(std::size_t{graph.node_count()} + 1), out_(graph.edges().size()) {
  for (const Edge& edge : graph.edges()) {
    ++first_out_[edge.from];
  }
  std::partial_sum(first_out_.begin(), first_out_.end(), first_out_.begin());
  for (auto index = static_cast<Index>(out_.size()); index-- > 0;) {
    out_[--first_out_[graph.edges()[index].from]] = index;
  }
}

bool CycleFinder::has_cycle(Shape shape, bool with_real_time) const {
  return !Walk(*this, shape, with_real_time).any_cycle().empty();
}

std::vector<Hop> CycleFinder::short_cycle(Shape shape, bool with_real_time) const {
  const Walk walk(*this, shape, with_real_time);
  Walk::Moves best = walk.any_cycle();
  if (best.empty()) {
    return {};
  }
  std::set<Index> tried;
  while (tried.size() < kStartsTriedMax) {
    const std::vector<Index> starts = walk.starts(best);
    const auto start =
        std::ranges::find_if(starts, [&tried](Index place) { return !tried.contains(place); });
    if (start == starts.end() || starts.size() == 2) {
      break;
    }
    tried.insert(*start);
    if (Walk::Moves shorter = walk.cycle_through(*start, starts.size()); !shorter.empty()) {
      best = std::move(shorter);
    }
  }
  return without_loops(walk.hops(std::move(best)));
}

}  // namespace ostraka::check::internal
