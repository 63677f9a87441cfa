// A test group of members on virtual time, over a network with loss, delays and partitions. The
// invariants are checked at every step, and violations are counted in `broken`.
#pragma once

#include "base/prng.h"
#include "protocol/swim/swim.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::protocol::swim::testing {

using base::Duration;
using base::Instant;
using model::NodeId;

inline constexpr model::ClusterId kCluster{7};

class Group {
 public:
  struct Member {
    std::optional<Swim> swim;  // empty while crashed
    // The time to process one packet; packets are processed one at a time. Timers are not delayed.
    Duration reading = Duration::milliseconds(5);
    std::deque<std::pair<NodeId, Packet>> unread;
    Instant tick_at = Instant::never();
    std::uint64_t sent = 0;
    std::uint64_t highest_incarnation = 0;  // across restarts
    NodeId asked_helpers_about;
    bool was_held_dead = false;
  };

  Group(std::uint32_t size, std::uint64_t seed, const Options& options = {})
      : options_(options), prng_(seed), members_(size) {
    for (std::uint32_t i = 1; i <= size; ++i) {
      ids.emplace_back(i);
    }
    for (const NodeId id : ids) {
      start(id, 1);
    }
  }

  Member& operator[](NodeId id) { return members_.at(id.value() - 1); }
  Swim& swim(NodeId id) { return (*this)[id].swim.value(); }
  void start(NodeId id, std::uint64_t incarnation, model::ClusterId cluster = kCluster) {
    const Duration phase =
        Duration::microseconds(prng_.between(0, options_.period.as_microseconds()));
    (*this)[id].swim.emplace(Start{cluster, id, incarnation, prng_.next(), now + phase}, options_);
    swim(id).set_members(ids);
    after_step(id);
  }
  void crash(NodeId id) { (*this)[id].swim.reset(); }
  void set_value(NodeId id, std::string value) {
    swim(id).set_value(std::move(value));
    after_step(id);
  }
  void deliver(NodeId from, NodeId to, const Packet& packet) {
    swim(to).receive(now, from, packet, effects_);
    after_step(to);
  }

  void run(Duration span) {
    const Instant end = now + span;
    while (!agenda_.empty() && agenda_.begin()->first <= end) {
      auto due = agenda_.extract(agenda_.begin());
      now = due.key();
      happen(std::move(due.mapped()));
    }
    now = end;
  }
  [[nodiscard]] bool run_until(Duration limit, const std::function<bool()>& is_reached) {
    for (const Instant end = now + limit; now < end && !is_reached();) {
      run(Duration::milliseconds(100));
    }
    return is_reached();
  }

  // Considers only the running members among `ids`.
  [[nodiscard]] bool all_believe(NodeId id, const std::function<bool(const Rumour&)>& holds) {
    return std::ranges::all_of(ids, [&](NodeId believer) {
      const Member& member = (*this)[believer];
      const Rumour* const believed = member.swim ? member.swim->view().find(id) : nullptr;
      return believed == nullptr || holds(*believed);
    });
  }
  [[nodiscard]] bool all_hold(NodeId id, State state) {
    return all_believe(id, [state](const Rumour& believed) { return believed.state == state; });
  }
  // True if every view agrees with each member's own state.
  [[nodiscard]] bool views_are_true() {
    return std::ranges::all_of(ids, [this](NodeId id) {
      return all_believe(id, [&](const Rumour& it) { return it == swim(id).view().own(); });
    });
  }

  std::vector<NodeId> ids;
  Instant now;
  unsigned loss_percent = 0;
  Duration delay = Duration::milliseconds(1);  // plus a random delay of up to the same length
  // Pairs of members without network delay.
  std::function<bool(NodeId, NodeId)> is_near = [](NodeId, NodeId) { return false; };
  std::function<bool(NodeId, NodeId)> is_partitioned = [](NodeId, NodeId) { return false; };
  std::function<void(NodeId, const Send&)> on_send = [](NodeId, const Send&) {};
  std::uint64_t suspicions = 0;  // in any member's view
  std::set<std::string> broken;

 private:
  enum class What : std::uint8_t { tick, arrival, has_read };
  struct Due {
    What what;
    NodeId to;
    NodeId from = {};
    Packet packet = {};
  };

  void happen(Due due) {
    Member& member = (*this)[due.to];
    if (!member.swim.has_value()) {
      member.unread.clear();
      member.tick_at = Instant::never();
    } else if (due.what == What::arrival) {
      if (member.unread.empty()) {
        agenda_.emplace(now + member.reading, Due{What::has_read, due.to});
      }
      member.unread.emplace_back(due.from, std::move(due.packet));
    } else if (due.what == What::has_read && !member.unread.empty()) {
      deliver(member.unread.front().first, due.to, member.unread.front().second);
      member.unread.pop_front();
      if (!member.unread.empty()) {
        agenda_.emplace(now + member.reading, Due{What::has_read, due.to});
      }
    } else if (due.what == What::tick && member.tick_at == now) {
      member.tick_at = Instant::never();
      member.swim->tick(now, effects_);
      check_accusations(due.to);
      after_step(due.to);
    }
  }

  // A tick processes no rumours, so each new suspicion is this member's own accusation.
  void check_accusations(NodeId id) {
    for (const Change& change : effects_.changes) {
      if (change.state == State::suspect && change.member != (*this)[id].asked_helpers_about &&
          !swim(id).view().members_in(State::alive).empty()) {
        broken.insert("suspicion without indirect probes");
      }
    }
  }

  void after_step(NodeId id) {
    Member& member = (*this)[id];
    member.highest_incarnation =
        std::max(member.highest_incarnation, swim(id).view().own().incarnation);
    for (const Change& change : effects_.changes) {
      suspicions += change.state == State::suspect ? 1 : 0;
      (*this)[change.member].was_held_dead |= change.state == State::dead;
    }
    for (Send& send : effects_.sends) {
      check_packet(id, send);
      on_send(id, send);
      ++member.sent;
      if (!is_partitioned(id, send.to) && !prng_.chance(loss_percent, 100)) {
        const Duration jitter = Duration::microseconds(prng_.between(0, delay.as_microseconds()));
        agenda_.emplace(now + (is_near(id, send.to) ? Duration::milliseconds(1) : delay + jitter),
                        Due{What::arrival, send.to, id, std::move(send.packet)});
      }
    }
    effects_.sends.clear();
    effects_.changes.clear();
    if (const Instant next = std::max(swim(id).deadline(), now); next != member.tick_at) {
      member.tick_at = next;
      agenda_.emplace(next, Due{What::tick, id});
    }
  }

  void check_packet(NodeId from, const Send& send) {
    if (send.packet.kind == Kind::ping_request) {
      (*this)[from].asked_helpers_about = send.packet.subject;
    }
    if (swim(from).view().find(send.to) == nullptr) {
      broken.insert("a packet to a stranger");
    }
    for (const Rumour& rumour : send.packet.rumours) {
      if (rumour.incarnation > (*this)[rumour.member].highest_incarnation) {
        broken.insert("an incarnation that its owner never had");
      }
    }
  }

  Options options_;
  base::Prng prng_;
  std::vector<Member> members_;
  std::multimap<Instant, Due> agenda_;
  Effects effects_;
};

}  // namespace ostraka::protocol::swim::testing
