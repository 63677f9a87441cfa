// Encoders for commands on keys of any type and on whole databases, such as DEL, EXPIRE and
// FLUSHALL.
#include "codec/cluster/position.h"
#include "codec/resp/resp_number.h"
#include "codec/txn/transaction.h"
#include "gateway/resp/command/absolute_time.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/types/key/scan_range.h"

#include <algorithm>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::Operation;

bool add_each(const EncodeContext& context, Arguments args, OpCode code, Plan& plan) {
  for (const base::ByteView key : args.subspan(1)) {
    plan.add({.code = code, .keyspace = context.keyspace, .key = key});
  }
  plan.render_as(Render::sum);
  return true;
}

bool may_flush(const EncodeContext& context, model::KeyspaceId keyspace, Plan& plan) {
  const base::Status allowed = context.server.info.check_flush(keyspace);
  return allowed.has_value() || plan.fail("ERR " + allowed.error().context);
}

// NX, XX, GT, LT in any case and order.
bool read_expire_flags(Arguments options, std::uint32_t& flags, Plan& plan) {
  for (const base::ByteView option : options) {
    if (equals_ignoring_case(option, "nx")) {
      flags |= codec::kExpireIfNone;
    } else if (equals_ignoring_case(option, "xx")) {
      flags |= codec::kExpireIfSome;
    } else if (equals_ignoring_case(option, "gt")) {
      flags |= codec::kExpireIfGreater;
    } else if (equals_ignoring_case(option, "lt")) {
      flags |= codec::kExpireIfLess;
    } else {
      return plan.fail("ERR Unsupported option " +
                       std::string(option.substr(0, option.find('\0'))));
    }
  }
  constexpr std::uint32_t kOthers =
      codec::kExpireIfSome | codec::kExpireIfGreater | codec::kExpireIfLess;
  if ((flags & codec::kExpireIfNone) != 0 && (flags & kOthers) != 0) {
    return plan.fail("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  constexpr std::uint32_t kBoth = codec::kExpireIfGreater | codec::kExpireIfLess;
  if ((flags & kBoth) == kBoth) {
    return plan.fail("ERR GT and LT options at the same time are not compatible");
  }
  return true;
}

}  // namespace

bool encode_remove(const EncodeContext& context, Arguments args, Plan& plan) {
  return add_each(context, args, OpCode::remove, plan);
}

// A lookup may read a megabyte, so a key that is named many times is looked up once.
bool encode_exists(const EncodeContext& context, Arguments args, Plan& plan) {
  constexpr std::size_t kRepetitionsMax = 64;
  if (args.size() <= kRepetitionsMax || context.partition == model::Partition::ring ||
      !has_collections(context.server)) {
    return add_each(context, args, OpCode::exists, plan);
  }
  std::vector<base::ByteView> keys(args.begin() + 1, args.end());
  std::ranges::sort(keys);
  std::string repetitions;
  for (auto key = keys.begin(); key != keys.end();) {
    const auto next = std::find_if(key, keys.end(), [key](auto other) { return other != *key; });
    base::Writer(repetitions).varint(static_cast<std::uint64_t>(next - key));
    key = next;
  }
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  if (args.size() - keys.size() <= kRepetitionsMax) {
    return add_each(context, args, OpCode::exists, plan);
  }
  plan.add_note(context.keyspace, keys.front(), Note::repeated, repetitions);
  for (const base::ByteView key : keys) {
    plan.add({.code = OpCode::exists, .keyspace = context.keyspace, .key = key});
  }
  return true;
}

bool encode_type(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool any_type = has_collections(context.server);
  plan.add({.code = any_type ? OpCode::type_of : OpCode::exists,
            .keyspace = context.keyspace,
            .key = args[1]});
  plan.render_as(any_type ? Render::type_name : Render::type);
  return true;
}

bool encode_rename(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool if_absent = context.command == CommandId::renamenx;
  plan.add({.code = OpCode::rename,
            .keyspace = context.keyspace,
            .flags = if_absent ? codec::kRenameIfAbsent : 0,
            .key = args[1],
            .key2 = args[2]});
  return true;
}

bool encode_copy(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = 0;
  SelectedDatabase destination{.keyspace = context.keyspace, .partition = context.partition};
  for (ArgumentCursor in(args.subspan(3)); in.has_more();) {
    if (in.take("replace")) {
      flags |= codec::kCopyReplace;
    } else if (in.take("db", 1)) {
      const DatabaseChoice choice = choose_database(context.server, in.word());
      if (!choice) {
        return plan.fail(choice.error() == text::kNoSelect ? text::kCopyUnsupported
                                                           : choice.error());
      }
      destination = *choice;
    } else {
      return plan.fail(text::kSyntax);
    }
  }
  if (destination.keyspace == context.keyspace && args[1] == args[2]) {
    return plan.fail(text::kSameObject);
  }
  if (const std::string_view refusal = isolation_error(destination); !refusal.empty()) {
    return plan.fail(refusal);
  }
  const bool is_sharded =
      destination.is_sharded() || context.partition != model::Partition::unsharded;
  if (destination.keyspace != context.keyspace && is_sharded && !spans_shards(context.server)) {
    return plan.fail(text::kCopyCrossShard);
  }
  plan.add({.code = OpCode::copy,
            .keyspace = context.keyspace,
            .keyspace2 = destination.keyspace,
            .flags = flags,
            .key = args[1],
            .key2 = args[2]});
  return true;
}

bool encode_move(const EncodeContext& context, Arguments args, Plan& plan) {
  if (context.server.options.cluster != nullptr) {
    return plan.fail("ERR MOVE is not allowed in cluster mode");
  }
  const DatabaseChoice choice = choose_database(context.server, args[2]);
  if (!choice) {
    return plan.fail(choice.error());
  }
  if (choice->keyspace == context.keyspace) {
    return plan.fail(text::kSameObject);
  }
  if (const std::string_view refusal = isolation_error(*choice); !refusal.empty()) {
    return plan.fail(refusal);
  }
  const bool is_sharded = choice->is_sharded() || context.partition != model::Partition::unsharded;
  if (is_sharded && !spans_shards(context.server)) {
    return plan.fail("CROSSSLOT MOVE works among databases 0 to 15 only");
  }
  plan.add({.code = OpCode::copy,
            .keyspace = context.keyspace,
            .keyspace2 = choice->keyspace,
            .flags = codec::kCopyMove,
            .key = args[1],
            .key2 = args[1]});
  return true;
}

bool encode_swapdb(const EncodeContext& context, Arguments args, Plan& plan) {
  if (context.server.options.cluster != nullptr) {
    return plan.fail("ERR SWAPDB is not allowed in cluster mode");
  }
  const DatabaseChoice first = choose_database(context.server, args[1]);
  const DatabaseChoice second = choose_database(context.server, args[2]);
  if (!first && first.error() == text::kNotInteger) {
    return plan.fail("ERR invalid first DB index");
  }
  if (!second && second.error() == text::kNotInteger) {
    return plan.fail("ERR invalid second DB index");
  }
  if (!first || !second) {
    return plan.fail(first ? second.error() : first.error());
  }
  for (const SelectedDatabase& each : {*first, *second}) {
    if (const std::string_view refusal = isolation_error(each); !refusal.empty()) {
      return plan.fail(refusal);
    }
    if (!may_flush(context, each.keyspace, plan)) {
      return false;
    }
  }
  if ((first->is_sharded() || second->is_sharded()) && !spans_shards(context.server)) {
    return plan.fail("ERR SWAPDB works among databases 0 to 15 only");
  }
  plan.add(
      {.code = OpCode::swap_keyspaces, .keyspace = first->keyspace, .keyspace2 = second->keyspace});
  return true;
}

bool encode_expire(const EncodeContext& context, Arguments args, Plan& plan) {
  std::uint32_t flags = 0;
  if (!read_expire_flags(args.subspan(3), flags, plan)) {
    return false;
  }
  const auto number = codec::parse_resp_integer(args[2]);
  if (!number) {
    return plan.fail(text::kNotInteger);
  }
  const bool seconds =
      context.command == CommandId::expire || context.command == CommandId::expireat;
  const bool relative =
      context.command == CommandId::expire || context.command == CommandId::pexpire;
  const auto deadline =
      expiry_from(*number, seconds ? TimeUnit::seconds : TimeUnit::milliseconds,
                  relative ? TimeBase::relative : TimeBase::absolute, context.now_ms());
  if (!deadline) {
    return plan.fail(invalid_expire(spec_of(context.command).name));
  }
  const auto time = resolve_expiry_time(context, {.ms = *deadline, .is_relative = relative});
  if (!time.has_value()) {
    return plan.fail(time.error());
  }
  plan.add({.code = time->is_relative ? OpCode::expire_in : OpCode::expire_at,
            .keyspace = context.keyspace,
            .flags = flags,
            .expiry_ms = time->ms,
            .key = args[1]});
  return true;
}

bool encode_persist(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.add({.code = OpCode::persist, .keyspace = context.keyspace, .key = args[1]});
  return true;
}

bool encode_ttl(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.add({.code = OpCode::expiry_of, .keyspace = context.keyspace, .key = args[1]});
  if (context.command == CommandId::expiretime) {
    plan.render_as(Render::expiry_s);
    return true;
  }
  if (context.command == CommandId::pexpiretime) {
    return true;
  }
  plan.add({.code = OpCode::log_time, .keyspace = context.keyspace});
  plan.render_as(context.command == CommandId::ttl ? Render::time_left_s : Render::time_left_ms);
  return true;
}

bool encode_object(const EncodeContext& context, Arguments args, Plan& plan) {
  Operation operation{.code = OpCode::get, .keyspace = context.keyspace, .key = args[2]};
  if (context.command == CommandId::object_encoding) {
    if (has_collections(context.server)) {
      plan.add({.code = OpCode::encoding_of, .keyspace = context.keyspace, .key = args[2]});
    }
    plan.render_as(Render::encoding);
  } else if (context.command == CommandId::object_refcount) {
    plan.render_as(Render::refcount);
  } else {
    operation.code = OpCode::exists;
    plan.render_as(context.command == CommandId::object_idletime ? Render::idle_time
                                                                 : Render::access_frequency);
  }
  plan.add(operation);
  return true;
}

bool encode_memory_usage(const EncodeContext& context, Arguments args, Plan& plan) {
  constexpr std::int64_t kSamplesUsual = 5;
  std::int64_t samples = kSamplesUsual;
  ArgumentCursor in(args.subspan(3));
  while (in.has_more()) {
    in.require(in.take("samples", 1));
    samples = in.integer();
    in.require(samples >= 0);
  }
  if (!in.ok()) {
    return plan.fail(in.error());
  }
  plan.add(
      {.code = OpCode::memory_of, .keyspace = context.keyspace, .number = samples, .key = args[2]});
  return true;
}

bool encode_randomkey(const EncodeContext& context, Arguments /*words*/, Plan& plan) {
  plan.add({.code = OpCode::random_key,
            .keyspace = context.keyspace,
            .number = static_cast<std::int64_t>(context.random)});
  return true;
}

// The state machine treats an empty pattern as no filter; in Redis it matches only the empty key.
bool encode_keys(const EncodeContext& context, Arguments args, Plan& plan) {
  const base::ByteView pattern = args[1];
  ScanPart part = positions_matching(context.partition, pattern);
  if (pattern.empty()) {
    codec::append_position(part.begin, context.partition, {});
    part.end = part.begin + '\0';
  }
  plan.add({.code = OpCode::scan,
            .keyspace = context.keyspace,
            .number = codec::kAllKeysAtOnce,
            .key = part.begin,
            .key2 = part.end,
            .value = pattern == "*" ? base::ByteView() : pattern});
  plan.render_as(Render::keys);
  return true;
}

bool encode_dbsize(const EncodeContext& context, Arguments /*words*/, Plan& plan) {
  const bool is_sharded = context.partition != model::Partition::unsharded;
  plan.add({.code = OpCode::count,
            .keyspace = context.keyspace,
            .number = is_sharded ? codec::kAllKeysAtOnce : 0});
  plan.render_as(Render::total);
  return true;
}

bool encode_flush(const EncodeContext& context, Arguments args, Plan& plan) {
  const bool known_option =
      args.size() == 1 || (args.size() == 2 && (equals_ignoring_case(args[1], "async") ||
                                                equals_ignoring_case(args[1], "sync")));
  if (!known_option) {
    return plan.fail(text::kSyntax);
  }
  std::vector<model::KeyspaceId> keyspaces;
  if (context.command == CommandId::flushdb || context.server.options.serves_one_keyspace()) {
    keyspaces.push_back(context.keyspace);
  } else {
    for (std::uint32_t database = 0; database < kDatabases; ++database) {
      keyspaces.push_back(current_database(context.server, {.number = database}).keyspace);
    }
    // Other keyspaces may belong to other users, but the client expects its own to be emptied.
    if (context.database_number >= kDatabases && spans_shards(context.server)) {
      keyspaces.push_back(context.keyspace);
    }
  }
  if (!std::ranges::all_of(keyspaces, [&](auto each) { return may_flush(context, each, plan); })) {
    return false;
  }
  for (const model::KeyspaceId keyspace : keyspaces) {
    plan.add({.code = OpCode::flush_keyspace, .keyspace = keyspace});
  }
  plan.render_as(Render::all_ok);
  return true;
}

}  // namespace ostraka::gateway::resp
