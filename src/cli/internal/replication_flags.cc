#include "cli/internal/replication_flags.h"

#include "cli/internal/admin_client.h"
#include "codec/time_text.h"

#include <fmt/format.h>

namespace ostraka::cli {
namespace {

// Turns the text into milliseconds; what is wrong with it, or nothing.
std::string alone_after_to_ms(std::string& text) {
  const std::optional<base::Duration> span = codec::parse_span(text);
  if (!span.has_value()) {
    return fmt::format("{} is no time, as 500ms, 2s or 1m", text);
  }
  text = std::to_string(span->as_milliseconds());
  return {};
}

}  // namespace

void ReplicationFlags::declare(CLI::App& app, const std::string& heading) {
  app.add_option("--replication", kind_,
                 "consensus (default): a majority agrees; primary-backup: an appointed primary; "
                 "chain: written at the head, answered by the tail; leaderless: quorums on a ring")
      ->group(heading);
  app.add_option("--mode", mode_,
                 "Primary-backup: a write waits for backups always (protection, the default), "
                 "while they answer (availability), or never (performance)")
      ->group(heading);
  app.add_option("--sync", synchronous_, "Primary-backup: for how many backups (0 = all)")
      ->group(heading);
  app.add_option("--alone-after", alone_after_ms_,
                 "Mode availability: for how long, before the primary goes on alone (1s)")
      ->type_name("TIME")
      ->transform(CLI::Validator(alone_after_to_ms, ""))
      ->group(heading);
  app.add_option("--read", read_quorum_, "Leaderless: copies that a read waits for (a majority)")
      ->group(heading);
  app.add_option("--write", write_quorum_, "Leaderless: copies that a write waits for (a majority)")
      ->group(heading);
  app.add_option("--conflict", conflict_,
                 "Leaderless: of concurrent writes all are kept (siblings, the default) or one "
                 "(last-writer-wins)")
      ->group(heading);
}

void ReplicationFlags::add_to(nlohmann::ordered_json& body) const {
  const auto put = [&body](const char* key, const auto& given) {
    if (given.has_value()) {
      body[key] = *given;
    }
  };
  put("replication", kind_);
  put("mode", mode_);
  put("sync", synchronous_);
  put("alone_after_ms", alone_after_ms_);
  put("read_quorum", read_quorum_);
  put("write_quorum", write_quorum_);
  put("conflict", conflict_);
}

std::string replication_cell(const nlohmann::ordered_json& keyspace) {
  // Servers from before the choice do not name it.
  std::string text = keyspace.contains("replication") ? cell(keyspace, "replication") : "consensus";
  if (keyspace.contains("mode")) {
    text += fmt::format(" ({})", cell(keyspace, "mode"));
  } else if (keyspace.contains("conflict")) {
    text += fmt::format(" (R={} W={}, {})", cell(keyspace, "read_quorum"),
                        cell(keyspace, "write_quorum"), cell(keyspace, "conflict"));
  }
  return text;
}

void print_promises(const nlohmann::ordered_json& keyspace) {
  const auto promises = keyspace.find("promises");
  if (promises == keyspace.end()) {
    return;
  }
  fmt::print("  a write is answered when: {}\n", cell(*promises, "write"));
  fmt::print("  a read returns: {}\n", cell(*promises, "read"));
  if (promises->contains("session")) {
    fmt::print("  a session reads: {}\n", cell(*promises, "session"));
  }
  fmt::print("  lost when a node dies: {}\n", cell(*promises, "loss"));
  fmt::print("  without service then: {}\n", cell(*promises, "outage"));
}

}  // namespace ostraka::cli
