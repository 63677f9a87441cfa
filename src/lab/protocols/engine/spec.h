// Describes one of the product's engines to the laboratory: how to construct it, the names of its
// messages and timers, and their algorithm steps on its page.
//
// Threads: values.
#pragma once

#include "base/planted_bug.h"
#include "lab/core/value.h"
#include "protocol/core/invariants/cluster_invariants.h"
#include "protocol/core/protocol.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace ostraka::lab::engine {

struct Start {
  model::NodeId self;
  protocol::Settings settings;
  protocol::Recovered recovered;
  std::uint64_t seed = 0;
  base::Instant now;
};

struct Kind {
  std::string_view name;
  int step = 0;  // algorithm step on the page
  bool is_routine = false;
  // Adds readable fields for what this kind encodes in a message's hints, flags or context.
  void (*explain)(const protocol::Message&, Fields&) = nullptr;
};
inline constexpr bool kRoutine = true;

// A trace record as a note.
struct TraceNote {
  std::string_view topic;
  int step = 0;
  // May use the record's {a}, {b} and {c}, and {term} for b as a term. Empty: the engine's own
  // text.
  std::string_view text = {};
  std::vector<std::string_view> reasons = {};  // indexed by c, from 1; appended to the text
};

struct Spec {
  std::unique_ptr<protocol::Protocol> (*make)(const Start&) = nullptr;
  std::unique_ptr<protocol::ClusterInvariants> (*invariants)() = nullptr;
  std::vector<Kind> messages = {};            // by protocol::Message::kind, from 0
  std::vector<std::string_view> timers = {};  // by protocol::TimerId, from 0
  std::string_view term_name = "term";        // what the page calls it
  unsigned term_node_bits = 0;                // a term is round << bits | node; 0: a plain number
  // The trace records that become notes, with their algorithm steps.
  std::vector<std::pair<std::uint16_t, TraceNote>> traces = {};
  int propose_step = 0;
  int apply_step = 0;
  int role_step = 0;
  int read_step = 0;
  int change_step = 0;    // change of membership or of the in-sync backups
  int snapshot_step = 0;  // a snapshot replaces entries
  int diverged_step = 0;  // a replica holds writes that a failover lost
  // In the order of the choices of the parameter `bug`, none first.
  std::vector<base::PlantedBug> bugs = {base::PlantedBug::none};
};

// The Spec::make for an engine with the usual constructor.
template <typename Engine>
std::unique_ptr<protocol::Protocol> make_engine(const Start& start) {
  return std::make_unique<Engine>(start.self, start.settings, start.recovered, start.seed,
                                  start.now);
}
template <typename Invariants>
std::unique_ptr<protocol::ClusterInvariants> make_invariants() {
  return std::make_unique<Invariants>();
}
// The key of a record in Spec::traces.
template <typename TraceKind>
std::uint16_t number(TraceKind kind) {
  return static_cast<std::uint16_t>(kind);
}

}  // namespace ostraka::lab::engine
