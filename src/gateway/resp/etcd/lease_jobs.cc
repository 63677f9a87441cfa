// Leases, locks and elections for Redis clients.
//
// A lock and an election use the keys of etcd's recipes, so Redis clients and etcd clients exclude
// each other: a contender puts NAME/LEASE with its lease, and the key with the lowest creation
// revision is the owner. That revision is the fencing token.
#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/etcd/etcd_job.h"

#include <limits>
#include <utility>
#include <variant>

namespace ostraka::gateway::resp {
namespace {

// The dispatcher's ACL check sees only the arguments. This checks a key that the job derives from
// them. Returns the error reply, or an empty string.
std::string derived_key_error(JobContext* job, base::ByteView key) {
  const bool only_deletes =
      job->id == CommandId::ostraka_unlock || job->id == CommandId::ostraka_lease;
  return key_permission_error(job->server, job->client, key, !only_deletes, is_write(job->id));
}

// The store answers lease_not_found for a lease that has ended, which Redis clients see as 0.
JobResult<> answer_lease_refusal(JobContext* job, const etcd::Reply& refusal) {
  if (refusal.error != etcd::Error::lease_not_found) {
    return reject(etcd_error_reply(refusal));
  }
  job->reply.integer(0);
  return {};
}

JobTask<> grant_lease(JobContext* job, base::ByteView word) {
  const auto seconds = codec::parse_resp_integer(word);
  if (!seconds || *seconds <= 0) {
    co_return reject(seconds ? invalid_expire("ostraka.lease") : text::kNotInteger);
  }
  const std::int64_t lease = job->server.prng.between(1, std::numeric_limits<std::int64_t>::max());
  const std::string request = etcd::encode(etcd::LeaseGrantRequest{.ttl = *seconds, .id = lease});
  OSTRAKA_CO_ASSIGN(const etcd::Reply reply,
                    co_await send_to_etcd(job, etcd::CommandKind::lease_grant, request));
  if (reply.error != etcd::Error::none) {
    co_return answer_lease_refusal(job, reply);
  }
  job->reply.bulk(lease_text(lease));
  co_return {};
}

JobTask<> renew_lease(JobContext* job, std::int64_t lease) {
  const std::string request = etcd::encode(etcd::LeaseKeepAliveRequest{.id = lease});
  OSTRAKA_CO_ASSIGN(const etcd::Reply reply,
                    co_await send_to_etcd(job, etcd::CommandKind::lease_keep_alive, request));
  if (reply.error != etcd::Error::none) {
    co_return answer_lease_refusal(job, reply);
  }
  OSTRAKA_CO_ASSIGN(const auto renewal, etcd_response_in<etcd::LeaseKeepAliveResponse>(reply));
  job->reply.integer(renewal.ttl);
  co_return {};
}

JobTask<etcd::Reply> describe_lease(JobContext* job, const etcd::LeaseTimeToLiveRequest& request) {
  return send_to_etcd(job, etcd::CommandKind::lease_time_to_live, etcd::encode(request));
}

JobTask<> answer_lease_ttl(JobContext* job, std::int64_t lease) {
  OSTRAKA_CO_ASSIGN(const etcd::Reply reply, co_await describe_lease(job, {.id = lease}));
  if (reply.error != etcd::Error::none) {
    co_return answer_lease_refusal(job, reply);
  }
  OSTRAKA_CO_ASSIGN(const auto found, etcd_response_in<etcd::LeaseTimeToLiveResponse>(reply));
  job->reply.integer(found.ttl < 0 ? -2 : found.ttl);
  co_return {};
}

JobTask<> revoke_lease(JobContext* job, std::int64_t lease) {
  // Revoking deletes the lease's keys, so the user's key patterns must allow that.
  if (!job->client.user->has_all_keys) {
    OSTRAKA_CO_ASSIGN(const etcd::Reply reply,
                      co_await describe_lease(job, {.id = lease, .keys = true}));
    if (reply.error != etcd::Error::none) {
      co_return answer_lease_refusal(job, reply);
    }
    OSTRAKA_CO_ASSIGN(const auto found, etcd_response_in<etcd::LeaseTimeToLiveResponse>(reply));
    for (const std::string& key : found.keys) {
      OSTRAKA_CO_TRY(reject_if(derived_key_error(job, key)));
    }
  }
  const std::string request = etcd::encode(etcd::LeaseRevokeRequest{.id = lease});
  OSTRAKA_CO_ASSIGN(const etcd::Reply reply,
                    co_await send_to_etcd(job, etcd::CommandKind::lease_revoke, request));
  if (reply.error != etcd::Error::none) {
    co_return answer_lease_refusal(job, reply);
  }
  job->reply.integer(1);
  co_return {};
}

etcd::RequestOp read_owner(const std::string& prefix, bool keys_only) {
  return {etcd::RangeRequest{.key = prefix,
                             .range_end = end_of_prefix(prefix),
                             .limit = 1,
                             .sort_order = etcd::SortOrder::ascend,
                             .sort_target = etcd::SortTarget::create,
                             .keys_only = keys_only}};
}

// Both branches end by reading the owner.
etcd::TxnRequest put_if(etcd::Compare condition, const etcd::PutRequest& entry,
                        const std::string& prefix) {
  const etcd::RequestOp owner = read_owner(prefix, /*keys_only=*/true);
  return {.compare = {std::move(condition)}, .success = {{entry}, owner}, .failure = {owner}};
}

JobTask<> answer_leader(JobContext* job, std::string prefix) {
  etcd::TxnRequest txn;
  txn.success.push_back(read_owner(prefix, /*keys_only=*/false));
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse result,
                    co_await call_etcd_txn(job, txn, etcd::CommandKind::read_txn));
  if (result.responses.empty()) {
    co_return reject(text::kBadResults);
  }
  const etcd::KeyValue* const leader = key_in(result.responses.back());
  if (leader == nullptr) {
    job->reply.null_array();
    co_return {};
  }
  OSTRAKA_CO_TRY(reject_if(derived_key_error(job, leader->key)));
  job->reply.array(2);
  job->reply.bulk(leader->value);
  job->reply.integer(leader->create_revision);
  co_return {};
}

}  // namespace

