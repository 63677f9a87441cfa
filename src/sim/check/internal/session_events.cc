#include "sim/check/internal/session_events.h"

#include <algorithm>
#include <iterator>
#include <unordered_map>
#include <utility>

namespace ostraka::check::session {
namespace {

// Numbers names 0, 1, 2, ... in order of first appearance.
class Numbering {
 public:
  std::uint32_t of(std::uint64_t name, std::size_t next) {
    return numbers_.try_emplace(name, static_cast<std::uint32_t>(next)).first->second;
  }

 private:
  std::unordered_map<std::uint64_t, std::uint32_t> numbers_;
};

}  // namespace

Node Events::source_up_to(const std::vector<Node>& nodes, std::uint32_t place) const {
  const auto behind =
      std::ranges::upper_bound(nodes, place, {}, [this](Node node) { return all[node].place; });
  return behind == nodes.begin() ? kInitial : all[*std::prev(behind)].source;
}

Events number_events(std::vector<Event> events) {
  Events numbered{.all = std::move(events), .lanes = {}};
  Numbering sessions;
  Numbering keys;
  Numbering lanes;
  std::vector<std::uint32_t> places;
  for (Node node = 0; node < numbered.all.size(); ++node) {
    Event& event = numbered.all[node];
    event.session = sessions.of(event.operation->process, places.size());
    places.resize(std::max<std::size_t>(places.size(), event.session + 1));
    event.key = keys.of(event.key, numbered.lanes.size());
    numbered.lanes.resize(std::max<std::size_t>(numbered.lanes.size(), event.key + 1));
    event.place = event.is_answered() ? ++places[event.session] : places[event.session];
    if (!event.is_answered()) {
      continue;
    }
    std::vector<Lane>& of_key = numbered.lanes[event.key];
    const std::uint32_t lane =
        lanes.of(std::uint64_t{event.key} << 32U | event.session, of_key.size());
    if (lane == of_key.size()) {
      of_key.push_back({.session = event.session});
    }
    (event.is_write() ? of_key[lane].writes : of_key[lane].reads).push_back(node);
  }
  numbered.sessions = static_cast<std::uint32_t>(places.size());
  return numbered;
}

Events without(const Events& events, std::size_t first, std::size_t end) {
  const auto is_left_out = [first, end](Node node) { return node >= first && node < end; };
  std::vector<Event> kept;
  std::vector<Node> moved_to(events.all.size());
  for (Node node = 0; node < events.all.size(); ++node) {
    if (!is_left_out(node) && !is_left_out(events.all[node].source)) {
      moved_to[node] = static_cast<Node>(kept.size());
      kept.push_back(events.all[node]);
    }
  }
  for (Event& event : kept) {
    event.source = event.source == kInitial ? kInitial : moved_to[event.source];
  }
  return number_events(std::move(kept));
}

}  // namespace ostraka::check::session
