// `--history` of a keyspace, and `--commit-wait`, which orders it: the flags, and how they are
// shown.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cli {

void declare_history(CLI::App& app, std::optional<std::uint64_t>& history_ms);
void declare_commit_wait(CLI::App& app, std::optional<std::uint64_t>& wait_ms);

// `keyspace`: as a server describes it. "1h", "off".
[[nodiscard]] std::string history_cell(const nlohmann::ordered_json& keyspace);
// On a line: for how long, from when on, and whether all shards have it.
void print_history(const nlohmann::ordered_json& keyspace);
// On a line, if there is one.
void print_commit_wait(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
