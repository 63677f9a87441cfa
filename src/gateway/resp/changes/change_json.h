// A change as a JSON object, without losing a byte. `ostraka changes` prints these objects, and a
// fenced primary saves them. docs/guides/change-streams.md lists the fields.
//
// Threads: pure functions.
#pragma once

#include "routing/changes/reader.h"

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::gateway::resp {

// Adds a field of a change stream's entry. A value that is not UTF-8 is encoded in base64.
void add_change_field(const std::string& name, const std::string& value,
                      nlohmann::ordered_json& change);
// Adds the ID and all fields of the change.
void add_change_fields(const changes::Event& event, nlohmann::ordered_json& change);
// Whether this field marks a change, instead of describing the changed data.
[[nodiscard]] bool is_change_flag(const std::string& name);

}  // namespace ostraka::gateway::resp
