// The string and key commands of an etcd keyspace.
#include "codec/resp/resp_number.h"
#include "gateway/resp/etcd/etcd_job.h"
#include "gateway/resp/types/string/conditional_strings.h"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <map>
#include <utility>
#include <variant>

namespace ostraka::gateway::resp {
namespace {

// In every round one of the competing clients succeeds.
constexpr std::uint32_t kIncrementAttemptsMax = 256;

void write_value(const etcd::KeyValue* found, codec::RespWriter& reply) {
  if (found != nullptr) {
    reply.bulk(found->value);
  } else {
    reply.null();
  }
}

const etcd::KeyValue* first_key_in(const etcd::TxnResponse& txn) {
  return txn.responses.empty() ? nullptr : key_in(txn.responses.front());
}

// GET, MGET, EXISTS, STRLEN, TYPE and TTL. All keys are read at one revision.
class EtcdReadJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    const bool needs_values =
        id() == CommandId::get || id() == CommandId::mget || id() == CommandId::strlen;
    etcd::TxnRequest txn;
    for (const base::ByteView key : args.subspan(1)) {
      txn.success.push_back(
          {etcd::RangeRequest{.key = std::string(key), .keys_only = !needs_values}});
    }
    return send(context, etcd::CommandKind::read_txn, etcd::encode(txn));
  }

 private:
  JobNext on_response(JobContext& context, base::ByteView body) override {
    if (reads_lease_) {
      return answer_ttl(context, body);
    }
    etcd::TxnResponse txn;
    if (!unpack(context, body, txn)) {
      return JobNext::done;
    }
    const etcd::KeyValue* const found = first_key_in(txn);
    if (id() == CommandId::get) {
      write_value(found, context.reply);
    } else if (id() == CommandId::mget) {
      context.reply.array(txn.responses.size());
      for (const etcd::ResponseOp& response : txn.responses) {
        write_value(key_in(response), context.reply);
      }
    } else if (id() == CommandId::exists) {
      context.reply.integer(std::ranges::count_if(
          txn.responses, [](const etcd::ResponseOp& each) { return key_in(each) != nullptr; }));
    } else if (id() == CommandId::strlen) {
      context.reply.integer(found != nullptr ? static_cast<std::int64_t>(found->value.size()) : 0);
    } else if (id() == CommandId::type) {
      context.reply.simple(found != nullptr ? "string" : "none");
    } else if (found == nullptr || found->lease == 0) {
      context.reply.integer(found == nullptr ? -2 : -1);
    } else {
      reads_lease_ = true;
      return send(context, etcd::CommandKind::lease_time_to_live,
                  etcd::encode(etcd::LeaseTimeToLiveRequest{.id = found->lease}));
    }
    return JobNext::done;
  }

  // If the lease has ended since the key was read, so has the key.
  static JobNext answer_ttl(JobContext& context, base::ByteView body) {
    if (etcd::LeaseTimeToLiveResponse lease; unpack(context, body, lease)) {
      context.reply.integer(lease.ttl < 0 ? -2 : lease.ttl);
    }
    return JobNext::done;
  }

  bool reads_lease_ = false;
};

// SET and SETNX.
class EtcdSetJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    only_new_ = id() == CommandId::setnx;
    if (const std::string_view error = read_options(args); !error.empty()) {
      return fail(context, error);
    }
    etcd::TxnRequest txn;
    txn.success.push_back({etcd::PutRequest{.key = std::string(args[1]),
                                            .value = std::string(args[2]),
                                            .lease = lease_,
                                            .prev_kv = returns_old_}});
    if (only_new_ || only_existing_) {
      txn.compare.push_back(is_absent(args[1]));
      txn.compare.back().result =
          only_new_ ? etcd::CompareResult::equal : etcd::CompareResult::not_equal;
      if (returns_old_) {
        txn.failure.push_back({etcd::RangeRequest{.key = std::string(args[1])}});
      }
    }
    return send(context, etcd::CommandKind::txn, etcd::encode(txn));
  }

 private:
  // Returns the error reply, or an empty string.
  std::string_view read_options(Arguments args) {
    for (std::size_t i = 3; i < args.size(); ++i) {
      const auto is = [word = args[i]](base::ByteView name) {
        return equals_ignoring_case(word, name);
      };
      if (is("nx") && !only_existing_) {
        only_new_ = true;
      } else if (is("xx") && !only_new_) {
        only_existing_ = true;
      } else if (is("get")) {
        returns_old_ = true;
      } else if (is("lease") && i + 1 < args.size()) {
        lease_ = parse_lease(args[++i]).value_or(0);
        if (lease_ == 0) {
          return kBadLease;
        }
      } else if (comparison_named(args[i]).has_value()) {
        return "ERR SET cannot compare values in an etcd keyspace: use Txn of the etcd API";
      } else if (is("ex") || is("px") || is("exat") || is("pxat") || is("keepttl")) {
        return "ERR keys of an etcd keyspace expire only with a lease: use OSTRAKA.LEASE GRANT, "
               "and "
               "SET with LEASE";
      } else {
        return text::kSyntax;
      }
    }
    return {};
  }

  JobNext on_response(JobContext& context, base::ByteView body) override {
    etcd::TxnResponse txn;
    if (!unpack(context, body, txn)) {
      return JobNext::done;
    }
    if (id() == CommandId::setnx) {
      context.reply.integer(txn.succeeded ? 1 : 0);
    } else if (returns_old_) {
      write_value(first_key_in(txn), context.reply);
    } else if (txn.succeeded) {
      context.reply.simple("OK");
    } else {
      context.reply.null();
    }
    return JobNext::done;
  }

  bool only_new_ = false;
  bool only_existing_ = false;
  bool returns_old_ = false;
  std::int64_t lease_ = 0;
};

