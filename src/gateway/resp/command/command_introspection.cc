// COMMAND and its subcommands, and the HELP subcommand of every container command.
#include "base/glob.h"
#include "gateway/resp/command/argument_docs.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/key_specs.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/command/name_limits.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;

// "get" or "client|id".
const CommandSpec* find_named(base::ByteView name) { return find_command(name); }

std::vector<const CommandSpec*> top_level() {
  std::vector<const CommandSpec*> commands;
  for (const CommandSpec& spec : all_commands()) {
    if (!is_subcommand(spec)) {
      commands.push_back(&spec);
    }
  }
  return commands;
}

void write_arguments_array(const std::vector<std::string_view>& args, RespWriter& reply) {
  reply.set(args.size());
  for (const std::string_view word : args) {
    reply.simple(word);
  }
}

void write_info(const CommandSpec& spec, RespWriter& reply) {
  reply.array(10);
  reply.bulk(spec.name);
  reply.integer(spec.arity);
  write_arguments_array(flags_of(spec), reply);
  reply.integer(spec.first_key);
  reply.integer(spec.last_key);
  reply.integer(spec.key_step);
  write_arguments_array(categories_of(spec), reply);
  reply.set(0);  // tips
  write_key_specs(spec, reply);
  const auto subcommands = subcommands_of(spec);
  reply.set(subcommands.size());
  for (const CommandSpec& subcommand : subcommands) {
    write_info(subcommand, reply);
  }
}

void write_docs(const CommandSpec& spec, RespWriter& reply) {
  const auto subcommands = subcommands_of(spec);
  const bool has_arguments = !spec.arguments.empty();
  reply.bulk(spec.name);
  reply.map(4U + (has_arguments ? 1U : 0U) + (subcommands.empty() ? 0U : 1U));
  reply.bulk("summary");
  reply.bulk(spec.summary);
  reply.bulk("since");
  reply.bulk(spec.since);
  reply.bulk("group");
  reply.bulk(spec.group);
  reply.bulk("complexity");
  reply.bulk(spec.complexity);
  if (has_arguments) {
    reply.bulk("arguments");
    write_arguments(parse_arguments(spec.arguments), reply);
  }
  if (!subcommands.empty()) {
    reply.bulk("subcommands");
    reply.map(subcommands.size());
    for (const CommandSpec& subcommand : subcommands) {
      write_docs(subcommand, reply);
    }
  }
}

std::string upper(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  return out;
}

bool has_category(const CommandSpec& spec, base::ByteView category) {
  const auto categories = categories_of(spec);
  return std::ranges::any_of(categories, [&](std::string_view with_sign) {
    return equals_ignoring_case(with_sign.substr(1), category);
  });
}

std::string all_info(codec::RespProtocol protocol) {
  std::string text;
  RespWriter reply(text, protocol);
  const auto commands = top_level();
  reply.array(commands.size());
  for (const CommandSpec* spec : commands) {
    write_info(*spec, reply);
  }
  return text;
}

}  // namespace

// Rendered once, because a transaction that repeats the command is answered in one turn.
void answer_command(LocalContext& /*context*/, Arguments /*words*/, RespWriter& reply) {
  static const std::string kResp2 = all_info(codec::RespProtocol::resp2);
  static const std::string kResp3 = all_info(codec::RespProtocol::resp3);
  reply.out().append(reply.is_resp3() ? kResp3 : kResp2);
}

void answer_command_count(LocalContext& /*context*/, Arguments /*words*/, RespWriter& reply) {
  reply.integer(static_cast<std::int64_t>(top_level().size()));
}

void answer_command_info(LocalContext& context, Arguments args, RespWriter& reply) {
  if (args.size() == 2) {
    answer_command(context, args, reply);
    return;
  }
  if (rejects_command_names(args, reply)) {
    return;
  }
  reply.array(args.size() - 2);
  for (const base::ByteView name : args.subspan(2)) {
    const CommandSpec* spec = find_named(name);
    if (spec == nullptr) {
      reply.null();
    } else {
      write_info(*spec, reply);
    }
  }
}

void answer_command_docs(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  if (rejects_command_names(args, reply)) {
    return;
  }
  std::vector<const CommandSpec*> commands;
  if (args.size() == 2) {
    commands = top_level();
  }
  for (const base::ByteView name : args.subspan(2)) {
    if (const CommandSpec* spec = find_named(name); spec != nullptr) {
      commands.push_back(spec);
    }
  }
  reply.map(commands.size());
  for (const CommandSpec* spec : commands) {
    write_docs(*spec, reply);
  }
}

void answer_command_list(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  std::vector<const CommandSpec*> found;
  if (args.size() == 2) {
    for (const CommandSpec& spec : all_commands()) {
      found.push_back(&spec);
    }
  } else if (args.size() == 5 && equals_ignoring_case(args[2], "filterby")) {
    const bool by_module = equals_ignoring_case(args[3], "module");
    const bool by_category = equals_ignoring_case(args[3], "aclcat");
    if (!by_module && !by_category && !equals_ignoring_case(args[3], "pattern")) {
      reply.error(text::kSyntax);
      return;
    }
    for (const CommandSpec& spec : all_commands()) {
      const bool wanted = by_category ? has_category(spec, args[4])
                                      : !by_module && base::glob_matches(args[4], spec.name,
                                                                         base::LetterCase::ignored);
      if (wanted) {
        found.push_back(&spec);
      }
    }
  } else {
    reply.error(text::kSyntax);
    return;
  }
  reply.array(found.size());
  for (const CommandSpec* spec : found) {
    reply.bulk(spec->name);
  }
}

// Redis clients print these lines unchanged.
void answer_help(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  const CommandSpec& container = *find_command(args[0]);
  const auto subcommands = subcommands_of(container);
  reply.array(1 + 2 * subcommands.size());
  reply.simple(upper(container.name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const CommandSpec& subcommand : subcommands) {
    std::string line = upper(subcommand.name.substr(container.name.size() + 1));
    if (!subcommand.arguments.empty()) {
      line.append(" ").append(subcommand.arguments);
    }
    reply.simple(line);
    reply.simple("    " + std::string(subcommand.summary) + ".");
  }
}

// Also GETKEYSANDFLAGS.
void answer_command_getkeys(LocalContext& /*context*/, Arguments args, RespWriter& reply) {
  const Arguments command = args.subspan(2);
  const CommandSpec* spec = find_command(command[0]);
  if (spec != nullptr && is_container(*spec) && command.size() > 1) {
    const CommandSpec* subcommand = find_subcommand(*spec, command[1]);
    spec = subcommand == nullptr ? spec : subcommand;
  }
  if (spec == nullptr) {
    reply.error("ERR Invalid command specified");
  } else if (!has_keys(*spec) || spec->group == "pubsub") {
    reply.error("ERR The command has no key arguments");
  } else if (!arity_matches(*spec, command.size())) {
    reply.error("ERR Invalid number of arguments specified for command");
  } else {
    const KeyPositions keys = key_positions(*spec, command);
    if (keys.first == 0 && runs_script(spec->id)) {
      reply.array(0);
      return;
    }
    if (keys.first == 0) {
      reply.error("ERR Invalid arguments specified for command");
      return;
    }
    reply.array((keys.last - keys.first) / keys.step + (keys.numkeys_after_first ? 0 : 1));
    for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
      if (equals_ignoring_case(args[1], "getkeys")) {
        reply.bulk(command[i]);
        continue;
      }
      reply.array(2);
      reply.bulk(command[i]);
      write_key_flags(*spec, command, i == keys.first, reply);
    }
  }
}

}  // namespace ostraka::gateway::resp
