#include "gateway/resp/etcd/etcd_job.h"

#include "base/assert.h"
#include "base/glob.h"
#include "codec/command/operation.h"
#include "gateway/resp/acl/authentication.h"

#include <fmt/format.h>

#include <charconv>
#include <cstddef>
#include <variant>

namespace ostraka::gateway::resp {
namespace {

// The limit of the etcd API. A larger value could exceed what etcd clients and watches expect.
constexpr std::size_t kEtcdRequestBytesMax = std::size_t{3} << 19;

std::string_view reply_prefix_of(etcd::Error error) {
  if (error == etcd::Error::permission_denied) {
    return "NOPERM";
  }
  return error == etcd::Error::loading || error == etcd::Error::no_leader ? "TRYAGAIN" : "ERR";
}

}  // namespace

JobTask<etcd::Reply> send_to_etcd(JobContext* job, etcd::CommandKind kind, std::string request) {
  if (request.size() > kEtcdRequestBytesMax) {
    co_return reject("ERR " + std::string(etcd::text_of(etcd::Error::request_too_large)));
  }
  const std::string command = etcd::encode_shard_command(
      job->client.database.keyspace, {.kind = kind,
                                      .caller = {.user = std::string(user_name_of(job->client))},
                                      .request = request});
  codec::Operation operation;
  const bool has_operation = codec::CommandReader(command).next(operation).value_or(false);
  OSTRAKA_ASSERT(has_operation, "an etcd command is one operation");
  job->call.add(operation);
  const base::ByteView results = co_await job->submit();
  const base::Result<etcd::Reply> reply = etcd::decode_shard_results(results);
  if (!reply.has_value()) {
    co_return reject(
        error_reply(reply.error(), is_write(job->id) ? Effect::may_write : Effect::read_only));
  }
  co_return *reply;
}

std::string etcd_error_reply(const etcd::Reply& refusal) {
  return fmt::format("{} {}{}{}", reply_prefix_of(refusal.error), etcd::text_of(refusal.error),
                     refusal.body.empty() ? "" : ": ", refusal.body);
}

etcd::Compare is_absent(base::ByteView key, base::ByteView range_end) {
  return {.target = etcd::CompareTarget::create,
          .key = std::string(key),
          .create_revision = 0,
          .range_end = std::string(range_end)};
}

const etcd::KeyValue* key_in(const etcd::ResponseOp& response) {
  if (const auto* range = std::get_if<etcd::RangeResponse>(&response.response)) {
    return range->kvs.empty() ? nullptr : &range->kvs.front();
  }
  if (const auto* removal = std::get_if<etcd::DeleteRangeResponse>(&response.response)) {
    return removal->prev_kvs.empty() ? nullptr : &removal->prev_kvs.front();
  }
  const auto* put = std::get_if<etcd::PutResponse>(&response.response);
  return put != nullptr && put->prev_kv ? &*put->prev_kv : nullptr;
}

std::int64_t deleted_by(const etcd::TxnResponse& txn) {
  std::int64_t deleted = 0;
  for (const etcd::ResponseOp& each : txn.responses) {
    const auto* const removal = std::get_if<etcd::DeleteRangeResponse>(&each.response);
    deleted += removal != nullptr ? removal->deleted : 0;
  }
  return deleted;
}

std::string end_of_prefix(base::ByteView prefix) {
  const std::string end = base::prefix_end(prefix);
  return end.empty() ? std::string(1, '\0') : end;
}

std::optional<std::int64_t> parse_lease(base::ByteView word) {
  std::int64_t lease = 0;
  const char* const end = word.data() + word.size();
  const auto parsed = std::from_chars(word.data(), end, lease, 16);
  return parsed.ec == std::errc() && parsed.ptr == end && lease != 0 ? std::optional(lease)
                                                                     : std::nullopt;
}

std::string lease_text(std::int64_t lease) { return fmt::format("{:x}", lease); }

}  // namespace ostraka::gateway::resp
