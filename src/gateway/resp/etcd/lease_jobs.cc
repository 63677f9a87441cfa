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

// The dispatcher's ACL check sees only the arguments. This checks a key that `command` derives from
// them. Returns the error reply, or an empty string.
std::string derived_key_error(JobContext& context, CommandId command, base::ByteView key) {
  const bool only_deletes =
      command == CommandId::ostraka_unlock || command == CommandId::ostraka_lease;
  return key_permission_error(context.server, context.client, key, !only_deletes,
                              is_write(command));
}

class EtcdLeaseJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    if (equals_ignoring_case(args[1], "grant")) {
      return grant(context, args[2]);
    }
    if (equals_ignoring_case(args[1], "renew")) {
      step_ = Step::renewing;
    } else if (equals_ignoring_case(args[1], "revoke")) {
      step_ = context.client.user->has_all_keys ? Step::revoking : Step::listing_keys;
    } else if (equals_ignoring_case(args[1], "ttl")) {
      step_ = Step::reading_ttl;
    } else {
      return fail(context, text::kSyntax);
    }
    lease_ = parse_lease(args[2]).value_or(0);
    return lease_ != 0 ? ask(context) : fail(context, kBadLease);
  }

  [[nodiscard]] bool needs_latest() const override { return true; }

 private:
  enum class Step : std::uint8_t { granting, renewing, listing_keys, revoking, reading_ttl };

  JobNext grant(JobContext& context, base::ByteView word) {
    const auto seconds = codec::parse_resp_integer(word);
    if (!seconds || *seconds <= 0) {
      return fail(context, seconds ? invalid_expire("ostraka.lease") : text::kNotInteger);
    }
    lease_ = context.server.prng.between(1, std::numeric_limits<std::int64_t>::max());
    return send(context, etcd::CommandKind::lease_grant,
                etcd::encode(etcd::LeaseGrantRequest{.ttl = *seconds, .id = lease_}));
  }

  JobNext ask(JobContext& context) {
    if (step_ == Step::renewing) {
      return send(context, etcd::CommandKind::lease_keep_alive,
                  etcd::encode(etcd::LeaseKeepAliveRequest{.id = lease_}));
    }
    if (step_ == Step::revoking) {
      return send(context, etcd::CommandKind::lease_revoke,
                  etcd::encode(etcd::LeaseRevokeRequest{.id = lease_}));
    }
    return send(context, etcd::CommandKind::lease_time_to_live,
                etcd::encode(etcd::LeaseTimeToLiveRequest{.id = lease_,
                                                          .keys = step_ == Step::listing_keys}));
  }

  JobNext on_response(JobContext& context, base::ByteView body) override {
    if (step_ == Step::granting) {
      context.reply.bulk(lease_text(lease_));
    } else if (step_ == Step::revoking) {
      context.reply.integer(1);
    } else if (step_ == Step::renewing) {
      if (etcd::LeaseKeepAliveResponse renewal; unpack(context, body, renewal)) {
        context.reply.integer(renewal.ttl);
      }
    } else if (etcd::LeaseTimeToLiveResponse lease; unpack(context, body, lease)) {
      if (step_ == Step::listing_keys) {
        return revoke_if_permitted(context, lease);
      }
      context.reply.integer(lease.ttl < 0 ? -2 : lease.ttl);
    }
    return JobNext::done;
  }

  // Revoking deletes the lease's keys, so the user's key patterns must allow that.
  JobNext revoke_if_permitted(JobContext& context, const etcd::LeaseTimeToLiveResponse& lease) {
    for (const std::string& key : lease.keys) {
      if (const std::string error = derived_key_error(context, id(), key); !error.empty()) {
        return fail(context, error);
      }
    }
    step_ = Step::revoking;
    return ask(context);
  }

  JobNext on_refusal(JobContext& context, const etcd::Reply& refusal) override {
    if (refusal.error != etcd::Error::lease_not_found) {
      return EtcdJob::on_refusal(context, refusal);
    }
    context.reply.integer(0);
    return JobNext::done;
  }

  Step step_ = Step::granting;
  std::int64_t lease_ = 0;
};

