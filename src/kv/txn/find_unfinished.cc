#include "kv/txn/find_unfinished.h"

#include "codec/txn/transaction.h"

#include <string>
#include <vector>

namespace ostraka::kv {

Unfinished find_unfinished(const ShardState& state, base::WallTime now, std::size_t max) {
  Unfinished found;
  const Claims& claims = state.claims;
  found.is_anything_left = claims.has_claims() || !claims.decisions().empty();
  if (state.meta.extent.frozen() ||
      (claims.has_claims() && !state.meta.extent.bounds().has_value())) {
    return found;  // the neighbour takes all of it, or it is looked at again after the thaw
  }
  const std::int64_t overdue = now.as_milliseconds() - codec::kClaimLeaseMs;
  for (const auto& row : claims.queues().all()) {
    for (const KeyClaim& claim : row->value) {
      if (claim.heard_ms > overdue ||
          (claims.seal().has_value() && claims.seal()->id == claim.id.view())) {
        continue;  // the latter ends with the seal
      }
      auto& kind = claim.is_staged() ? found.staged : found.lapsed;
      const std::string who(claim.is_staged() ? claim.name.view() : claim.id.view());
      if (kind.size() < max || kind.contains(who)) {
        kind[who].push_back({.keyspace = state.meta.extent.bounds()->keyspace, .key = row->key});
      }
    }
  }
  if (const std::optional<KeyClaim>& seal = claims.seal();
      seal.has_value() && seal->heard_ms <= now.as_milliseconds() - codec::kSealLeaseMs) {
    const model::ShardBounds& bounds = *state.meta.extent.bounds();
    found.staged[std::string(seal->name.view())].push_back(
        {.keyspace = bounds.keyspace, .key = bounds.lower});
  }
  for (const auto& row : claims.decisions().all()) {
    const Decision& decision = row->value;
    if (decision.taken_ms > overdue || found.committed.size() + found.aborted.size() >= max) {
      continue;
    }
    if (decision.is_committed) {
      found.committed[decision.name] = {
          .keys = codec::decode_key_names(decision.keys).value_or(std::vector<codec::KeyName>()),
          .moment = decision.moment};
    } else if (const auto name = codec::decode_name(decision.name);
               name.has_value() && name->deadline_ms < now.as_milliseconds()) {
      found.aborted.push_back(decision.name);
    }
  }
  return found;
}

}  // namespace ostraka::kv
