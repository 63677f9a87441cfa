// OSTRAKA.STANDBY and OSTRAKA.SITE: pass a request of another cluster to the node, and return its
// reply.
//
// It makes no router call, so it works while the cluster refuses clients. Format:
// docs/formats/standby.md.
#include "codec/standby/link_reply.h"
#include "gateway/resp/command/job.h"
#include "model/cluster_version.h"

#include <memory>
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

class StandbyJob final : public Job {
 public:
  explicit StandbyJob(StandbyHandler Options::* handler) : handler_(handler) {}

  JobNext start(JobContext& context, Arguments args) override {
    const StandbyHandler& handler = context.server.options.*handler_;
    if (const std::string refusal = refusal_of_standby(context.server, context.client, handler);
        !refusal.empty()) {
      context.reply.error(refusal);
      return JobNext::done;
    }
    call_->timer = context.server.executor.make_timer([call = call_.get()] {
      call->end(base::fail(base::ErrorCode::deadline_exceeded, "the node did not answer"));
    });
    call_->timer->arm(context.server.executor.now() + kStandbyWaitMax);
    handler(std::string(args[1]), [weak = std::weak_ptr(call_)](base::Result<std::string> reply) {
      if (const auto call = weak.lock(); call != nullptr) {
        call->end(std::move(reply));
      }
    });
    return JobNext::wait;
  }

  void wait(port::Closure wake) override {
    if (call_->has_ended) {
      wake();
    } else {
      call_->wake = std::move(wake);
    }
  }

  JobNext resume(JobContext& context, base::ByteView /*results*/) override {
    const base::Result<std::string>& reply = call_->reply;
    if (!reply.has_value()) {
      context.reply.error(codec::link_error_text(reply.error()));
    } else if (reply->size() <= codec::kStreamedLinkReplyAboveBytes) {
      context.reply.bulk(*reply);
    } else {
      return stream(context, *reply);
    }
    return JobNext::done;
  }

  [[nodiscard]] std::size_t held_bytes() const override {
    return call_->reply.has_value() ? call_->reply->size() : 0;
  }

 private:
  // The handler holds a weak reference, because the connection may end first.
  struct Call {
    void end(base::Result<std::string> result) {
      if (std::exchange(has_ended, true)) {
        return;
      }
      reply = std::move(result);
      if (wake != nullptr) {
        wake();
      }
    }

    bool has_ended = false;
    base::Result<std::string> reply;
    port::Closure wake;
    std::unique_ptr<port::Timer> timer;
  };

  // Written at once, the reply could exceed the connection's limit on unread output.
  JobNext stream(JobContext& context, base::ByteView reply) {
    if (!sent_.has_value()) {
      context.client.close_after_reply = true;
      sent_ = 0;
      return JobNext::more;
    }
    std::string& out = context.reply.out();
    if (*sent_ == 0) {
      out.append("$" + std::to_string(reply.size()) + "\r\n");
    }
    out.append(reply.substr(*sent_, kStandbyPieceBytes));
    *sent_ += kStandbyPieceBytes;
    if (*sent_ < reply.size()) {
      return JobNext::more;
    }
    out.append("\r\n");
    return JobNext::done;
  }

  StandbyHandler Options::* const handler_;
  const std::shared_ptr<Call> call_ = std::make_shared<Call>();
  std::optional<std::size_t> sent_;  // of a streamed reply
};

}  // namespace

std::unique_ptr<Job> make_standby_job() { return std::make_unique<StandbyJob>(&Options::standby); }

std::unique_ptr<Job> make_site_job() { return std::make_unique<StandbyJob>(&Options::site); }

}  // namespace ostraka::gateway::resp
