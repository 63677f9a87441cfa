#include "gateway/resp/acl/user_change_job.h"

#include "gateway/auth/audit.h"
#include "gateway/auth/user_changes.h"
#include "gateway/auth/user_store.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/errors.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

std::string user_change_error(const base::Error& error) {
  if (error.code != base::ErrorCode::invalid_argument &&
      error.code != base::ErrorCode::unsupported) {
    return error_reply(error, Effect::may_write);
  }
  return "ERR " + error.context;
}

class UserChangeJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    if (!has_cluster_users(context.server)) {
      context.reply.error(kUsersAreInFile);
      return JobNext::done;
    }
    deletes_ = equals_ignoring_case(args[1], "deluser");
    base::Result<std::string> changes = deletes_ ? auth::change_to_delete(args.subspan(2))
                                                 : auth::change_to_set(args[2], args.subspan(3));
    if (!changes.has_value()) {
      context.reply.error(user_change_error(changes.error()));
      return JobNext::done;
    }
    context.server.options.user_store->change(
        *std::move(changes), [weak = std::weak_ptr(call_),
                              audit = audit_of(context, args)](base::Result<std::size_t> result) {
          audit(result);
          if (const auto call = weak.lock(); call != nullptr) {
            call->result = std::move(result);
            if (call->wake != nullptr) {
              call->wake();
            }
          }
        });
    return JobNext::wait;
  }

  void wait(port::Closure wake) override {
    if (call_->result.has_value()) {
      wake();
    } else {
      call_->wake = std::move(wake);
    }
  }

  JobNext resume(JobContext& context, base::ByteView /*results*/) override {
    const base::Result<std::size_t>& deleted = *call_->result;
    if (!deleted.has_value()) {
      context.reply.error(user_change_error(deleted.error()));
    } else if (deletes_) {
      context.reply.integer(static_cast<std::int64_t>(*deleted));
    } else {
      context.reply.simple("OK");
    }
    return JobNext::done;
  }

 private:
  // The store holds a weak reference, because the connection may end first.
  struct Call {
    std::optional<base::Result<std::size_t>> result;
    port::Closure wake;
  };

  // Records the outcome even if the client has disconnected. Rules that the leader has not accepted
  // are omitted, because they may include a password without its '>'.
  [[nodiscard]] std::function<void(const base::Result<std::size_t>&)> audit_of(
      const JobContext& context, Arguments args) const {
    return [log = context.server.options.audit, user = std::string(user_name_of(context.client)),
            client = context.client.address, action = deletes_ ? "acl|deluser" : "acl|setuser",
            name = std::string(args[2].substr(0, auth::kUserNameBytesMax)),
            rest =
                auth::without_passwords(args.subspan(3))](const base::Result<std::size_t>& result) {
      if (log != nullptr) {
        log->record({.protocol = "redis",
                     .user = user,
                     .client = client,
                     .action = action,
                     .target = result.has_value() && !rest.empty() ? name + " " + rest : name,
                     .outcome = result.has_value() ? "ok" : base::name_of(result.error().code)});
      }
    };
  }

  const std::shared_ptr<Call> call_ = std::make_shared<Call>();
  bool deletes_ = false;
};

}  // namespace

bool has_cluster_users(const ServerContext& server) {
  return server.options.user_store != nullptr && !server.users().has_file();
}

std::unique_ptr<Job> make_user_change_job() { return std::make_unique<UserChangeJob>(); }

}  // namespace ostraka::gateway::resp
