// OSTRAKA.SESSION (session guarantees for replica reads, docs/design/0023) and OSTRAKA.LAST. Both
// are pipeline barriers: they run after all earlier commands and before any later command.
#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/consistency/session_token.h"
#include "model/replication_descriptor.h"
#include "model/replication_names.h"

#include <algorithm>
#include <memory>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

using router::ConsistencyKind;

constexpr std::int64_t kSessionWindowMsMax = 3'600'000;

// Tells the router which replicas may serve the session's reads: any up-to-date one, or the leader.
void place_session_reads(ServerContext& server, ClientSession& session) {
  router::SessionProgress& mark = session.mark;
  mark.restricts_replicas = session.mechanism == SessionMechanism::token;
  mark.leader_until =
      session.mechanism == SessionMechanism::leader ? base::Instant::never() : base::Instant();
  if (session.mechanism == SessionMechanism::window) {
    const std::int64_t now_ms = server.router.log_time_now().as_milliseconds();
    const std::int64_t wrote_ms =
        std::clamp(session.wrote_at.as_milliseconds(), now_ms - kSessionWindowMsMax, now_ms);
    mark.leader_until =
        server.executor.now() + session.window - base::Duration::milliseconds(now_ms - wrote_ms);
  }
}

// The safe default for a session with an unknown past: it may have written and seen everything.
void assume_everything(ServerContext& server, ClientSession& session) {
  session.mark.catch_up(server.executor.now());
  session.wrote_at = server.router.log_time_now();
}

// Starts a session if there is none.
ClientSession& session_in(LocalContext& context) {
  ClientState& client = context.client;
  if (client.session == nullptr) {
    client.session = std::make_unique<ClientSession>();
  }
  if (!client.has_session()) {
    *client.session = {};
    assume_everything(context.server, *client.session);
    client.consistency.mark = &client.session->mark;
  }
  return *client.session;
}

void give_token(LocalContext& context, codec::RespWriter& reply) {
  const ClientSession& session = session_in(context);
  const ProcessNames names = context.server.info.process_names();
  reply.bulk(encode_token({.cluster = names.cluster,
                           .process = names.process,
                           .seen_by = session.mark.seen_by,
                           .last_read = session.mark.last_read,
                           .wrote_at = session.wrote_at}));
}

// Any part of the token that cannot be used falls back to assume_everything(). So does an invalid
// token, which protects the commands after it in the pipeline.
void take_token(LocalContext& context, base::ByteView text, codec::RespWriter& reply) {
  ClientSession& session = session_in(context);
  assume_everything(context.server, session);
  const base::Result<SessionToken> token = decode_token(text);
  const ProcessNames names = context.server.info.process_names();
  if (token.has_value() && token->cluster == names.cluster) {
    session.mark.last_read = token->last_read;
    session.wrote_at = std::min(token->wrote_at, session.wrote_at);
    if (token->process == names.process && token->seen_by >= base::Instant()) {
      session.mark.seen_by = std::min(token->seen_by, session.mark.seen_by);
    }
  }
  place_session_reads(context.server, session);
  if (!text.empty() && !token.has_value() && token.error().code == base::ErrorCode::malformed) {
    reply.error("ERR this is no token of OSTRAKA.SESSION GET; a new session has begun");
  } else {
    reply.simple("OK");
  }
}

void choose_session_means(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  SessionMechanism mechanism = SessionMechanism::token;
  std::int64_t window_ms = 0;
  if (args.size() == 2 && equals_ignoring_case(args[0], "window")) {
    mechanism = SessionMechanism::window;
    window_ms = codec::parse_resp_integer(args[1]).value_or(0);
    if (window_ms < 1 || window_ms > kSessionWindowMsMax) {
      reply.error("ERR the window is 1 to 3600000 milliseconds");
      return;
    }
  } else if (args.size() == 1 && equals_ignoring_case(args[0], "leader")) {
    mechanism = SessionMechanism::leader;
  } else if (args.size() != 1 || !equals_ignoring_case(args[0], "token")) {
    reply.error("ERR OSTRAKA.SESSION BY takes TOKEN, LEADER or WINDOW milliseconds");
    return;
  }
  ClientSession& session = session_in(context);
  session.mechanism = mechanism;
  session.window = base::Duration::milliseconds(window_ms);
  place_session_reads(context.server, session);
  reply.simple("OK");
}

std::string_view quorum_of_last_write(const ClientState& client,
                                      const model::Replication& replication) {
  switch (replication.kind) {
    case model::ReplicationKind::consensus:
      return "majority";
    case model::ReplicationKind::chain:
      return client.writes == nullptr ? "primary" : client.writes->quorum_of_last_chain_write();
    case model::ReplicationKind::leaderless:
      return "quorum";
    case model::ReplicationKind::primary_backup:
      break;
  }
  // The response does not say whether the primary had lost its backups at that time.
  return replication.mode == model::BackupMode::protection ? "backups" : "primary";
}

