#include "gateway/resp/types/string/conditional_strings.h"

#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/version_gates.h"

#include <cstdint>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {

std::optional<codec::Comparison> comparison_named(base::ByteView option) {
  constexpr std::pair<std::string_view, codec::Comparison> kNames[] = {
      {"ifeq", codec::Comparison::equal},
      {"ifne", codec::Comparison::different},
      {"ifdeq", codec::Comparison::digest_equal},
      {"ifdne", codec::Comparison::digest_different}};
  for (const auto& [name, comparison] : kNames) {
    if (equals_ignoring_case(option, name)) {
      return comparison;
    }
  }
  return std::nullopt;
}

bool encode_delex(const EncodeContext& context, Arguments args, Plan& plan) {
  if (args.size() == 2) {
    plan.add({.code = codec::OpCode::remove, .keyspace = context.keyspace, .key = args[1]});
    return true;
  }
  const bool is_delex = context.command == CommandId::delex;
  if (is_delex && args.size() != 4) {
    return plan.fail(wrong_arity("delex"));
  }
  const std::optional<codec::Comparison> comparison = comparison_named(is_delex ? args[2] : "ifeq");
  if (!comparison.has_value()) {
    return plan.fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  }
  if (!allows_newer_command(context, is_delex ? "DELEX" : "DELIFEQ", plan)) {
    return false;
  }
  plan.add({.code = codec::OpCode::remove_if,
            .keyspace = context.keyspace,
            .number = static_cast<std::int64_t>(*comparison),
            .key = args[1],
            .key2 = args.back()});
  plan.render_as(is_delex ? Render::removed_if : Render::value);
  return true;
}

bool encode_digest(const EncodeContext& context, Arguments args, Plan& plan) {
  if (!allows_newer_command(context, "DIGEST", plan)) {
    return false;
  }
  plan.add({.code = codec::OpCode::string_digest, .keyspace = context.keyspace, .key = args[1]});
  return true;
}

}  // namespace ostraka::gateway::resp
