#include "cluster/consistency/check_verdict.h"

#include "base/assert.h"
#include "cluster/json_fields.h"
#include "cluster/json_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace ostraka::cluster {
namespace {

using CheckedReplicas = std::vector<CheckedReplica>;

struct ChecksumPart {
  const char* name;
  std::uint64_t kv::Checksum::* hash;
};
constexpr std::array kChecksumParts{ChecksumPart{"metadata", &kv::Checksum::metadata},
                                    ChecksumPart{"sessions", &kv::Checksum::sessions},
                                    ChecksumPart{"keys", &kv::Checksum::keys},
                                    ChecksumPart{"history", &kv::Checksum::history}};

std::size_t replica_nodes_of(const ReplicaChecksum& checksum, const CheckedReplicas& replicas) {
  return static_cast<std::size_t>(std::ranges::count_if(
      replicas, [&checksum](const CheckedReplica& each) { return each.checksum == checksum; }));
}

// Null when no replica gave a checksum.
const CheckedReplica* with_commonest_checksum(const CheckedReplicas& replicas) {
  const CheckedReplica* best = nullptr;
  std::size_t best_count = 0;
  for (const CheckedReplica& each : replicas) {
    const std::size_t count =
        each.checksum.has_value() ? replica_nodes_of(*each.checksum, replicas) : 0;
    if (count > best_count) {
      best = &each;
      best_count = count;
    }
  }
  return best;
}

bool is_comparable(const CheckedReplica& replica, const ReplicaChecksum& with) {
  return replica.checksum.has_value() && replica.checksum->version == with.version &&
         replica.checksum->index == with.index;
}

bool most_voters_have(const ReplicaChecksum& checksum, const std::vector<model::Member>& voters,
                      const CheckedReplicas& replicas) {
  const auto agreeing = std::ranges::count_if(replicas, [&](const CheckedReplica& each) {
    return each.checksum == checksum &&
           std::ranges::find(voters, each.node, &model::Member::id) != voters.end();
  });
  return 2 * static_cast<std::size_t>(agreeing) > voters.size();
}

bool is_majority(const ReplicaChecksum& checksum, const model::Configuration& members,
                 const CheckedReplicas& replicas) {
  const auto compared = std::ranges::count_if(
      replicas, [&checksum](const CheckedReplica& each) { return is_comparable(each, checksum); });
  return 2 * replica_nodes_of(checksum, replicas) > static_cast<std::size_t>(compared) &&
         most_voters_have(checksum, members.voters, replicas) &&
         (!members.is_joint() || most_voters_have(checksum, members.voters_outgoing, replicas));
}

void append_clause(std::string& list, const char* separator, const std::string& clause) {
  list += (list.empty() ? "" : separator) + clause;
}

std::string difference_text(const CheckedReplica& replica, const CheckedReplicas& replicas,
                            const ReplicaChecksum& reference) {
  const kv::Checksum& common = reference.sum;
  const kv::Checksum& own = replica.checksum->sum;
  std::string parts;
  for (const ChecksumPart& part : kChecksumParts) {
    if (own.*part.hash != common.*part.hash) {
      append_clause(parts, ", ", part.name);
    }
  }
  std::string others;
  for (const CheckedReplica& each : replicas) {
    if (each.checksum == reference) {
      append_clause(others, ", ", each.name);
    }
  }
  return fmt::format("{} ({} keys) differs from {} ({} keys) in: {}", replica.name, own.key_count,
                     others, common.key_count, parts);
}

std::string unchecked_text(const CheckedReplica& replica) {
  return replica.checksum.has_value()
             ? fmt::format("{} was not compared: its checksum has version {} and log index {}",
                           replica.name, replica.checksum->version, replica.checksum->index.value())
             : fmt::format("{} was not compared: {}", replica.name, replica.problem);
}

}  // namespace

std::string encode_checksum(const std::optional<ReplicaChecksum>& checksum) {
  nlohmann::ordered_json json{{"done", checksum.has_value()}};
  if (checksum.has_value()) {
    json["version"] = checksum->version;
    json["index"] = checksum->index.value();
    for (const ChecksumPart& part : kChecksumParts) {
      json[part.name] = checksum->sum.*part.hash;
    }
    json["key_count"] = checksum->sum.key_count;
    json["frozen"] = checksum->sum.frozen;
  }
  return to_text(json);
}

