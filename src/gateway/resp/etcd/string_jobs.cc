// The string and key commands of an etcd keyspace.
#include "codec/resp/resp_number.h"
#include "gateway/resp/command/argument_cursor.h"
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

// The store adds to a number itself.
constexpr model::ClusterVersion kClusterVersionEtcdIncrement{7};
// Below that version. In every round one of the competing clients succeeds.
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

struct EtcdSetOptions {
  // Returns the error reply, or an empty string.
  std::string read(Arguments args) {
    ArgumentCursor in(args.subspan(3));
    while (in.has_more()) {
      if (!only_existing && in.take("nx")) {
        only_new = true;
      } else if (!only_new && in.take("xx")) {
        only_existing = true;
      } else if (in.take("get")) {
        returns_old = true;
      } else if (in.take("lease", 1)) {
        lease = in.value_of(parse_lease(in.word()), kBadLease);
      } else if (comparison_named(in.peek()).has_value()) {
        in.fail("ERR SET cannot compare values in an etcd keyspace: use Txn of the etcd API");
      } else if (in.is("ex") || in.is("px") || in.is("exat") || in.is("pxat") || in.is("keepttl")) {
        in.fail(
            "ERR keys of an etcd keyspace expire only with a lease: use OSTRAKA.LEASE GRANT, and "
            "SET with LEASE");
      } else {
        in.fail();
      }
    }
    return in.error();
  }

  bool only_new = false;
  bool only_existing = false;
  bool returns_old = false;
  std::int64_t lease = 0;
};

// The sum of the key's number and the step, or the error reply. An absent key counts as 0.
JobResult<std::int64_t> sum_with(const etcd::KeyValue* current, std::int64_t step) {
  const auto number = codec::parse_resp_integer(current != nullptr ? current->value : "0");
  if (!number) {
    return reject(text::kNotInteger);
  }
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*number, step, &sum)) {
    return reject(text::kOverflow);
  }
  return sum;
}

JobTask<> increment_in_store(JobContext* job, std::string key, std::int64_t step) {
  const etcd::PutRequest request{
      .key = std::move(key), .value = std::to_string(step), .prev_kv = true};
  OSTRAKA_CO_ASSIGN(const auto result,
                    co_await call_etcd<etcd::TxnResponse>(job, etcd::CommandKind::increment,
                                                          etcd::encode(request)));
  if (result.responses.empty()) {
    co_return reject(text::kNotInteger);
  }
  OSTRAKA_CO_ASSIGN(const std::int64_t sum, sum_with(first_key_in(result), step));
  job->reply.integer(sum);
  co_return {};
}

}  // namespace

// GET, MGET, EXISTS, STRLEN, TYPE and TTL. All keys are read at one revision.
JobTask<> run_etcd_read(JobContext* job, Arguments args) {
  const bool needs_values =
      job->id == CommandId::get || job->id == CommandId::mget || job->id == CommandId::strlen;
  etcd::TxnRequest txn;
  for (const base::ByteView key : args.subspan(1)) {
    txn.success.push_back(
        {etcd::RangeRequest{.key = std::string(key), .keys_only = !needs_values}});
  }
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse result,
                    co_await call_etcd_txn(job, txn, etcd::CommandKind::read_txn));
  const etcd::KeyValue* const found = first_key_in(result);
  if (job->id == CommandId::get) {
    write_value(found, job->reply);
  } else if (job->id == CommandId::mget) {
    job->reply.array(result.responses.size());
    for (const etcd::ResponseOp& response : result.responses) {
      write_value(key_in(response), job->reply);
    }
  } else if (job->id == CommandId::exists) {
    job->reply.integer(std::ranges::count_if(
        result.responses, [](const etcd::ResponseOp& each) { return key_in(each) != nullptr; }));
  } else if (job->id == CommandId::strlen) {
    job->reply.integer(found != nullptr ? static_cast<std::int64_t>(found->value.size()) : 0);
  } else if (job->id == CommandId::type) {
    job->reply.simple(found != nullptr ? "string" : "none");
  } else if (found == nullptr || found->lease == 0) {
    job->reply.integer(found == nullptr ? -2 : -1);
  } else {
    const etcd::LeaseTimeToLiveRequest request{.id = found->lease};
    OSTRAKA_CO_ASSIGN(const auto lease,
                      co_await call_etcd<etcd::LeaseTimeToLiveResponse>(
                          job, etcd::CommandKind::lease_time_to_live, etcd::encode(request)));
    // If the lease has ended since the key was read, so has the key.
    job->reply.integer(lease.ttl < 0 ? -2 : lease.ttl);
  }
  co_return {};
}

