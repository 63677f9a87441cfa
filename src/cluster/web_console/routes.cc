#include "cluster/web_console/routes.h"

#include "cluster/json_text.h"
#include "cluster/web_console/command_request.h"
#include "cluster/web_console/directory_views.h"
#include "cluster/web_console/events.h"
#include "cluster/web_console/origin_policy.h"
#include "cluster/web_console/pages.h"
#include "cluster/web_console/redis_bridge.h"
#include "gateway/resp/command_table.h"

#include <nlohmann/json.hpp>

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <ranges>
#include <utility>

namespace ostraka::web_console {
namespace {

using gateway::http::Request;
using gateway::http::Responder;
using Body = nlohmann::ordered_json;

constexpr base::Duration kObserveInterval = base::Duration::seconds(1);
// A comparison of directories visits every shard, so a large directory is compared less often.
constexpr std::size_t kShardsComparedPerSecond = 2000;
constexpr std::array kBackupStateNames{"idle", "running", "done", "failed"};

void respond_with(Responder& responder, const char* content_type, std::string body) {
  responder.respond(
      {.status = 200,
       .content_type = content_type,
       .body = std::move(body),
       .headers = {{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}}});
}

void respond_with(Responder& responder, const base::Error& error) {
  admin::respond_error(responder, codec::http_status_of(error.code),
                       std::string(base::name_of(error.code)), error.context);
}

class Console {
 public:
  using Answer = base::Result<std::string>;

  Console(std::unique_ptr<Host> host, const Parts& parts)
      : host_(std::move(host)),
        parts_(parts),
        bridge_(parts.executor),
        timer_(parts.executor.make_timer([this] { observe(); })) {}

  [[nodiscard]] base::Status start() {
    events_.add({parts_.executor.wall_now(), "node", host_->name() + " started"});
    timer_->arm(parts_.executor.now() + kObserveInterval);
    return host_->serve_redis_on(bridge_);
  }

  [[nodiscard]] bool admits(const Request& request, Responder& responder) const {
    const std::string objection =
        origin_objection(request, !parts_.access.requires_login() && !responder.is_encrypted());
    if (!objection.empty()) {
      admin::respond_error(responder, 403, "permission_denied", objection);
    }
    return objection.empty();
  }

  Answer session(const Request& /*request*/, const admin::Caller& caller) {
    return cluster::to_text(Body{{"node", host_->name()},
                                 {"user", caller.user},
                                 {"role", caller.role == admin::Role::admin ? "admin" : "viewer"}});
  }

  Answer directory(const Request& /*request*/, const admin::Caller& /*caller*/) {
    return render(directory_json);
  }

  Answer shards(const Request& /*request*/, const admin::Caller& /*caller*/) {
    return render(local_shards_json);
  }

  Answer events(const Request& /*request*/, const admin::Caller& /*caller*/) {
    Body list = Body::array();
    for (const Event& event : std::views::reverse(events_.events())) {
      list.push_back({{"time_ms", event.at.as_milliseconds()},
                      {"kind", event.kind},
                      {"text", event.text},
                      {"warning", event.is_warning}});
    }
    return cluster::to_text(Body{{"events", std::move(list)}});
  }

  Answer backups(const Request& /*request*/, const admin::Caller& /*caller*/) {
    Body out{{"directory", nullptr}};
    if (parts_.backups == nullptr) {
      return cluster::to_text(out);
    }
    const BackupJob job = parts_.backups->job();
    const BackupJob listing = parts_.backups->listing();
    out["directory"] = parts_.backups->directory();
    if (const std::optional<base::Duration> interval = parts_.backups->schedule()) {
      out["every_ms"] = interval->as_milliseconds();
    }
    out["state"] = kBackupStateNames.at(static_cast<std::size_t>(job.state));
    out["started_ms"] = job.state == BackupState::idle ? Body() : Body(backup_started_ms_);
    out["output"] = job.output;
    if (listing.state != BackupState::idle) {
      Body parsed = Body::parse(listing.output, nullptr, /*allow_exceptions=*/false);
      if (listing.state == BackupState::done && parsed.contains("points")) {
        out["points"] = std::move(parsed["points"]);
      } else {
        out["list_error"] = listing.output.substr(0, 500);
      }
    }
    return cluster::to_text(out);
  }

  Answer start_backup(const Request& request, const admin::Caller& caller) {
    if (parts_.backups == nullptr) {
      return base::fail(base::ErrorCode::invalid_argument,
                        "this node has no --backup-dir: run 'ostraka backup create' instead");
    }
    const Body body = Body::parse(request.body, nullptr, /*allow_exceptions=*/false);
    const bool has_full = body.contains("full") && body["full"].is_boolean();
    if (!body.is_object() || body.size() != (has_full ? 1U : 0U)) {
      return base::fail(base::ErrorCode::invalid_argument,
                        "the body must be an object whose only field is the boolean 'full'");
    }
    const RedisLogin login = login_of(request);
    OSTRAKA_TRY(parts_.backups->start({.endpoint = host_->redis_address(),
                                       .uses_tls = host_->is_redis_tls_only(),
                                       .user = login.user,
                                       .password = login.password,
                                       .is_full = has_full && body["full"].get<bool>()}));
    const base::WallTime now = parts_.executor.wall_now();
    backup_started_ms_ = now.as_milliseconds();
    awaits_backup_ = true;
    events_.add({now, "backup", "User " + caller.user + " started a backup"});
    return backups(request, caller);
  }

