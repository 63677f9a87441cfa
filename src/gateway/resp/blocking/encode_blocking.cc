// Encodes blocking commands as their non-blocking variants. Inside MULTI they never block.
#include "codec/types/collection.h"
#include "gateway/resp/blocking/blocking_arguments.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/types/stream/stream_arguments.h"
#include "gateway/resp/types/string/float_text.h"

#include <cmath>
#include <cstdint>
#include <string>

namespace ostraka::gateway::resp {
namespace {

bool counts_keys(CommandId id) { return id == CommandId::blmpop || id == CommandId::bzmpop; }

struct NonBlockingVariant {
  CommandId command;
  EncodeFunction encode;
};

// The equivalent non-blocking command.
NonBlockingVariant non_blocking_variant_of(CommandId id) {
  if (moves(id)) {
    return {.command = id == CommandId::blmove ? CommandId::lmove : CommandId::rpoplpush,
            .encode = encode_lmove};
  }
  return id == CommandId::bzmpop
             ? NonBlockingVariant{.command = CommandId::zmpop, .encode = encode_zmpop}
             : NonBlockingVariant{.command = CommandId::lmpop, .encode = encode_lmpop};
}

// The last argument, or the first for BLMPOP and BZMPOP.
base::ByteView timeout_argument(CommandId id, Arguments args) {
  return counts_keys(id) ? args[1] : args.back();
}

std::optional<base::Duration> read_timeout(base::ByteView word, Plan& plan) {
  // The most milliseconds that fit a Duration: a few centuries.
  constexpr long double kForEver = 9e12L;
  constexpr long double kRefused = 9223372036854775808.0L;
  const std::optional<long double> seconds = parse_float(word);
  if (!seconds) {
    plan.fail("ERR timeout is not a float or out of range");
    return std::nullopt;
  }
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0 || ms >= kRefused) {
    plan.fail("ERR timeout is negative");
    return std::nullopt;
  }
  return base::Duration::milliseconds(ms < kForEver ? static_cast<std::int64_t>(ms) : 0);
}

// The default COUNT for a stream read after a wakeup.
constexpr base::ByteView kAwaitedEntriesMax = "1000";

std::vector<base::ByteView> arguments_for_stream(CommandId id, Arguments args, std::size_t key) {
  const KeyPositions keys = key_positions(spec_of(id), args);
  const Arguments options = args.subspan(0, keys.first - 1);
  std::vector<base::ByteView> fewer = {options[0], "count", kAwaitedEntriesMax};
  // A later COUNT overrides the default.
  fewer.insert(fewer.end(), options.begin() + 1, options.end());
  fewer.insert(fewer.end(), {"streams", args[keys.first + key], args[keys.last + 1 + key]});
  return fewer;
}

}  // namespace

bool reads_streams(CommandId id) { return id == CommandId::xread || id == CommandId::xreadgroup; }

std::optional<base::Duration> timeout_of(CommandId id, Arguments args, Plan& plan) {
  if (!reads_streams(id)) {
    return read_timeout(timeout_argument(id, args), plan);
  }
  const auto reading = parse_xread_options(id, args, plan);
  return reading ? reading->block : std::nullopt;
}

std::vector<base::ByteView> awaited_keys(CommandId id, Arguments args) {
  if (moves(id)) {
    return {args[1]};
  }
  const KeyPositions keys = key_positions(spec_of(id), args);
  const Arguments named = args.subspan(keys.first, keys.last - keys.first + 1);
  return {named.begin(), named.end()};
}

std::vector<base::ByteView> arguments_for_key(CommandId id, Arguments args, std::size_t key) {
  if (reads_streams(id)) {
    return arguments_for_stream(id, args, key);
  }
  if (moves(id)) {
    return {args.begin(), args.end()};
  }
  const KeyPositions keys = key_positions(spec_of(id), args);
  std::vector<base::ByteView> fewer = {args[0]};
  if (counts_keys(id)) {
    fewer.insert(fewer.end(), {args[1], "1"});
  }
  fewer.push_back(args[keys.first + key]);
  const Arguments rest = args.subspan(keys.last + 1);
  fewer.insert(fewer.end(), rest.begin(), rest.end());
  return fewer;
}

// BLPOP, BRPOP, BZPOPMIN, BZPOPMAX
bool encode_blocking_pop(const EncodeContext& context, Arguments args, Plan& plan) {
  if (!read_timeout(args.back(), plan)) {
    return false;
  }
  std::string others;
  for (const base::ByteView key : args.subspan(2, args.size() - 3)) {
    codec::append_item(others, key);
  }
  const CommandId id = context.command;
  const bool sorted = id == CommandId::bzpopmin || id == CommandId::bzpopmax;
  std::uint32_t flags = id == CommandId::blpop ? codec::kListLeft : 0;
  if (id == CommandId::bzpopmax) {
    flags = codec::kSortedReverse;
  }
  plan.add({.code = sorted ? codec::OpCode::sorted_take : codec::OpCode::list_pop_any,
            .keyspace = context.keyspace,
            .flags = flags,
            .number = 1,
            .key = args[1],
            .value = others});
  plan.render_as(sorted ? Render::scored_one_of_key : Render::popped_one);
  return true;
}

// BLMOVE, BRPOPLPUSH, BLMPOP, BZMPOP. The timeout is validated last.
bool encode_non_blocking_variant(const EncodeContext& context, Arguments args, Plan& plan) {
  const NonBlockingVariant non_blocking = non_blocking_variant_of(context.command);
  EncodeContext as_twin = context;
  as_twin.command = non_blocking.command;
  std::vector<base::ByteView> others(args.begin(), args.end());
  others.erase(counts_keys(context.command) ? others.begin() + 1 : others.end() - 1);
  codec::CommandBuilder unused;
  Plan dry_run(unused);
  if (!non_blocking.encode(as_twin, others, dry_run)) {
    return plan.fail(dry_run.error());
  }
  return read_timeout(timeout_argument(context.command, args), plan) &&
         non_blocking.encode(as_twin, others, plan);
}

}  // namespace ostraka::gateway::resp
