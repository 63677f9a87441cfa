#include "sim/check/internal/precedence.h"

#include <algorithm>

namespace ostraka::check::session {
namespace {

// The positions in a session up to which its reads, and its writes, must be visible to a read.
struct Known {
  std::uint32_t reads = 0;
  std::uint32_t writes = 0;
};

// `before` is the last position of that session that precedes the read. `read_from` is the last
// position whose write the reader's session has read.
Known known_at(SessionLevel level, bool is_own, std::uint32_t before, std::uint32_t read_from) {
  const std::uint32_t own = is_own ? before : 0;
  switch (level) {
    case SessionLevel::read_your_writes:
      return {.writes = own};
    case SessionLevel::monotonic_reads:
      return {.reads = own};
    case SessionLevel::monotonic_writes:
      return {.reads = own, .writes = read_from};
    case SessionLevel::writes_follow_reads:
      return {.reads = before};
    case SessionLevel::sequential:
    case SessionLevel::causal:
      return {.reads = before, .writes = before};
    case SessionLevel::eventual:
      break;
  }
  return {};
}

Finding order_before(Node known, Node returned, Precedence& order) {
  if (known == kInitial || known == returned) {
    return {};
  }
  if (returned == kInitial) {
    return found(SessionAnomaly::initial_read);
  }
  if (order.precedes(returned, known)) {
    return found(SessionAnomaly::overwritten_read);
  }
  return order.precedes(known, returned) || order.infer(known, returned) ? Finding() : kOutOfBudget;
}

}  // namespace

Precedence::Precedence(const Events& events, std::size_t more, Meter& meter)
    : events_(events), meter_(meter), next_(events.all.size() + more) {
  std::vector<Node> last(events.sessions);
  for (Node node = 0; node < events.all.size(); ++node) {
    const Event& event = events.all[node];
    if (event.place > (event.is_answered() ? 1U : 0U)) {
      connect(last[event.session], node);
    }
    if (event.is_answered()) {
      last[event.session] = node;
    }
    if (!event.is_write() && event.source != kInitial) {
      connect(event.source, node);
    }
  }
}

bool Precedence::infer(Node from, Node to) {
  if (inferred_.insert(std::uint64_t{from} << 32U | to).second) {
    connect(from, to);
  }
  return inferred_.size() <= meter_.budget.edges_max;
}

std::vector<std::uint32_t> Precedence::edges_in() const {
  std::vector<std::uint32_t> counts(next_.size());
  for (const std::vector<Node>& successors : next_) {
    for (const Node node : successors) {
      ++counts[node];
    }
  }
  return counts;
}

Finding Precedence::settle(SessionAnomaly if_cyclic) {
  const std::size_t width = events_.sessions;
  if (next_.size() * width > meter_.budget.cells_max) {
    return kOutOfBudget;
  }
  clocks_.assign(next_.size() * width, 0);
  std::vector<std::uint32_t> waits = edges_in();
  std::vector<Node> ready;
  for (Node node = 0; node < next_.size(); ++node) {
    if (waits[node] == 0) {
      ready.push_back(node);
    }
  }
  std::size_t settled = 0;
  for (; !ready.empty(); ++settled) {
    const Node node = ready.back();
    ready.pop_back();
    if (!meter_.spend((next_[node].size() + 1) * width)) {
      return kOutOfBudget;
    }
    if (node < events_.all.size() && events_.all[node].is_answered()) {
      clocks_[node * width + events_.all[node].session] = events_.all[node].place;
    }
    for (const Node later : next_[node]) {
      for (std::size_t session = 0; session < width; ++session) {
        std::uint32_t& cell = clocks_[later * width + session];
        cell = std::max(cell, clocks_[node * width + session]);
      }
      if (--waits[later] == 0) {
        ready.push_back(later);
      }
    }
  }
  return settled == next_.size() ? Finding() : found(if_cyclic);
}

std::uint32_t Precedence::place_before(Node event, std::uint32_t session) const {
  const Event& own = events_.all[event];
  return clock(event)[session] - (own.session == session && own.is_answered() ? 1 : 0);
}

bool Precedence::precedes(Node event, Node other) const {
  const Event& first = events_.all[event];
  return first.is_answered() && clock(other)[first.session] >= first.place;
}

// The last read and last write of each lane stand for the earlier events: the session orders its
// writes, and the sources of earlier reads are ordered when those reads are processed.
Finding order_known_writes(SessionLevel level, const Events& events, Precedence& order,
                           Meter& meter) {
  // No larger than the clocks: there are no more sessions than events.
  std::vector<std::uint32_t> read_from(std::size_t{events.sessions} * events.sessions);
  for (Node node = 0; node < events.all.size(); ++node) {
    const Event& read = events.all[node];
    if (read.is_write()) {
      continue;
    }
    const auto seen =
        std::span(read_from).subspan(std::size_t{read.session} * events.sessions, events.sessions);
    if (read.source != kInitial) {
      const Event& write = events.all[read.source];
      seen[write.session] = std::max(seen[write.session], write.place);
    }
    for (const Lane& lane : events.lanes[read.key]) {
      const Known known = known_at(level, lane.session == read.session,
                                   order.place_before(node, lane.session), seen[lane.session]);
      for (const Node write : {events.source_up_to(lane.reads, known.reads),
                               events.source_up_to(lane.writes, known.writes)}) {
        const Finding finding =
            meter.spend(1) ? order_before(write, read.source, order) : kOutOfBudget;
        if (!finding.is_valid()) {
          return finding;
        }
      }
    }
  }
  return {};
}

}  // namespace ostraka::check::session