// MSET, DEL, UNLINK and GETDEL.
class EtcdBatchJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    etcd::TxnRequest txn;
    if (id() != CommandId::mset) {
      for (const base::ByteView key : args.subspan(1)) {
        txn.success.push_back({etcd::DeleteRangeRequest{.key = std::string(key),
                                                        .prev_kv = id() == CommandId::getdel}});
      }
      return send(context, etcd::CommandKind::txn, etcd::encode(txn));
    }
    if (args.size() % 2 == 0) {
      return fail(context, wrong_arity("mset"));
    }
    // A Txn must not put a key twice. As in Redis, the last value counts.
    std::map<base::ByteView, std::size_t> last_position;
    for (std::size_t i = 1; i < args.size(); i += 2) {
      last_position[args[i]] = i;
    }
    for (std::size_t i = 1; i < args.size(); i += 2) {
      if (last_position[args[i]] == i) {
        txn.success.push_back(
            {etcd::PutRequest{.key = std::string(args[i]), .value = std::string(args[i + 1])}});
      }
    }
    return send(context, etcd::CommandKind::txn, etcd::encode(txn));
  }

 private:
  JobNext on_response(JobContext& context, base::ByteView body) override {
    etcd::TxnResponse txn;
    if (!unpack(context, body, txn)) {
      return JobNext::done;
    }
    if (id() == CommandId::mset) {
      context.reply.simple("OK");
    } else if (id() == CommandId::getdel) {
      write_value(first_key_in(txn), context.reply);
    } else {
      std::int64_t deleted = 0;
      for (const etcd::ResponseOp& each : txn.responses) {
        const auto* const removal = std::get_if<etcd::DeleteRangeResponse>(&each.response);
        deleted += removal != nullptr ? removal->deleted : 0;
      }
      context.reply.integer(deleted);
    }
    return JobNext::done;
  }
};

// INCR, INCRBY, DECR and DECRBY. Each attempt puts the sum if the key is unchanged, and otherwise
// reads the key for the next attempt. The first attempt assumes that the key is absent.
class EtcdIncrementJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    key_ = args[1];
    const auto amount = codec::parse_resp_integer(args.size() > 2 ? args[2] : "1");
    if (!amount) {
      return fail(context, text::kNotInteger);
    }
    const bool subtracts = id() == CommandId::decr || id() == CommandId::decrby;
    if (subtracts && *amount == std::numeric_limits<std::int64_t>::min()) {
      return fail(context, "ERR decrement would overflow");
    }
    step_ = subtracts ? -*amount : *amount;
    return attempt(context, nullptr);
  }

 private:
  JobNext attempt(JobContext& context, const etcd::KeyValue* current) {
    const auto number = codec::parse_resp_integer(current != nullptr ? current->value : "0");
    if (!number) {
      return fail(context, text::kNotInteger);
    }
    if (__builtin_add_overflow(*number, step_, &sum_)) {
      return fail(context, text::kOverflow);
    }
    etcd::TxnRequest txn;
    txn.compare.push_back({.target = etcd::CompareTarget::mod,
                           .key = key_,
                           .mod_revision = current != nullptr ? current->mod_revision : 0});
    // The key keeps its lease, as a Redis key keeps its TTL.
    txn.success.push_back({etcd::PutRequest{
        .key = key_, .value = std::to_string(sum_), .ignore_lease = current != nullptr}});
    txn.failure.push_back({etcd::RangeRequest{.key = key_}});
    return send(context, etcd::CommandKind::txn, etcd::encode(txn));
  }

  JobNext on_response(JobContext& context, base::ByteView body) override {
    etcd::TxnResponse txn;
    if (!unpack(context, body, txn)) {
      return JobNext::done;
    }
    if (txn.succeeded) {
      context.reply.integer(sum_);
      return JobNext::done;
    }
    return ++attempts_ < kIncrementAttemptsMax ? attempt(context, first_key_in(txn))
                                               : fail(context, text::kTooManyConflicts);
  }

  std::string key_;
  std::int64_t step_ = 0;
  std::int64_t sum_ = 0;
  std::uint32_t attempts_ = 0;
};

}  // namespace

std::unique_ptr<Job> make_etcd_read_job(CommandId id) { return std::make_unique<EtcdReadJob>(id); }

std::unique_ptr<Job> make_etcd_set_job(CommandId id) { return std::make_unique<EtcdSetJob>(id); }

std::unique_ptr<Job> make_etcd_batch_job(CommandId id) {
  return std::make_unique<EtcdBatchJob>(id);
}

std::unique_ptr<Job> make_etcd_increment_job(CommandId id) {
  return std::make_unique<EtcdIncrementJob>(id);
}

}  // namespace ostraka::gateway::resp
