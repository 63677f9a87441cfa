// The jobs that translate a Redis command into etcd commands, and what they share.
//
// Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "codec/etcd/messages.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kBadLease = "ERR a lease is a hexadecimal number other than 0";

// The Redis error for a command that the store has refused.
[[nodiscard]] std::string etcd_error_reply(const etcd::Reply& refusal);

// Sends a command in the name of the connection's user. The reply may be a refusal.
JobTask<etcd::Reply> send_to_etcd(JobContext* job, etcd::CommandKind kind, std::string request);

template <typename Response>
[[nodiscard]] JobResult<Response> etcd_response_in(const etcd::Reply& reply) {
  if (reply.error != etcd::Error::none) {
    return reject(etcd_error_reply(reply));
  }
  Response response;
  if (!etcd::read_protobuf(Response::kSchema, reply.body, &response).has_value()) {
    return reject(text::kBadResults);
  }
  return response;
}

// Like send_to_etcd(), but a refusal is an error.
template <typename Response>
JobTask<Response> call_etcd(JobContext* job, etcd::CommandKind kind, std::string request) {
  OSTRAKA_CO_ASSIGN(const etcd::Reply reply, co_await send_to_etcd(job, kind, std::move(request)));
  co_return etcd_response_in<Response>(reply);
}

inline JobTask<etcd::TxnResponse> call_etcd_txn(JobContext* job, const etcd::TxnRequest& txn,
                                                etcd::CommandKind kind = etcd::CommandKind::txn) {
  return call_etcd<etcd::TxnResponse>(job, kind, etcd::encode(txn));
}

// True if no key exists in the range.
[[nodiscard]] etcd::Compare is_absent(base::ByteView key, base::ByteView range_end = {});
// The first key in the response to a range, or the key that a put or a delete has replaced. Null if
// there is none.
[[nodiscard]] const etcd::KeyValue* key_in(const etcd::ResponseOp& response);
// The number of keys that the transaction has deleted.
[[nodiscard]] std::int64_t deleted_by(const etcd::TxnResponse& txn);
// The `range_end` for all keys with the prefix.
[[nodiscard]] std::string end_of_prefix(base::ByteView prefix);

// Leases are written in hexadecimal, as in etcdctl and in the keys of locks.
[[nodiscard]] std::optional<std::int64_t> parse_lease(base::ByteView word);
[[nodiscard]] std::string lease_text(std::int64_t lease);

JobTask<> run_etcd_read(JobContext* job, Arguments args);
JobTask<> run_etcd_set(JobContext* job, Arguments args);
JobTask<> run_etcd_batch(JobContext* job, Arguments args);
JobTask<> run_etcd_increment(JobContext* job, Arguments args);
JobTask<> run_etcd_listing(JobContext* job, Arguments args);
JobTask<> run_etcd_dbsize(JobContext* job, Arguments args);
JobTask<> run_etcd_lease(JobContext* job, Arguments args);
JobTask<> run_etcd_lock(JobContext* job, Arguments args);

}  // namespace ostraka::gateway::resp