// OSTRAKA.LOCK, OSTRAKA.UNLOCK, OSTRAKA.CAMPAIGN and OSTRAKA.LEADER. Each is one Txn.
class EtcdLockJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    prefix_ = std::string(args[1]) + '/';
    etcd::TxnRequest txn;
    if (id() == CommandId::ostraka_leader) {
      txn.success.push_back(read_owner());
      return send(context, etcd::CommandKind::read_txn, etcd::encode(txn));
    }
    const std::optional<std::int64_t> lease = parse_lease(args[2]);
    if (!lease) {
      return fail(context, kBadLease);
    }
    key_ = prefix_ + lease_text(*lease);
    if (const std::string error = derived_key_error(context, id(), key_); !error.empty()) {
      return fail(context, error);
    }
    etcd::PutRequest entry{.key = key_, .lease = *lease};
    if (id() == CommandId::ostraka_unlock) {
      txn.success.push_back({etcd::DeleteRangeRequest{.key = key_}});
    } else if (id() == CommandId::ostraka_campaign) {
      entry.value = args[3];
      txn = put_unless(has_value(entry.value), entry);
    } else if (args.size() == 3) {
      txn = put_if(is_absent(prefix_, end_of_prefix(prefix_)), entry);
    } else if (args.size() == 4 && equals_ignoring_case(args[3], "queue")) {
      txn = put_if(is_absent(key_), entry);
    } else {
      return fail(context, text::kSyntax);
    }
    return send(context, etcd::CommandKind::txn, etcd::encode(txn));
  }

 private:
  [[nodiscard]] etcd::RequestOp read_owner() const {
    return {etcd::RangeRequest{.key = prefix_,
                               .range_end = end_of_prefix(prefix_),
                               .limit = 1,
                               .sort_order = etcd::SortOrder::ascend,
                               .sort_target = etcd::SortTarget::create,
                               .keys_only = id() != CommandId::ostraka_leader}};
  }

  // False if the key is absent.
  [[nodiscard]] etcd::Compare has_value(const std::string& value) const {
    return {.target = etcd::CompareTarget::value, .key = key_, .value = value};
  }

  // Both branches end by reading the owner.
  [[nodiscard]] etcd::TxnRequest put_if(etcd::Compare condition,
                                        const etcd::PutRequest& entry) const {
    return {.compare = {std::move(condition)},
            .success = {{entry}, read_owner()},
            .failure = {read_owner()}};
  }

  [[nodiscard]] etcd::TxnRequest put_unless(etcd::Compare condition,
                                            const etcd::PutRequest& entry) const {
    etcd::TxnRequest txn = put_if(std::move(condition), entry);
    txn.success.swap(txn.failure);
    return txn;
  }

  JobNext on_response(JobContext& context, base::ByteView body) override {
    etcd::TxnResponse txn;
    if (!unpack(context, body, txn)) {
      return JobNext::done;
    }
    if (txn.responses.empty()) {
      return fail(context, text::kBadResults);
    }
    const etcd::KeyValue* const owner = key_in(txn.responses.back());
    if (const auto* removal = std::get_if<etcd::DeleteRangeResponse>(&txn.responses[0].response)) {
      context.reply.integer(removal->deleted);
    } else if (id() == CommandId::ostraka_leader) {
      return answer_leader(context, owner);
    } else if (owner != nullptr && owner->key == key_) {
      context.reply.integer(owner->create_revision);
    } else {
      context.reply.null();
    }
    return JobNext::done;
  }

  static JobNext answer_leader(JobContext& context, const etcd::KeyValue* leader) {
    if (leader == nullptr) {
      context.reply.null_array();
      return JobNext::done;
    }
    if (const std::string error =
            derived_key_error(context, CommandId::ostraka_leader, leader->key);
        !error.empty()) {
      return fail(context, error);
    }
    context.reply.array(2);
    context.reply.bulk(leader->value);
    context.reply.integer(leader->create_revision);
    return JobNext::done;
  }

  std::string prefix_;
  std::string key_;  // of this contender
};

}  // namespace

std::unique_ptr<Job> make_etcd_lease_job(CommandId id) {
  return std::make_unique<EtcdLeaseJob>(id);
}

std::unique_ptr<Job> make_etcd_lock_job(CommandId id) { return std::make_unique<EtcdLockJob>(id); }

}  // namespace ostraka::gateway::resp
