#include "kv/internal/operations.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/collection.h"
#include "codec/transaction.h"
#include "kv/internal/lifetime.h"
#include "kv/internal/past_operations.h"
#include "kv/internal/past_reads.h"
#include "kv/internal/value_operations.h"

#include <algorithm>
#include <limits>

// Operations on collections are listed where they are.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv {

using codec::Failure;
using codec::OpCode;

base::Status Operations::execute(std::span<const Operation> operations, model::LogIndex index,
                                 Writer& out) {
  if (!holds_all(operations)) {
    out.failure(state_.meta.extent.refusal_of(operations));
    return {};
  }
  OSTRAKA_ASSIGN(const bool passed, pass_guards(operations, out));
  return passed ? perform_all(operations, index, out) : base::Status();
}

base::Result<bool> Operations::pass_guards(std::span<const Operation> operations, Writer& out) {
  OSTRAKA_ASSIGN(const Operation* const guard, failing_guard(operations));
  if (guard != nullptr) {
    guard->code != OpCode::set_if_absent_all ? out.aborted() : out.integer(0);
  }
  return guard == nullptr;
}

base::Status Operations::perform_all(std::span<const Operation> operations, model::LogIndex index,
                                     Writer& out) {
  index_ = index;
  state_.set_version(index);
  if (state_.changes.is_on()) [[unlikely]] {
    return perform_watched(operations, out);
  }
  for (const Operation& operation : operations) {
    OSTRAKA_TRY(perform(operation, out));
  }
  return {};
}

base::Status Operations::perform_watched(std::span<const Operation> operations, Writer& out) {
  KeyChanges& changes = state_.changes;
  changes.begin_command(operations, index_.value(), in_script_);
  // Of a key that is overwritten unseen nobody would know that it was there, or that its time was
  // over.
  const bool wants_ends = changes.wants(EventKind::expired) || changes.wants(EventKind::hash);
  const bool looks =
      changes.wants(EventKind::created) || (wants_ends && state_.expired(state_.deadline_min));
  for (const Operation& operation : operations) {
    const bool overwrites = operation.code == OpCode::set || operation.code == OpCode::set_for ||
                            operation.code == OpCode::combine_bits;
    if (looks && overwrites) {
      OSTRAKA_TRY(keys_.edit(operation.keyspace, operation.key));
    }
    OSTRAKA_TRY(perform(operation, out));
    changes.end_operation(operation);
  }
  return {};
}

// Nothing may have been done when the answer is wrong_shard: whoever gets it sends the command to
// another shard.
bool Operations::holds_all(std::span<const Operation> operations) const {
  for (const Operation& operation : operations) {
    if (!state_.meta.extent.holds(operation)) {
      return planted(base::PlantedBug::kv_judges_first_only) && &operation != operations.data();
    }
  }
  return true;
}

base::Result<const codec::Operation*> Operations::failing_guard(
    std::span<const Operation> operations) {
  for (const Operation& operation : operations) {
    if (!codec::is_guard(operation.code)) [[likely]] {
      continue;
    }
    if (operation.code == OpCode::check_element || operation.code == OpCode::check_keys) {
      OSTRAKA_ASSIGN(const bool holds, operation.code == OpCode::check_keys
                                           ? has_keys(operation)
                                           : collections_.holds(operation));
      if (!holds) {
        return &operation;
      }
      continue;
    }
    const bool by_version = operation.code == OpCode::check_version;
    Live live;
    OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
    OSTRAKA_ASSIGN(const std::uint64_t version, version_of(operation, present, live));
    const bool holds =
        by_version ? version == static_cast<std::uint64_t>(operation.number) : !present;
    if (!holds) {
      return &operation;
    }
  }
  return nullptr;
}

base::Status Operations::read(const Operation& operation, Writer& out) {
  OSTRAKA_ASSERT(codec::is_read(operation.code), "not a read");
  return perform(operation, out);
}

