// The base class of the jobs that translate a Redis command into etcd commands.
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
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

inline constexpr std::string_view kBadLease = "ERR a lease is a hexadecimal number other than 0";

class EtcdJob : public Job {
 public:
  explicit EtcdJob(CommandId id) : id_(id) {}

  JobNext resume(JobContext& context, base::ByteView results) final;

 protected:
  // Receives the response to a successful command.
  [[nodiscard]] virtual JobNext on_response(JobContext& context, base::ByteView body) = 0;
  // Replies with the store's refusal.
  [[nodiscard]] virtual JobNext on_refusal(JobContext& context, const etcd::Reply& refusal);

  // Sends a command in the name of the connection's user.
  [[nodiscard]] static JobNext send(JobContext& context, etcd::CommandKind kind,
                                    base::ByteView request);
  [[nodiscard]] static JobNext fail(JobContext& context, std::string_view error);

  // Returns false after writing an error reply.
  template <typename Message>
  [[nodiscard]] static bool unpack(JobContext& context, base::ByteView body, Message& message) {
    const bool is_valid = etcd::read_protobuf(Message::kSchema, body, &message).has_value();
    if (!is_valid) {
      context.reply.error(text::kBadResults);
    }
    return is_valid;
  }

  [[nodiscard]] CommandId id() const { return id_; }

 private:
  CommandId id_;
};

// The Redis error for a command that the store has refused.
[[nodiscard]] std::string etcd_error_reply(const etcd::Reply& refusal);

// True if no key exists in the range.
[[nodiscard]] etcd::Compare is_absent(base::ByteView key, base::ByteView range_end = {});
// The first key in the response to a range, or the key that a put or a delete has replaced. Null if
// there is none.
[[nodiscard]] const etcd::KeyValue* key_in(const etcd::ResponseOp& response);
// The `range_end` for all keys with the prefix.
[[nodiscard]] std::string end_of_prefix(base::ByteView prefix);

// Leases are written in hexadecimal, as in etcdctl and in the keys of locks.
[[nodiscard]] std::optional<std::int64_t> parse_lease(base::ByteView word);
[[nodiscard]] std::string lease_text(std::int64_t lease);

std::unique_ptr<Job> make_etcd_read_job(CommandId id);
std::unique_ptr<Job> make_etcd_set_job(CommandId id);
std::unique_ptr<Job> make_etcd_batch_job(CommandId id);
std::unique_ptr<Job> make_etcd_increment_job(CommandId id);
std::unique_ptr<Job> make_etcd_listing_job(CommandId id);
std::unique_ptr<Job> make_etcd_dbsize_job(CommandId id);
std::unique_ptr<Job> make_etcd_lease_job(CommandId id);
std::unique_ptr<Job> make_etcd_lock_job(CommandId id);

}  // namespace ostraka::gateway::resp
