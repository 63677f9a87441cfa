// Converts the product's protocol messages to and from laboratory messages without loss. `hidden`
// carries the whole message, including entry payloads; `fields` is the readable summary. Both omit
// zero values.
//
// Threads: pure functions.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/engine/spec.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::lab::engine {

// Keyed by index and term, because an index may be rewritten in another term.
using Payloads = std::map<std::pair<model::LogIndex, model::Term>, std::string>;

// The payload of a configuration entry: "(voters 1 2 4)", or "(voters 1 2 4 with 1 2 3)" if joint.
[[nodiscard]] std::string text_of(const model::Configuration& configuration);
[[nodiscard]] std::shared_ptr<const model::Configuration> configuration_in(std::string_view text);
[[nodiscard]] model::Member member(std::uint32_t node);

// The log payload for a client's request: its client, `number` and `value`.
[[nodiscard]] std::string payload_of(ProcessId client, const Fields& request);
[[nodiscard]] std::pair<ProcessId, std::int64_t> sender_of(std::string_view payload);

// A payload for display: "x" for a client request, or "voters n1 n2 n4".
[[nodiscard]] std::string words_of(std::string_view payload);
[[nodiscard]] std::string name_of_node(std::uint64_t node);

// A number, or "round.node".
[[nodiscard]] std::string name_of_term(const Spec& spec, model::Term term);

[[nodiscard]] Message to_lab(const Spec& spec, const protocol::Message& message,
                             const Payloads& payloads);
// Adds the payloads of its entries to `payloads`.
[[nodiscard]] protocol::Message from_lab(const Spec& spec, ProcessId from, ProcessId to,
                                         const Message& message, Payloads& payloads);

}  // namespace ostraka::lab::engine
