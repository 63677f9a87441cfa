// MEMORY STATS and DOCTOR.
#include "gateway/resp/command/local.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ostraka::gateway::resp {

using codec::RespWriter;

// Uses Redis' field names and types wherever an equivalent exists.
void answer_memory_stats(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const ServerFacts facts = context.server.info.facts();
  const std::uint64_t peak = std::max(facts.memory_peak_bytes, facts.memory_bytes);
  const std::uint64_t clients =
      std::min<std::uint64_t>(context.server.memory.status().used_bytes, facts.memory_bytes);
  const std::uint64_t rest = facts.memory_bytes - clients;
  std::uint64_t keys = 0;
  for (const DatabaseFacts& database : context.server.info.databases()) {
    keys += database.keys;
  }
  const auto count = [&reply](std::string_view name, std::uint64_t value) {
    reply.bulk(name);
    reply.integer(static_cast<std::int64_t>(value));
  };
  const auto percentage = [&reply](std::string_view name, std::uint64_t part, std::uint64_t whole) {
    reply.bulk(name);
    reply.number(fmt::format(
        "{}", whole == 0 ? 0.0 : 100.0 * static_cast<double>(part) / static_cast<double>(whole)));
  };
  reply.map(11);
  count("peak.allocated", peak);
  count("total.allocated", facts.memory_bytes);
  count("startup.allocated", 0);
  count("clients.normal", clients);
  count("overhead.total", clients);
  count("keys.count", keys);
  count("keys.bytes-per-key", keys == 0 ? 0 : rest / keys);
  count("dataset.bytes", rest);
  percentage("dataset.percentage", rest, facts.memory_bytes);
  percentage("peak.percentage", facts.memory_bytes, peak);
  reply.bulk("fragmentation");  // all resident memory counts as used, as in INFO
  reply.number("1");
}

void answer_memory_doctor(LocalContext& context, Arguments /*words*/, RespWriter& reply) {
  const ClientMemory::Status status = context.server.memory.status();
  std::string report = fmt::format("Clients keep {} of {} bytes busy with what is half done.\n",
                                   status.used_bytes, status.limit_bytes);
  if (status.waiting > 0) {
    report += fmt::format("{} of them wait to be read until there is room.\n", status.waiting);
  }
  if (status.evicted > 0) {
    report +=
        fmt::format("{} were disconnected for want of memory since the start.\n", status.evicted);
  }
  if (status.waiting == 0 && status.evicted == 0) {
    report += "Nobody has had to wait or to go for want of memory.\n";
  }
  reply.verbatim(report);
}

}  // namespace ostraka::gateway::resp