struct LastGuarantee {
  std::string_view quorum;
  std::string_view consistency;
  std::optional<base::Duration> staleness;  // none: unbounded
};

LastGuarantee promise_of_last(const ClientState& client, const model::Replication& replication) {
  const LastCommand& last = client.last;
  if (replication.kind == model::ReplicationKind::leaderless) {
    return {.quorum = last.reached.fallback_replicas > 0 ? "sloppy" : "owners",
            .consistency = last.is_in_session ? "session" : "eventual",
            .staleness = std::nullopt};
  }
  if (!last.read_only || last.kind == ConsistencyKind::linearizable) {
    return {.quorum = last.read_only ? "leader" : quorum_of_last_write(client, replication),
            .consistency = last.is_of_snapshot ? "snapshot" : "linearizable",
            .staleness = last.is_of_snapshot ? std::nullopt : std::optional(base::Duration())};
  }
  const bool is_bounded = last.kind == ConsistencyKind::bounded_staleness;
  return {.quorum = "one",
          .consistency = last.is_in_session ? "session"
                         : is_bounded       ? "bounded"
                                            : "any",
          .staleness = is_bounded ? std::optional(last.max_staleness) : std::nullopt};
}

}  // namespace

void follow_session(ServerContext& server, ClientState& client, const router::Call& call,
                    const base::Result<base::ByteView>& results) {
  bool read_only = call.read_only;
  if (&call == client.last.call) {
    read_only = client.last.read_only;
    client.last.kind = call.consistency.kind;
    client.last.is_in_session =
        call.consistency.is_progress_updated || call.reached != router::QuorumAcks();
  }
  // A call that definitely had no effect does not advance the session, so a replica that has lost
  // its leader can still serve it.
  const bool is_nothing =
      !results.has_value() &&
      (read_only || base::certainty_of(results.error().code) == base::Certainty::definite);
  if (is_nothing || (read_only && call.consistency.is_progress_updated)) {
    return;
  }
  ClientSession& session = *client.session;
  session.mark.catch_up(server.executor.now());
  if (!read_only) {
    session.wrote_at = server.router.log_time_now();
    place_session_reads(server, session);
  }
}

void answer_session(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  if (args.size() == 2 && equals_ignoring_case(args[1], "get")) {
    give_token(context, reply);
  } else if (args.size() == 3 && equals_ignoring_case(args[1], "set")) {
    take_token(context, args[2], reply);
  } else if (equals_ignoring_case(args[1], "by")) {
    choose_session_means(context, args.subspan(2), reply);
  } else if (args.size() == 2 && equals_ignoring_case(args[1], "end")) {
    context.client.consistency.mark = nullptr;
    reply.simple("OK");
  } else {
    reply.error("ERR OSTRAKA.SESSION takes GET, SET token, BY means or END");
  }
}

void answer_last(LocalContext& context, Arguments /*words*/, codec::RespWriter& reply) {
  const LastCommand& last = context.client.last;
  if (last.call == nullptr && !last.failure.has_value()) {
    reply.null();
    return;
  }
  const auto field = [&reply](std::string_view name, std::string_view value) {
    reply.bulk(name);
    reply.bulk(value);
  };
  // No guarantee is reported for a failed command or a dropped keyspace.
  const std::optional<model::Replication> replication =
      context.server.info.replication_of(last.keyspace);
  const bool promises = !last.failure.has_value() && replication.has_value();
  const int replicas = promises ? last.reached.owners + last.reached.fallback_replicas : 0;
  reply.map((promises ? 6U : 2U) + (replicas > 0 ? 1U : 0U));
  field("command", spec_of(last.id).name);
  field("outcome", !last.failure.has_value()                                     ? "done"
                   : last.read_only || last.failure == base::Certainty::definite ? "not-done"
                                                                                 : "unknown");
  if (!promises) {
    return;
  }
  const LastGuarantee promise = promise_of_last(context.client, *replication);
  field("engine", model::descriptor_of(*replication).uses_consensus_engine
                      ? context.server.info.consensus_engine(last.keyspace)
                      : model::name_of(replication->kind));
  field("quorum", promise.quorum);
  field("consistency", promise.consistency);
  reply.bulk("staleness-ms");
  reply.integer(promise.staleness.has_value() ? promise.staleness->as_milliseconds() : -1);
  if (replicas > 0) {
    reply.bulk("copies");
    reply.integer(replicas);
  }
}

}  // namespace ostraka::gateway::resp