// SET and SETNX.
JobTask<> run_etcd_set(JobContext* job, Arguments args) {
  EtcdSetOptions options{.only_new = job->id == CommandId::setnx};
  OSTRAKA_CO_TRY(reject_if(options.read(args)));
  etcd::TxnRequest txn;
  txn.success.push_back({etcd::PutRequest{.key = std::string(args[1]),
                                          .value = std::string(args[2]),
                                          .lease = options.lease,
                                          .prev_kv = options.returns_old}});
  if (options.only_new || options.only_existing) {
    txn.compare.push_back(is_absent(args[1]));
    txn.compare.back().result =
        options.only_new ? etcd::CompareResult::equal : etcd::CompareResult::not_equal;
    if (options.returns_old) {
      txn.failure.push_back({etcd::RangeRequest{.key = std::string(args[1])}});
    }
  }
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse result, co_await call_etcd_txn(job, txn));
  if (job->id == CommandId::setnx) {
    job->reply.integer(result.succeeded ? 1 : 0);
  } else if (options.returns_old) {
    write_value(first_key_in(result), job->reply);
  } else if (result.succeeded) {
    job->reply.simple("OK");
  } else {
    job->reply.null();
  }
  co_return {};
}

// MSET, DEL, UNLINK and GETDEL.
JobTask<> run_etcd_batch(JobContext* job, Arguments args) {
  etcd::TxnRequest txn;
  if (job->id != CommandId::mset) {
    for (const base::ByteView key : args.subspan(1)) {
      txn.success.push_back({etcd::DeleteRangeRequest{.key = std::string(key),
                                                      .prev_kv = job->id == CommandId::getdel}});
    }
  } else if (args.size() % 2 == 0) {
    co_return reject(wrong_arity("mset"));
  } else {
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
  }
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse result, co_await call_etcd_txn(job, txn));
  if (job->id == CommandId::mset) {
    job->reply.simple("OK");
  } else if (job->id == CommandId::getdel) {
    write_value(first_key_in(result), job->reply);
  } else {
    job->reply.integer(deleted_by(result));
  }
  co_return {};
}

// INCR, INCRBY, DECR and DECRBY. In an older cluster, each attempt puts the sum if the key is
// unchanged, and otherwise reads the key for the next attempt. The first attempt assumes that the
// key is absent.
JobTask<> run_etcd_increment(JobContext* job, Arguments args) {
  const std::string key(args[1]);
  const auto amount = codec::parse_resp_integer(args.size() > 2 ? args[2] : "1");
  if (!amount) {
    co_return reject(text::kNotInteger);
  }
  const bool subtracts = job->id == CommandId::decr || job->id == CommandId::decrby;
  if (subtracts && *amount == std::numeric_limits<std::int64_t>::min()) {
    co_return reject("ERR decrement would overflow");
  }
  const std::int64_t step = subtracts ? -*amount : *amount;
  if (job->server.info.cluster_version() >= kClusterVersionEtcdIncrement) {
    co_return co_await increment_in_store(job, key, step);
  }
  etcd::TxnResponse result;
  for (std::uint32_t attempt = 0; attempt < kIncrementAttemptsMax; ++attempt) {
    const etcd::KeyValue* const current = first_key_in(result);
    OSTRAKA_CO_ASSIGN(const std::int64_t sum, sum_with(current, step));
    etcd::TxnRequest txn;
    txn.compare.push_back({.target = etcd::CompareTarget::mod,
                           .key = key,
                           .mod_revision = current != nullptr ? current->mod_revision : 0});
    // The key keeps its lease, as a Redis key keeps its TTL.
    txn.success.push_back({etcd::PutRequest{
        .key = key, .value = std::to_string(sum), .ignore_lease = current != nullptr}});
    txn.failure.push_back({etcd::RangeRequest{.key = key}});
    OSTRAKA_CO_ASSIGN(result, co_await call_etcd_txn(job, txn));
    if (result.succeeded) {
      job->reply.integer(sum);
      co_return {};
    }
  }
  co_return reject(text::kTooManyConflicts);
}

}  // namespace ostraka::gateway::resp