  void run_commands(const Request& request, Responder responder, const admin::Caller& caller) {
    // The operator has restricted keys to TLS, possibly with client certificates.
    if (host_->is_redis_tls_only() && !responder.is_encrypted()) {
      admin::respond_error(responder, 403, "permission_denied",
                           "this node serves Redis only with TLS: open the console on --http-tls");
      return;
    }
    base::Result<CommandRequest> commands =
        read_command_request(request, caller.role != admin::Role::admin);
    if (!commands.has_value()) {
      respond_with(responder, commands.error());
      return;
    }
    std::string client = responder.peer_address();
    bridge_.run(*std::move(commands), std::move(client),
                [to = std::move(responder)](Answer replies) mutable {
                  if (replies.has_value()) {
                    respond_with(to, "application/octet-stream", *std::move(replies));
                  } else {
                    respond_with(to, replies.error());
                  }
                });
  }

 private:
  [[nodiscard]] NameOfNode names() const { return std::bind_front(&Host::name_of, host_.get()); }

  // NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): the view owns its std::function
  [[nodiscard]] Answer render(std::string (*renderer)(const LocalView&)) const {
    const auto read = host_->is_serving() ? parts_.agent.local_copy() : nullptr;
    if (read == nullptr) {
      return base::fail(base::ErrorCode::busy, "this node has no copy of the directory now");
    }
    return renderer({.directory = read->directory,
                     .reports = parts_.agent.reports(),
                     .name_of = names(),
                     .members = host_->members().size()});
  }
  // NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

  void observe() {
    timer_->arm(parts_.executor.now() + kObserveInterval);
    const base::WallTime now = parts_.executor.wall_now();
    observe_backup(now);
    // What a starting node replays from its log did not happen now.
    has_been_ready_ = has_been_ready_ || host_->is_ready();
    if (!has_been_ready_ || !host_->is_serving()) {
      return;
    }
    Membership members;
    members.leader = host_->leader().is_none() ? "" : host_->name_of(host_->leader());
    for (const model::NodeId node : host_->members()) {
      members.connected[host_->name_of(node)] = parts_.agent.reports().is_connected(node);
    }
    events_.observe(now, members);
    if (rounds_to_skip_ > 0) {
      --rounds_to_skip_;
    } else if (const auto read = parts_.agent.local_copy();
               read != nullptr && read->version != directory_version_) {
      directory_version_ = read->version;
      rounds_to_skip_ = read->directory.shards.size() / kShardsComparedPerSecond;
      events_.observe(now, read->directory, names());
    }
  }

  void observe_backup(base::WallTime now) {
    const BackupState state = awaits_backup_ ? parts_.backups->job().state : BackupState::idle;
    if (state == BackupState::done || state == BackupState::failed) {
      awaits_backup_ = false;
      const bool has_failed = state == BackupState::failed;
      events_.add(
          {now, "backup", has_failed ? "The backup failed" : "The backup finished", has_failed});
    }
  }

  std::unique_ptr<Host> host_;
  Parts parts_;
  RedisBridge bridge_;
  EventLog events_;
  std::unique_ptr<port::Timer> timer_;
  std::optional<std::uint64_t> directory_version_;
  std::size_t rounds_to_skip_ = 0;
  std::int64_t backup_started_ms_ = 0;
  bool awaits_backup_ = false;
  bool has_been_ready_ = false;
};

// The guard refuses every POST from a browser on a node without a password, so that actions need a
// login. Commands are exempt, because the Redis port of such a node needs no login either. The
// origin policy has already checked the header.
gateway::http::Handler without_origin(gateway::http::Handler handler) {
  return [next = std::move(handler)](const Request& request, Responder responder) mutable {
    Request copy = request;
    std::erase_if(copy.headers, [](const auto& header) {
      return gateway::resp::equals_ignoring_case(header.first, "Origin");
    });
    next(copy, std::move(responder));
  };
}

}  // namespace

base::Status add_console(gateway::http::Server& server, std::unique_ptr<Host> host,
                         const Parts& parts) {
  const auto console = std::make_shared<Console>(std::move(host), parts);
  OSTRAKA_TRY(console->start());
  server.set_filter([console](const Request& request, Responder& responder) {
    return console->admits(request, responder);
  });
  add_pages(server);
  using Method = Console::Answer (Console::*)(const Request&, const admin::Caller&);
  const auto answering = [&](admin::Role role, Method method) {
    return parts.access.guard(role, [console, method](const Request& request, Responder responder,
                                                      const admin::Caller& caller) {
      if (const Console::Answer body = std::invoke(method, *console, request, caller)) {
        respond_with(responder, "application/json", *body + "\n");
      } else {
        respond_with(responder, body.error());
      }
    });
  };
  constexpr admin::Role kViewer = admin::Role::viewer;
  server.route("GET", "/admin/console/session", answering(kViewer, &Console::session));
  server.route("GET", "/admin/console/directory", answering(kViewer, &Console::directory));
  server.route("GET", "/admin/console/shards", answering(kViewer, &Console::shards));
  server.route("GET", "/admin/events", answering(kViewer, &Console::events));
  server.route("GET", "/admin/backups", answering(kViewer, &Console::backups));
  server.route("POST", "/admin/backup/create",
               answering(admin::Role::admin, &Console::start_backup));
  server.route(
      "POST", "/console/command",
      without_origin(parts.access.guard(
          kViewer, [console](const Request& request, Responder to, const admin::Caller& caller) {
            console->run_commands(request, std::move(to), caller);
          })));
  return {};
}

}  // namespace ostraka::web_console