base::Status Operations::perform(const Operation& operation, Writer& out) {
  switch (operation.code) {
    case OpCode::get:
    case OpCode::exists:
    case OpCode::string_length:
    case OpCode::deadline:
    case OpCode::key_version:
      return look_up(operation, out);
    case OpCode::get_range:
      return get_range(operation, out);
    case OpCode::scan:
    case OpCode::scan_reverse:
      return scan(operation, out);
    case OpCode::count:
      return count(operation, out);
    case OpCode::random_key:
      return random_key(operation, out);
    case OpCode::log_time:
      out.integer(state_.log_time_of_read().as_milliseconds());
      return {};
    case OpCode::set:
      return set(operation, out);
    case OpCode::remove:
      return remove(operation, out);
    case OpCode::increment:
      return increment(operation, out);
    case OpCode::append:
      return append(operation, out);
    case OpCode::set_range:
      return set_range(operation, out);
    case OpCode::get_remove:
      return get_remove(operation, out);
    case OpCode::expire_at:
      return expire_at(operation, out);
    case OpCode::persist:
      return persist(operation, out);
    case OpCode::get_expire:
      return get_expire(operation, out);
    case OpCode::rename:
      return rename(operation, out);
    case OpCode::copy:
      return copy(operation, out);
    case OpCode::flush_keyspace:
      flush_keyspace(operation, out);
      return {};
    case OpCode::remove_expired:
      return remove_expired(operation, out);
    case OpCode::set_for:
      return set(from_now(operation, OpCode::set), out);
    case OpCode::expire_in:
      return expire_at(from_now(operation, OpCode::expire_at), out);
    case OpCode::get_expire_in:
      return get_expire(from_now(operation, OpCode::get_expire), out);
    case OpCode::set_gate:
    case OpCode::pieces_of:
    case OpCode::put_piece:
      return perform_for_mover(operation, out);
    case OpCode::check_version:
    case OpCode::check_element:
    case OpCode::check_keys:
    case OpCode::set_if_absent_all:  // a guard that holds
    case OpCode::touch:
      out.nil();
      return {};
    default:
      return perform_other(operation, out);
  }
}

// On bits and collections, and what scripts did.
base::Status Operations::perform_other(const Operation& operation, Writer& out) {
  if (operation.code == OpCode::script_done) {
    return script_done(operation, out);
  }
  // The leader's replica runs the one, and the others have their places in a command (steps.h).
  if (operation.code == OpCode::run_script || codec::is_step(operation.code) ||
      PastReads::begins(operation.code)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (is_about_past(operation.code)) {
    perform_about_past(state_, operation, out);
    return {};
  }
  if (operation.code == OpCode::value_of) {
    return tell_value(keys_, operation, out);
  }
  if (operation.code == OpCode::put_value) {
    return put_value(keys_, operation, index_, out);
  }
  if (operation.code == OpCode::note) {
    out.bytes(operation.value);
    return {};
  }
  if (operation.code == OpCode::refuse) {
    return refuse(operation, out);
  }
  if (operation.code == OpCode::swap_keyspaces) {
    swap_keyspaces(operation, out);
    return {};
  }
  if (BitOperations::has(operation.code)) {
    return bits_.perform(operation, index_, out);
  }
  if (RegisterOperations::has(operation.code)) {
    return registers_.perform(operation, index_, out);
  }
  if (SortedOperations::has(operation)) {
    return sorted_.perform(operation, index_, out);
  }
  if (codec::is_on_lists(operation.code)) {
    return lists_.perform(operation, index_, out);
  }
  if (codec::is_on_streams(operation.code)) {
    return streams_.perform(operation, index_, out);
  }
  return collections_.perform(operation, index_, out);
}

base::Result<std::uint64_t> Operations::version_of(const Operation& operation, bool present,
                                                   const Live& live) {
  if (!present) {
    return 0;
  }
  const std::uint64_t written =
      std::max(live.version, state_.keyspaces.swapped_at(operation.keyspace));
  const bool changes_with_time =
      live.type == static_cast<std::uint8_t>(codec::DataType::hash) && has_attributes(live.value);
  return changes_with_time ? collections_.version_of_hash(operation, written) : written;
}

base::Result<bool> Operations::may_expire(model::KeyspaceId keyspace, base::ByteView key) {
  Live live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(keyspace, key, live));
  return present && lifetime_of(live).due_ms != 0;
}

