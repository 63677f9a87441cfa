// --log-format json: one JSON object per line on standard error.
//
// The format is a property of the process, because assertions and libraries also write there.
// Threads: call use_json_log() before any thread starts; the other functions on any thread.
#pragma once

#include <string>
#include <string_view>

namespace ostraka::server {

// From now on, each line written to the stream `stderr` becomes a record with the level "error".
void use_json_log();
[[nodiscard]] bool is_json_log();

// {"time":…,"level":…,"message":…} and a newline, in ASCII. Invalid UTF-8 becomes U+FFFD.
[[nodiscard]] std::string json_record(std::string_view level, std::string_view message);
// Writes a record to standard error. A failure is ignored: there is nowhere to report it.
void write_json_record(std::string_view level, std::string_view message);
// A line in the current format that a signal handler can write later. It therefore has no time.
[[nodiscard]] std::string prepare_last_line(std::string_view message);

}  // namespace ostraka::server
