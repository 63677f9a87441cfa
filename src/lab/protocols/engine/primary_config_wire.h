// An appointment as a message of the laboratory, and back. Members and rules do not change in a
// run, so they do not travel.
//
// Threads: pure functions.
#pragma once

#include "lab/core/process.h"
#include "model/primary_config.h"

#include <string>

namespace ostraka::lab::engine {

// Kinds of messages. A node asks the directory to record an appointment; the directory tells what
// it has when that changes or is asked for, and reminds everybody of it now and then.
inline constexpr const char* kAsk = "ask";
inline constexpr const char* kLook = "look";
inline constexpr const char* kUpdate = "news";
inline constexpr const char* kReminder = "reminder";

[[nodiscard]] Value value_of(const model::PrimaryConfig& primary_config);
// With members and rules of `first`.
[[nodiscard]] model::PrimaryConfig parse_primary_config(const Value& value,
                                                        model::PrimaryConfig first);

[[nodiscard]] Message message_of(const char* kind, const model::PrimaryConfig& primary_config);
// Requires a message of message_of().
[[nodiscard]] model::PrimaryConfig parse_primary_config(const Message& message,
                                                        model::PrimaryConfig first);
[[nodiscard]] bool carries_primary_config(const Message& message);

// "n1 with n2, n3", "n1 alone"; of a chain "n1 → n2 → n3".
[[nodiscard]] std::string words_of(const model::PrimaryConfig& primary_config);
// What a node is by it: "primary", "backup", "head", "tail", "does not count" …
[[nodiscard]] std::string place_in(const model::PrimaryConfig& primary_config, model::NodeId node);

}  // namespace ostraka::lab::engine
