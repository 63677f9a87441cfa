#include "gateway/resp/acl/user_change_job.h"

#include "gateway/auth/audit.h"
#include "gateway/auth/user_changes.h"
#include "gateway/auth/user_store.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/errors.h"

#include <functional>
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

// Records the outcome even if the client has disconnected. Rules that the leader has not accepted
// are omitted, because they may include a password without its '>'.
std::function<void(const base::Result<std::size_t>&)> audit_of(const JobContext* job,
                                                               Arguments args, bool deletes) {
  return
      [log = job->server.options.audit, user = std::string(user_name_of(job->client)),
       client = job->client.address, action = deletes ? "acl|deluser" : "acl|setuser",
       name = std::string(args[2].substr(0, auth::kUserNameBytesMax)),
       rest = auth::without_passwords(args.subspan(3))](const base::Result<std::size_t>& result) {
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

}  // namespace

bool has_cluster_users(const ServerContext& server) {
  return server.options.user_store != nullptr && !server.users().has_file();
}

JobTask<> run_user_change(JobContext* job, Arguments args) {
  if (!has_cluster_users(job->server)) {
    co_return reject(kUsersAreInFile);
  }
  const bool deletes = equals_ignoring_case(args[1], "deluser");
  base::Result<std::string> changes = deletes ? auth::change_to_delete(args.subspan(2))
                                              : auth::change_to_set(args[2], args.subspan(3));
  if (!changes.has_value()) {
    co_return reject(user_change_error(changes.error()));
  }
  port::Completion<base::Result<std::size_t>> changed;
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the closure owns its std::function
  auto on_changed = [audit = audit_of(job, args, deletes),
                     done = changed.callback()](base::Result<std::size_t> result) {
    audit(result);
    done(std::move(result));
  };
  job->server.options.user_store->change(*std::move(changes), std::move(on_changed));
  const base::Result<std::size_t> deleted = co_await job->wait_for(std::move(changed));
  if (!deleted.has_value()) {
    co_return reject(user_change_error(deleted.error()));
  }
  if (deletes) {
    job->reply.integer(static_cast<std::int64_t>(*deleted));
  } else {
    job->reply.simple("OK");
  }
  co_return {};
}

}  // namespace ostraka::gateway::resp
