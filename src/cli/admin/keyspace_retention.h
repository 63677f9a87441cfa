// The keyspace flags `--history` (MVCC retention), `--changes`, `--commit-wait` and
// `--compact-after`, and their display.
#pragma once

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::cli {

void declare_history(CLI::App& app, std::optional<std::uint64_t>& history_ms);
void declare_changes(CLI::App& app, std::optional<std::uint64_t>& changes_ms);
void declare_commit_wait(CLI::App& app, std::optional<std::uint64_t>& wait_ms);
void declare_compact_after(CLI::App& app, std::optional<std::uint64_t>& age_ms);

// The retention as "1h" or "off". `keyspace` is the server's JSON description.
[[nodiscard]] std::string history_cell(const nlohmann::ordered_json& keyspace);
// Prints one line: the retention, the start of the history, and whether all shards have it.
void print_history(const nlohmann::ordered_json& keyspace);
// The same for the change stream, if the description mentions one.
void print_change_stream(const nlohmann::ordered_json& keyspace);
// Prints one line if the keyspace has a commit wait.
void print_commit_wait(const nlohmann::ordered_json& keyspace);
// Prints one line for an etcd keyspace.
void print_compaction(const nlohmann::ordered_json& keyspace);

}  // namespace ostraka::cli
