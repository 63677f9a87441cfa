#include "sim/check/internal/dependencies.h"

#include "sim/check/internal/registers.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::check::internal {
namespace {

// Committed appends that no read observed follow all observed appends, in any order. A transaction
// that read the whole list and then appended comes first among them.
void add_unseen_appends(const KeyAccesses& key, const Accesses& accesses, Graph& graph) {
  const Index last = key.order.empty() ? kNoIndex : key.order.back();
  std::vector<Index> shown = key.order;
  std::ranges::sort(shown);
  std::vector<Index> unseen;
  std::vector<Index> readers;
  Index next = kNoIndex;
  for (const Index index : key.touches) {
    const Touch& touch = accesses.touches[index];
    const bool read_all = touch.read != nullptr && touch.found_write == last;
    if (touch.writes() && accesses.is_committed[touch.transaction] &&
        !std::ranges::binary_search(shown, touch.last_write)) {
      unseen.push_back(touch.last_write);
      next = read_all ? touch.last_write : next;
    } else if (read_all) {
      readers.push_back(touch.transaction);
    }
  }
  if (unseen.empty()) {
    return;
  }
  const Index behind = graph.add_junctions(1);
  for (const Index reader : readers) {
    graph.add(reader, behind, Link::rw, {.earlier = last});
  }
  if (last != kNoIndex) {
    graph.add(accesses.writer(last), behind, Link::ww, {.earlier = last});
  }
  for (const Index write : unseen) {
    graph.add(behind, accesses.writer(write), Link::onward, {.later = write});
    if (next != kNoIndex) {
      graph.add(accesses.writer(next), accesses.writer(write), Link::ww_implied,
                {.earlier = next, .later = write});
    }
  }
}

void add_list(const KeyAccesses& key, const Accesses& accesses, Graph& graph) {
  for (std::size_t i = 1; i < key.order.size(); ++i) {
    graph.add(accesses.writer(key.order[i - 1]), accesses.writer(key.order[i]), Link::ww,
              {.earlier = key.order[i - 1], .later = key.order[i]});
  }
  for (const Index index : key.touches) {
    const Touch& touch = accesses.touches[index];
    if (touch.read != nullptr && touch.found_count < key.order.size()) {
      const Index missed = key.order[touch.found_count];
      graph.add(touch.transaction, accesses.writer(missed), Link::rw,
                {.earlier = touch.found_write, .later = missed});
    }
  }
  add_unseen_appends(key, accesses, graph);
}

// Chains one junction per call. Direct edges between transactions would number transactions times
// clients, even after transitive reduction.
void add_real_time(std::span<const Transaction> history, const Accesses& accesses, Graph& graph) {
  std::vector<std::pair<std::int64_t, Index>> calls;
  for (Index i = 0; i < history.size(); ++i) {
    if (accesses.is_committed[i]) {
      calls.emplace_back(history[i].call_time, i);
    }
  }
  std::ranges::sort(calls);
  const Index first = graph.add_junctions(calls.size());
  for (Index at = 0; at < calls.size(); ++at) {
    const Index i = calls[at].second;
    graph.add(first + at, i, Link::onward_in_time);
    if (at + 1 < calls.size()) {
      graph.add(first + at, first + at + 1, Link::onward_in_time);
    }
    const auto after = std::ranges::upper_bound(calls, std::pair(history[i].return_time, kNoIndex));
    if (history[i].outcome == Outcome::ok && after != calls.end()) {
      graph.add(i, first + static_cast<Index>(after - calls.begin()), Link::real_time);
    }
  }
}

}  // namespace

void add_dependencies(Isolation level, std::span<const Transaction> history,
                      const Accesses& accesses, Graph& graph) {
  for (const Touch& touch : accesses.touches) {
    if (touch.found_write != kNoIndex) {
      graph.add(accesses.writer(touch.found_write), touch.transaction, Link::wr,
                {.earlier = touch.found_write});
    }
  }
  for (const auto& [name, key] : accesses.keys) {
    if (key.is_list) {
      add_list(key, accesses, graph);
    }
  }
  if (level == Isolation::strict_serializable) {
    add_real_time(history, accesses, graph);
  }
  add_registers(level, history, accesses, graph);
}

}  // namespace ostraka::check::internal
