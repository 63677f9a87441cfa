#include "cli/admin/replication_flags.h"

#include "cli/admin/admin_client.h"
#include "codec/time_text.h"

#include <fmt/format.h>

namespace ostraka::cli {
namespace {

// Converts the text to milliseconds. Returns an error message, or an empty string.
std::string duration_to_ms(std::string& text) {
  const std::optional<base::Duration> span = codec::parse_span(text);
  if (!span.has_value()) {
    return fmt::format("{} is not a duration such as 500ms, 2s or 1m", text);
  }
  text = std::to_string(span->as_milliseconds());
  return {};
}

}  // namespace

void ReplicationFlags::declare(CLI::App& app, const std::string& heading) {
  app.add_option("--replication", kind_,
                 "consensus (default): majority quorum; primary-backup: one primary with backups; "
                 "chain: writes enter at the head and are acknowledged by the tail; leaderless: "
                 "read and write quorums on a hash ring; multi-leader: several clusters accept "
                 "writes and merge them")
      ->group(heading);
  app.add_option("--engine", engine_,
                 "Consensus: raft, multi-paxos or zab (default: the cluster's engine)")
      ->group(heading);
  app.add_option("--mode", mode_,
                 "Primary-backup: writes wait for backups always (protection, the default), while "
                 "the backups respond (availability), or never (performance)")
      ->group(heading);
  app.add_option("--sync-backups,--sync", synchronous_,
                 "Primary-backup: number of synchronous backups; 0 = all")
      ->group(heading);
  app.add_option("--sync-timeout,--alone-after", alone_after_ms_,
                 "Availability mode: how long the primary waits for backups before it continues "
                 "alone (default: 1s)")
      ->type_name("TIME")
      ->transform(CLI::Validator(duration_to_ms, ""))
      ->group(heading);
  app.add_option("--read-quorum,--read", read_quorum_,
                 "Leaderless: read quorum (default: a majority)")
      ->group(heading);
  app.add_option("--write-quorum,--write", write_quorum_,
                 "Leaderless: write quorum (default: a majority)")
      ->group(heading);
  app.add_option("--conflict", conflict_,
                 "Leaderless: conflict resolution for concurrent writes: siblings (keep all, the "
                 "default) or last-writer-wins. Multi-leader: merge (the default), "
                 "last-writer-wins, site-priority or siblings")
      ->group(heading);
  app.add_option("--sites", sites_,
                 "Multi-leader: all sites, in the same order at each; can be altered")
      ->delimiter(',')
      ->group(heading);
  app.add_option("--site", site_,
                 "Multi-leader: this cluster's name (default: the one site that was not added)")
      ->group(heading);
  app.add_option("--site-rank", site_rank_,
                 "Multi-leader: this site's rank for site-priority (default: its place in --sites)")
      ->group(heading);
  app.add_option("--topology", topology_,
                 "Multi-leader: mesh (the default), star (the first site is the hub) or ring")
      ->group(heading);
  app.add_option("--site-retention", site_retention_ms_,
                 "Multi-leader: a site that is away for longer catches up by a full copy "
                 "(default: 24h)")
      ->type_name("TIME")
      ->transform(CLI::Validator(duration_to_ms, ""))
      ->group(heading);
}

void ReplicationFlags::add_to(nlohmann::ordered_json& body) const {
  const auto put = [&body](const char* key, const auto& given) {
    if (given.has_value()) {
      body[key] = *given;
    }
  };
  put("replication", kind_);
  put("engine", engine_);
  put("mode", mode_);
  put("sync", synchronous_);
  put("alone_after_ms", alone_after_ms_);
  put("read_quorum", read_quorum_);
  put("write_quorum", write_quorum_);
  put("conflict", conflict_);
  put("site", site_);
  put("site_rank", site_rank_);
  put("topology", topology_);
  put("site_retention_ms", site_retention_ms_);
  if (!sites_.empty()) {
    body["sites"] = sites_;
  }
}

std::string replication_cell(const nlohmann::ordered_json& keyspace) {
  // Older servers support only consensus, and omit the field.
  std::string text = keyspace.contains("replication") ? cell(keyspace, "replication") : "consensus";
  if (keyspace.contains("mode")) {
    text += fmt::format(" ({})", cell(keyspace, "mode"));
  } else if (keyspace.contains("topology")) {
    text += fmt::format(" ({}, {})", cell(keyspace, "topology"), cell(keyspace, "conflict"));
  } else if (keyspace.contains("engine")) {
    text += fmt::format(" ({})", cell(keyspace, "engine"));
  } else if (keyspace.contains("conflict")) {
    text += fmt::format(" (R={} W={}, {})", cell(keyspace, "read_quorum"),
                        cell(keyspace, "write_quorum"), cell(keyspace, "conflict"));
  }
  return text;
}

void print_guarantees(const nlohmann::ordered_json& keyspace) {
  const auto promises = keyspace.find("promises");
  if (promises == keyspace.end()) {
    return;
  }
  fmt::print("  write acknowledged when: {}\n", cell(*promises, "write"));
  fmt::print("  reads return: {}\n", cell(*promises, "read"));
  if (promises->contains("session")) {
    fmt::print("  session reads: {}\n", cell(*promises, "session"));
  }
  fmt::print("  data loss on node failure: {}\n", cell(*promises, "loss"));
  fmt::print("  downtime on node failure: {}\n", cell(*promises, "outage"));
}

}  // namespace ostraka::cli