base::Result<std::optional<ReplicaChecksum>> decode_checksum(base::ByteView text) {
  const nlohmann::ordered_json json = parse_flat(text);
  if (!json.is_object()) {
    return base::fail(base::ErrorCode::malformed, "checksum of a replica");
  }
  if (!bool_field_or_false(json, "done")) {
    return std::optional<ReplicaChecksum>();
  }
  ReplicaChecksum checksum{.version = number_field_or_zero(json, "version"),
                           .index = model::LogIndex(number_field_or_zero(json, "index")),
                           .sum = {.key_count = number_field_or_zero(json, "key_count"),
                                   .frozen = bool_field_or_false(json, "frozen")}};
  // A missing hash must not read as zero: it would look like a mismatch.
  bool is_whole = checksum.version != 0 && !checksum.index.is_none();
  for (const ChecksumPart& part : kChecksumParts) {
    const auto hash = json.find(part.name);
    is_whole = is_whole && hash != json.end() && hash->is_number_unsigned();
    checksum.sum.*part.hash = number_field_or_zero(json, part.name);
  }
  if (!is_whole) {
    return base::fail(base::ErrorCode::malformed, "checksum of a replica");
  }
  return std::optional(checksum);
}

CheckVerdict compare_checksums(const model::Configuration& members,
                               const CheckedReplicas& replicas) {
  CheckVerdict verdict;
  verdict.replicas.assign(replicas.size(), ReplicaVerdict::unchecked);
  const CheckedReplica* const commonest = with_commonest_checksum(replicas);
  const ReplicaChecksum reference = commonest == nullptr ? ReplicaChecksum() : *commonest->checksum;
  const bool has_majority = is_majority(reference, members, replicas);
  verdict.index = reference.index;
  std::string gaps;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    if (!is_comparable(replicas[i], reference)) {
      append_clause(gaps, "; ", unchecked_text(replicas[i]));
    } else if (replicas[i].checksum == reference) {
      verdict.replicas[i] = ReplicaVerdict::agrees;
    } else {
      verdict.replicas[i] = has_majority ? ReplicaVerdict::diverged : ReplicaVerdict::disputed;
      append_clause(verdict.text, "; ", difference_text(replicas[i], replicas, reference));
    }
  }
  if (reference.sum.frozen) {
    append_clause(gaps, "; ", "the keys were not compared: the shard is being merged");
  }
  if (!verdict.text.empty()) {
    verdict.outcome = CheckOutcome::mismatch;
    if (!has_majority) {
      std::ranges::replace(verdict.replicas, ReplicaVerdict::agrees, ReplicaVerdict::disputed);
      append_clause(verdict.text, "; ", "no majority agrees, so no replica is rebuilt");
    }
  } else if (gaps.empty() && commonest != nullptr) {
    verdict.outcome = CheckOutcome::consistent;
    verdict.text = replicas.size() == 1 ? "only one replica: nothing to compare" : "";
  }
  if (!gaps.empty()) {
    append_clause(verdict.text, "; ", gaps);
  }
  return verdict;
}

const char* outcome_name(CheckOutcome outcome) {
  switch (outcome) {
    case CheckOutcome::consistent:
      return "consistent";
    case CheckOutcome::incomplete:
      return "incomplete";
    case CheckOutcome::mismatch:
      return "mismatch";
  }
  OSTRAKA_UNREACHABLE("every outcome has a name");
}

const char* verdict_name(ReplicaVerdict verdict) {
  switch (verdict) {
    case ReplicaVerdict::unchecked:
      return "unchecked";
    case ReplicaVerdict::agrees:
      return "agrees";
    case ReplicaVerdict::disputed:
      return "disputed";
    case ReplicaVerdict::diverged:
      return "diverged";
  }
  OSTRAKA_UNREACHABLE("every verdict has a name");
}

}  // namespace ostraka::cluster
