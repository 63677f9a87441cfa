// OSTRAKA.STANDBY and OSTRAKA.SITE: pass a request of another cluster to the node, and return its
// reply.
//
// It makes no router call, so it works while the cluster refuses clients. Format:
// docs/formats/standby.md.
#include "codec/standby/link_reply.h"
#include "gateway/resp/command/job.h"
#include "model/cluster_version.h"
#include "port/task/combine.h"

#include <optional>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// Frees the connection if the handler never answers.
constexpr base::Duration kStandbyWaitMax = base::Duration::seconds(600);
constexpr std::size_t kStandbyPieceBytes = std::size_t{1} << 20;

std::string refusal_of_standby(const ServerContext& server, const ClientState& client,
                               const StandbyHandler& handler) {
  const auto unsupported = [](const char* reason) {
    return codec::link_error_text({base::ErrorCode::unsupported, reason});
  };
  // Reading all keys is not enough, because a request can also stop all writes.
  if (!client.user->has_all_keys) {
    return "NOPERM the paired cluster's user needs permission to access all keys (~*)";
  }
  if (server.options.cluster != nullptr) {
    return unsupported("use a node's --redis address, not its Redis Cluster address");
  }
  if (server.info.cluster_version() < model::kClusterVersionStandby) {
    return std::string(version_error(
        server,
        unsupported(
            "replication to another cluster requires cluster version 5: upgrade every node")));
  }
  return handler ? std::string() : unsupported("this node serves no other cluster");
}

port::Task<base::Result<std::string>> ask_handler(const StandbyHandler* handler,
                                                  base::ByteView request) {
  co_return co_await port::completion<base::Result<std::string>>(
      [&](auto done) { (*handler)(std::string(request), std::move(done)); });
}

// Written at once, the reply could exceed the connection's limit on unread output.
port::Task<> stream_link_reply(JobContext* job, base::ByteView reply) {
  job->held_bytes = reply.size();
  job->client.close_after_reply = true;
  std::string* const out = co_await job->next_chunk();
  out->append("$" + std::to_string(reply.size()) + "\r\n");
  for (; reply.size() > kStandbyPieceBytes; reply.remove_prefix(kStandbyPieceBytes)) {
    out->append(reply.substr(0, kStandbyPieceBytes));
    co_await job->next_chunk();
  }
  out->append(reply).append("\r\n");
}

JobTask<> pass_to_node(JobContext* job, const StandbyHandler* handler, base::ByteView request) {
  OSTRAKA_CO_TRY(reject_if(refusal_of_standby(job->server, job->client, *handler)));
  const base::Instant deadline = job->server.executor.now() + kStandbyWaitMax;
  auto in_time = co_await job->wait_for(port::until(deadline, ask_handler(handler, request)));
  const base::Result<std::string> reply = std::move(in_time).value_or(
      base::fail(base::ErrorCode::deadline_exceeded, "the node did not answer"));
  if (!reply.has_value()) {
    co_return reject(codec::link_error_text(reply.error()));
  }
  if (reply->size() <= codec::kStreamedLinkReplyAboveBytes) {
    job->reply.bulk(*reply);
  } else {
    co_await stream_link_reply(job, *reply);
  }
  co_return {};
}

}  // namespace

JobTask<> run_standby(JobContext* job, Arguments args) {
  return pass_to_node(job, &job->server.options.standby, args[1]);
}

JobTask<> run_site(JobContext* job, Arguments args) {
  return pass_to_node(job, &job->server.options.site, args[1]);
}

}  // namespace ostraka::gateway::resp
