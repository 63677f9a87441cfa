// Runs any engine under a schedule that is decoded from arbitrary bytes: messages from an
// authenticated but faulty peer, write completions and requests. Aborts if a peer can trigger an
// assertion or make the engine break its contract with the driver.
//
// A HostileEngine describes the engine's messages, so that most generated messages are nearly
// valid. Threads: none. The same bytes give the same run.
#pragma once

#include "base/bytes.h"
#include "protocol/core/invariants/engine_probe.h"
#include "protocol/testing/fuzz_target.h"

#include <cstdint>
#include <span>
#include <string>

namespace ostraka::protocol::testing {

// The pointers and spans must refer to static data.
struct HostileEngine {
  const EngineProbe* probe = nullptr;
  // Kinds of messages that carry entries.
  std::span<const std::uint8_t> carriers;
  // Message::flags of a correct answer.
  std::uint8_t answer_flags = 0;
  // The kind of a correct peer's reply to a message of `kind`.
  std::uint8_t (*answer_to)(std::uint8_t kind) = nullptr;
  // The lowest term owned by `from` that is not below `term`. Null if terms have no owner.
  model::Term (*term_of)(model::Term term, model::NodeId from) = nullptr;
  // Makes a message more plausible: a reply to `asked`, or an unsolicited message if `asked` is
  // null. May be null if the fields mean about the same in every message kind.
  void (*shape)(Message& message, const Message* asked) = nullptr;
};

[[nodiscard]] FuzzTarget::Counters hostile_run(const HostileEngine& engine, base::ByteView script);

// A random script for a seed.
[[nodiscard]] std::string hostile_script(std::uint64_t seed);

// Runs the scripts of seeds 1 to `seeds` and sums their counters.
[[nodiscard]] FuzzTarget::Counters hostile_runs(const HostileEngine& engine, std::uint64_t seeds);

// Names the cases that occurred too rarely for the runs to be meaningful; empty if there are none.
// The thresholds assume a few thousand runs, or the given number of tenths of that.
[[nodiscard]] std::string too_rare(const FuzzTarget::Counters& sum, std::uint64_t tenths);

}  // namespace ostraka::protocol::testing
