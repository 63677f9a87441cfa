#include "gateway/resp/connection/key_tracker.h"

#include "gateway/auth/database_rules.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/acl/database_permissions.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <limits>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// A script may both read and write its declared keys.
bool reads_keys(CommandId id) { return is_read(id) || runs_script(id); }
bool writes_keys(CommandId id) {
  return is_write(id) || id == CommandId::eval || id == CommandId::evalsha ||
         id == CommandId::fcall;
}

template <typename Visit>
void visit_keys(const CommandSpec& spec, Arguments args, const Visit& visit) {
  const KeyPositions keys = key_positions(spec, args);
  for (std::size_t i = keys.first; keys.first != 0 && i <= keys.last; i = keys.next(i)) {
    visit(args[i]);
  }
}

bool has_prefix(const TrackedClient& tracked, base::ByteView key) {
  for (const std::string& prefix : tracked.prefixes) {
    if (key.starts_with(prefix)) {
      return true;
    }
  }
  return false;
}

}  // namespace

KeyTracker::KeyTracker(const ConnectionContext& context, CommandPipeline& pipeline,
                       PushSender& pushes)
    : server_(context.server), client_(context.client), pipeline_(pipeline), pushes_(pushes) {}

// Tracks the command's keys. Returns the invalidations that must follow its reply, or null.
std::unique_ptr<TrackedReads> KeyTracker::track(const CommandSpec& spec, Arguments args) {
  auto reads = std::make_unique<TrackedReads>();
  const auto look_at = [&](const CommandSpec& command, Arguments its_arguments) {
    if (writes_keys(command.id) && !client_.tracking->no_loop) {
      visit_keys(command, its_arguments, [&](base::ByteView key) { track_write(key, *reads); });
    }
    if (reads_keys(command.id) && client_.tracking->caches(client_.commands)) {
      visit_keys(command, its_arguments, [&](base::ByteView key) { track_read(key, *reads); });
    }
  };
  if (spec.id == CommandId::exec) {
    for (const QueuedCommand& queued : client_.transaction.queue) {
      look_at(spec_of(queued.id), views_of(queued));
    }
  } else {
    look_at(spec, args);
  }
  return reads->is_empty() ? nullptr : std::move(reads);
}

void KeyTracker::track_read(base::ByteView key, TrackedReads& reads) {
  const TrackedClient& tracked = *client_.tracking;
  if (tracked.broadcasts && !has_prefix(tracked, key)) {
    return;
  }
  reads.add(key);
  if (!tracked.broadcasts) {
    server_.tracking.remember(tracked.number, key, server_.options.tracked_keys_max);
  }
  // The key is invalidated right after the reply if writes to it are not reported to this node, or
  // if a stale replica may serve the read and return a value older than an earlier invalidation.
  const bool may_cache = !client_.database.is_sharded() ||
                         (server_.tracking.may_cache_sharded_keys() &&
                          client_.consistency.kind == router::ConsistencyKind::linearizable);
  // An interactive transaction may read its own write, which may never commit.
  if (!may_cache || client_.open != nullptr) {
    reads.note_invalidation(key);
  }
}

// This node may apply the write a few milliseconds after the reply. The client must not read its
// old cached value in between, so the key is invalidated with the reply.
void KeyTracker::track_write(base::ByteView key, TrackedReads& reads) {
  const TrackedClient& tracked = *client_.tracking;
  if (tracked.broadcasts ? has_prefix(tracked, key)
                         : server_.tracking.forget(tracked.number, key)) {
    reads.add(key);
    reads.note_invalidation(key);
  }
}

std::unique_ptr<TrackedReads> KeyTracker::before_command(const CommandSpec& spec, Arguments args) {
  follow_database_rules();
  TrackedClient& tracked = *client_.tracking;
  const bool is_named = tracked.caching_for == client_.commands;
  if (spec.id == CommandId::multi) {
    tracked.caching_transaction = is_named;
  } else if (spec.id == CommandId::exec && std::exchange(tracked.caching_transaction, false)) {
    tracked.caching_for = client_.commands;
  } else if (is_named && spec.name.starts_with("client|")) {
    ++tracked.caching_for;  // applies to the next command that may read
  }
  std::unique_ptr<TrackedReads> reads = track(spec, args);
  if (reads != nullptr && tracked.redirect != 0) {
    // Sent at once: a client that is waiting for a reply does not cache a key invalidated
    // meanwhile.
    for (const std::string& key : reads->stale()) {
      on_invalidate(key);
    }
    reads.reset();
  }
  return reads;
}

void KeyTracker::after_command(std::unique_ptr<TrackedReads> reads, const Slot* last_before) {
  if (reads == nullptr) {
    return;
  }
  Slot* const last = pipeline_.slots().last();
  if (last != nullptr && last != last_before) {
    last->reads = std::move(reads);
  } else {
    reads->append_invalidations(pipeline_.output());  // the reply is already in the output
  }
}

// Writes in a forbidden database are not reported, so the keys that the client cached under earlier
// rules could stay stale for ever.
void KeyTracker::follow_database_rules() {
  const auto before = std::exchange(database_rules_, auth::databases_of(*client_.user));
  if (before.has_value() && before != database_rules_) {
    on_invalidate(std::nullopt);
  }
}

bool KeyTracker::may_observe(model::KeyspaceId keyspace) {
  if (client_.user->has_all_databases) {
    return true;
  }
  follow_database_rules();
  constexpr std::uint32_t kNoNumber = std::numeric_limits<std::uint32_t>::max();
  return may_use_database(
      server_, *client_.user,
      {.number = database_of(keyspace).value_or(kNoNumber), .keyspace = keyspace});
}

void KeyTracker::on_invalidate(std::optional<base::ByteView> key) {
  if (!may_stay_connected(server_, client_)) {
    key.reset();  // a redirect target must not learn the key either
  }
  TrackedClient& tracked = *client_.tracking;
  if (tracked.redirect != 0) {
    const bool was_broken = tracked.is_broken;
    tracked.is_broken = !server_.send_invalidation(tracked.redirect, key);
    if (tracked.is_broken && !was_broken && client_.protocol == codec::RespProtocol::resp3) {
      std::string message;
      codec::RespWriter writer(message, client_.protocol);
      writer.push(2);
      writer.bulk("tracking-redir-broken");
      writer.integer(static_cast<std::int64_t>(tracked.redirect));
      pushes_.push(message);
    }
    return;
  }
  if (client_.protocol != codec::RespProtocol::resp3) {
    return;  // the client could not tell a message from a reply
  }
  send_invalidation(key);
  for (Slot* slot = pipeline_.slots().first(); slot != nullptr; slot = slot->next) {
    if (slot->reads != nullptr) {
      slot->reads->note_invalidation(key);
    }
  }
}

void KeyTracker::send_invalidation(std::optional<base::ByteView> key) {
  if (client_.protocol != codec::RespProtocol::resp3 && !client_.subscriptions.any()) {
    return;
  }
  std::string message;
  codec::RespWriter writer(message, client_.protocol);
  write_invalidation(writer, key);
  pushes_.push(message);
}

}  // namespace ostraka::gateway::resp
