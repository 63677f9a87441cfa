// Converts a PrimaryConfig to and from a laboratory message. Members and rules are constant during
// a run and are not sent.
//
// Threads: pure functions.
#pragma once

#include "lab/core/process.h"
#include "model/primary_config.h"

#include <string>

namespace ostraka::lab::engine {

// Message kinds. A node asks the directory to record a configuration. The directory sends its
// configuration on a change, on request, and periodically.
inline constexpr const char* kAsk = "ask";
inline constexpr const char* kLook = "look";
inline constexpr const char* kUpdate = "news";
inline constexpr const char* kReminder = "reminder";

[[nodiscard]] Value value_of(const model::PrimaryConfig& primary_config);
// Takes the members and rules from `first`.
[[nodiscard]] model::PrimaryConfig parse_primary_config(const Value& value,
                                                        model::PrimaryConfig first);

[[nodiscard]] Message message_of(const char* kind, const model::PrimaryConfig& primary_config);
// Requires a message of message_of().
[[nodiscard]] model::PrimaryConfig parse_primary_config(const Message& message,
                                                        model::PrimaryConfig first);
[[nodiscard]] bool carries_primary_config(const Message& message);

// "n1 with n2, n3" or "n1 alone"; for a chain, "n1 → n2 → n3".
[[nodiscard]] std::string words_of(const model::PrimaryConfig& primary_config);
// A node's role in the configuration, for display: "primary", "backup", "head", "tail" and so on.
[[nodiscard]] std::string place_in(const model::PrimaryConfig& primary_config, model::NodeId node);

}  // namespace ostraka::lab::engine