// A key that has expired has its version until it is removed.
base::Result<std::int64_t> Operations::stamp_of(const Operation& operation) {
  Live live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (!present) {
    const std::uint64_t removal = state_.last_removal(keys_.selected_hash());
    return -static_cast<std::int64_t>(std::max(live.version, removal));
  }
  // An entry has one version, and may write at several moments. What lies between them gets one
  // that the key will never have: its guard must not take the later value for the one it saw.
  if (state_.is_changed_later) {
    const std::uint64_t written =
        std::max(live.version, state_.keyspaces.swapped_at(operation.keyspace));
    OSTRAKA_ASSIGN(const bool is_between, state_.is_changed_later(keys_.selected(), written));
    if (is_between) {
      return std::numeric_limits<std::int64_t>::max();
    }
  }
  OSTRAKA_ASSIGN(const std::uint64_t version, version_of(operation, present, live));
  return static_cast<std::int64_t>(version);
}

// What one key tells about itself.
base::Status Operations::look_up(const Operation& operation, Writer& out) {
  Live live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  const bool needs_string =
      operation.code == OpCode::get || operation.code == OpCode::string_length;
  if (needs_string && present && live.type != 0) {
    out.failure(Failure::wrong_type);
  } else if (operation.code == OpCode::get) {
    present ? out.bytes(live.value) : out.nil();
  } else if (operation.code == OpCode::exists) {
    out.integer(present ? 1 : 0);
  } else if (operation.code == OpCode::string_length) {
    out.integer(present ? static_cast<std::int64_t>(live.value.size()) : 0);
  } else if (operation.code == OpCode::deadline) {
    const std::int64_t deadline = live.deadline_ms == 0 ? -1 : live.deadline_ms;
    out.integer(present ? deadline : -2);
  } else {
    OSTRAKA_ASSERT(operation.code == OpCode::key_version, "the fifth of five");
    OSTRAKA_ASSIGN(const std::uint64_t version, version_of(operation, present, live));
    out.integer(static_cast<std::int64_t>(version));
  }
  return {};
}

// An error of the command itself, which is told only where the key would have been looked at.
base::Status Operations::refuse(const Operation& operation, Writer& out) {
  Live live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (present && live.type != static_cast<std::uint8_t>(codec::type_in(operation.flags))) {
    out.failure(Failure::wrong_type);
  } else if (present || (operation.flags & codec::kRefuseAbsent) != 0) {
    out.failure(Failure::refused, operation.value);
  } else {
    out.integer(operation.number);
  }
  return {};
}

// Indexes are inclusive, negative ones count from the end; what lies outside is cut.
base::Status Operations::get_range(const Operation& operation, Writer& out) {
  Live live;
  OSTRAKA_ASSIGN(const bool present, keys_.find(operation.keyspace, operation.key, live));
  if (present && live.type != 0) {
    out.failure(Failure::wrong_type);
    return {};
  }
  const auto size = static_cast<std::int64_t>(present ? live.value.size() : 0);
  std::int64_t start = operation.number;
  std::int64_t end = operation.number2;
  start = std::max<std::int64_t>(start < 0 ? start + size : start, 0);
  end = std::max<std::int64_t>(end < 0 ? end + size : end, 0);
  end = std::min(end, size - 1);
  const bool inverted =
      operation.number < 0 && operation.number2 < 0 && operation.number > operation.number2;
  if (inverted || start > end || size == 0) {
    out.bytes({});
    return {};
  }
  out.bytes(live.value.substr(static_cast<std::size_t>(start),
                              static_cast<std::size_t>(end - start) + 1));
  return {};
}

}  // namespace ostraka::kv