JobTask<> run_etcd_lease(JobContext* job, Arguments args) {
  job->needs_latest = true;
  if (equals_ignoring_case(args[1], "grant")) {
    co_return co_await grant_lease(job, args[2]);
  }
  const auto subcommand = equals_ignoring_case(args[1], "renew")    ? renew_lease
                          : equals_ignoring_case(args[1], "revoke") ? revoke_lease
                          : equals_ignoring_case(args[1], "ttl")    ? answer_lease_ttl
                                                                    : nullptr;
  if (subcommand == nullptr) {
    co_return reject(text::kSyntax);
  }
  const std::optional<std::int64_t> lease = parse_lease(args[2]);
  if (!lease) {
    co_return reject(kBadLease);
  }
  co_return co_await subcommand(job, *lease);
}

// OSTRAKA.LOCK, OSTRAKA.UNLOCK, OSTRAKA.CAMPAIGN and OSTRAKA.LEADER. Each is one Txn.
JobTask<> run_etcd_lock(JobContext* job, Arguments args) {
  const std::string prefix = std::string(args[1]) + '/';
  if (job->id == CommandId::ostraka_leader) {
    co_return co_await answer_leader(job, prefix);
  }
  const std::optional<std::int64_t> lease = parse_lease(args[2]);
  if (!lease) {
    co_return reject(kBadLease);
  }
  const std::string key = prefix + lease_text(*lease);
  OSTRAKA_CO_TRY(reject_if(derived_key_error(job, key)));
  etcd::TxnRequest txn;
  etcd::PutRequest entry{.key = key, .lease = *lease};
  if (job->id == CommandId::ostraka_unlock) {
    txn.success.push_back({etcd::DeleteRangeRequest{.key = key}});
  } else if (job->id == CommandId::ostraka_campaign) {
    entry.value = args[3];
    // Puts unless the key has this value. The comparison is false if the key is absent.
    txn = put_if({.target = etcd::CompareTarget::value, .key = key, .value = entry.value}, entry,
                 prefix);
    txn.success.swap(txn.failure);
  } else if (args.size() == 3) {
    txn = put_if(is_absent(prefix, end_of_prefix(prefix)), entry, prefix);
  } else if (args.size() == 4 && equals_ignoring_case(args[3], "queue")) {
    txn = put_if(is_absent(key), entry, prefix);
  } else {
    co_return reject(text::kSyntax);
  }
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse result, co_await call_etcd_txn(job, txn));
  if (result.responses.empty()) {
    co_return reject(text::kBadResults);
  }
  const etcd::KeyValue* const owner = key_in(result.responses.back());
  if (const auto* removal = std::get_if<etcd::DeleteRangeResponse>(&result.responses[0].response)) {
    job->reply.integer(removal->deleted);
  } else if (owner != nullptr && owner->key == key) {
    job->reply.integer(owner->create_revision);
  } else {
    job->reply.null();
  }
  co_return {};
}

}  // namespace ostraka::gateway::resp
