// Version vectors and dotted versions: the causal order between two versions.
//
// A VersionVector counts the known events of each actor. It serves as a vector clock for events and
// as a version vector for replicated values. One entry per actor is too coarse for a server that
// writes for many clients: if two clients overwrite the same version through one server, one vector
// appears to dominate the other. DottedVersion keeps the event that created a version separate from
// the writer's causal context, and so recognises the two writes as concurrent.
//
// Sources: Fidge 1988, Mattern 1989 (vector clocks); Parker and others 1983 (version vectors);
// Preguica, Baquero, Almeida, Fonte, Goncalves, "Dotted Version Vectors", 2010.
// Threads: none; value types. Size: one entry per actor that ever acted.
#pragma once

#include "base/strong_id.h"

#include <compare>
#include <cstdint>
#include <map>
#include <string_view>

namespace ostraka::protocol::clock {

// The owner of an entry: a process, server or client. An actor that loses its state must return
// under a new id, or it would reuse counter values.
using ActorId = base::StrongId<struct ActorIdTag, std::uint64_t>;

enum class Causality : std::uint8_t { equal, before, after, concurrent };
[[nodiscard]] std::string_view name_of(Causality relation);

// One event of an actor. Counters start at 1.
struct Dot {
  ActorId actor;
  std::uint64_t counter = 0;
  friend auto operator<=>(const Dot&, const Dot&) = default;
};

class VersionVector {
 public:
  // The actor's events 1 … count are known; 0 = none.
  [[nodiscard]] std::uint64_t operator[](ActorId actor) const;
  void set(ActorId actor, std::uint64_t count);  // 0 removes the entry
  // Records a new event of `actor`.
  Dot advance(ActorId actor);
  // Takes the entry-wise maximum.
  void merge(const VersionVector& other);
  [[nodiscard]] bool covers(const Dot& dot) const { return (*this)[dot.actor] >= dot.counter; }
  // `before` means that `other` strictly dominates this vector.
  [[nodiscard]] Causality compare(const VersionVector& other) const;
  [[nodiscard]] bool empty() const { return counts_.empty(); }
  [[nodiscard]] const std::map<ActorId, std::uint64_t>& entries() const { return counts_; }
  friend bool operator==(const VersionVector&, const VersionVector&) = default;

 private:
  [[nodiscard]] bool knows_all_of(const VersionVector& other) const;
  std::map<ActorId, std::uint64_t> counts_;  // without zeros
};

// A version created by the event `dot`, with the causal context `past`.
struct DottedVersion {
  Dot dot;
  VersionVector past;

  // True if the writer of `other` had seen this version or a successor of it.
  [[nodiscard]] bool is_obsoleted_by(const DottedVersion& other) const {
    return other.past.covers(dot);
  }
  [[nodiscard]] Causality compare(const DottedVersion& other) const;
  // Adds this version and its causal past to a reader's `context`.
  void add_to(VersionVector& context) const;
  friend bool operator==(const DottedVersion&, const DottedVersion&) = default;
};

}  // namespace ostraka::protocol::clock
