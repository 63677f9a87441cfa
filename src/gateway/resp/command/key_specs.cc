#include "gateway/resp/command/key_specs.h"

#include "gateway/auth/users.h"
#include "gateway/resp/types/string/conditional_strings.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;

constexpr std::string_view kKeyRead = "RO access";
constexpr std::string_view kKeyChanged = "RW update";
constexpr std::string_view kKeyReadAndChanged = "RW access update";
constexpr std::string_view kKeyTakenFrom = "RW access delete";
constexpr std::string_view kKeyReplaced = "OW update";

struct KeyUse {
  std::string_view commands;
  std::string_view first;
  std::string_view others = {};  // flags of the other keys; empty: same as the first key
};

// Commands that are not listed get default flags for a read or an update.
constexpr KeyUse kKeyUses[] = {
    {"exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime "
     "object|refcount scard sismember strlen touch type watch xlen zcard",
     "RO"},
    {"xreadgroup", kKeyRead},
    {"pfcount", "RW access"},
    {"append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create "
     "xgroup|createconsumer",
     "RW insert"},
    {"decr decrby eval evalsha fcall getex getset hincrby hincrbyfloat incr incrby incrbyfloat "
     "move setbit zincrby",
     kKeyReadAndChanged},
    {"hgetex ostraka.campaign ostraka.lock ostraka.once", kKeyReadAndChanged},
    {"increx", kKeyReadAndChanged},
    {"delex", "RW delete variable_flags"},
    {"delifeq", "RM delete"},
    {"msetex", kKeyReplaced},
    {"xackdel", "RW update delete"},
    {"xdelex", "RW delete"},
    {"hgetdel", kKeyTakenFrom},
    {"bitfield set", "RW access update variable_flags"},
    {"blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel lmpop lpop rpop spop zmpop zpopmax "
     "zpopmin",
     kKeyTakenFrom},
    {"hdel lrem ltrim srem xautoclaim xdel xgroup|delconsumer xgroup|destroy xtrim zrem "
     "zremrangebylex zremrangebyrank zremrangebyscore",
     "RW delete"},
    {"del ostraka.unlock unlink", "RM delete"},
    {"mset ostraka.put psetex restore restore-asking setex", kKeyReplaced},
    {"msetnx setnx", "OW insert"},
    {"spublish ssubscribe sunsubscribe", "not_key"},
    {"bitop geosearchstore sdiffstore sunionstore zdiffstore zinterstore zrangestore zunionstore",
     kKeyReplaced, kKeyRead},
    {"sinterstore", kKeyChanged, kKeyRead},
    {"pfmerge", "RW access insert", kKeyRead},
    {"copy georadius georadiusbymember sort", kKeyRead, kKeyReplaced},
    {"blmove brpoplpush lmove rpoplpush smove", kKeyTakenFrom, "RW insert"},
    {"rename", kKeyTakenFrom, kKeyReplaced},
    {"renamenx", kKeyTakenFrom, "OW insert"},
};

KeyUse key_use_of(const CommandSpec& spec) {
  for (const KeyUse& use : kKeyUses) {
    if (has_word(use.commands, spec.name)) {
      return use;
    }
  }
  return {spec.name, is_write(spec.id) ? kKeyChanged : kKeyRead};
}

struct KeySpec {
  enum class Keys : std::uint8_t { range, counted, unknown };
  std::string_view flags;
  int at = 0;  // index of the first key or the key count, or where the search for `keyword` starts
  std::string_view keyword = {};  // precedes the first key
  Keys keys = Keys::range;
  int last = 0;  // from the first key on; negative: from the end of the command
  int step = 1;
  int share = 0;  // 2: only the first half of the remaining arguments
};

std::vector<KeySpec> specs_of_movable(const CommandSpec& spec, const KeyUse& use) {
  using enum KeySpec::Keys;
  const KeySpec first{.flags = use.first, .at = 1};
  if (spec.group == "stream") {
    const int from = spec.id == CommandId::xread ? 1 : 4;
    return {{.flags = use.first, .at = from, .keyword = "STREAMS", .last = -1, .share = 2}};
  }
  if (spec.group == "geo") {
    return {first,
            {.flags = use.others, .at = -spec.arity, .keyword = "STORE"},
            {.flags = use.others, .at = -spec.arity, .keyword = "STOREDIST"}};
  }
  if (spec.id == CommandId::sort) {
    return {first, {.flags = kKeyRead, .keys = unknown}, {.flags = use.others, .keys = unknown}};
  }
  if (spec.id == CommandId::sort_ro) {
    return {first, {.flags = kKeyRead, .keys = unknown}};
  }
  if (spec.id == CommandId::msetex) {
    return {{.flags = use.first, .at = 1, .keys = counted, .step = 2}};
  }
  if (spec.first_key != 0) {
    return {first, {.flags = use.others, .at = 2, .keys = counted}};
  }
  const bool has_leading_argument = runs_script(spec.id) || has_flag(spec, "blocking");
  return {{.flags = use.first, .at = has_leading_argument ? 2 : 1, .keys = counted}};
}

std::vector<KeySpec> key_specs_of(const CommandSpec& spec) {
  if (!has_keys(spec)) {
    return {};
  }
  const KeyUse use = key_use_of(spec);
  if (has_flag(spec, "movablekeys")) {
    return specs_of_movable(spec, use);
  }
  const auto from = [&spec](int first, std::string_view flags) {
    return KeySpec{.flags = flags,
                   .at = first,
                   .last = spec.last_key < 0 ? spec.last_key : spec.last_key - first,
                   .step = spec.key_step};
  };
  if (use.others.empty()) {
    return {from(spec.first_key, use.first)};
  }
  return {{.flags = use.first, .at = spec.first_key}, from(spec.first_key + 1, use.others)};
}

std::string_view flags_of_key(const CommandSpec& spec, Arguments args, bool is_first_key) {
  const auto has_option = [args](std::size_t from, std::string_view option) {
    return std::ranges::any_of(args.subspan(from), [option](base::ByteView word) {
      return equals_ignoring_case(word, option);
    });
  };
  const KeyUse use = key_use_of(spec);
  std::string_view flags = is_first_key || use.others.empty() ? use.first : use.others;
  if (spec.id == CommandId::set) {
    const bool compares = std::ranges::any_of(
        args.subspan(3), [](auto word) { return comparison_named(word).has_value(); });
    const std::string_view without_get = compares ? kKeyChanged : kKeyReplaced;
    flags = has_option(3, "get") ? kKeyReadAndChanged : without_get;
  } else if (spec.id == CommandId::delex) {
    flags = args.size() > 2 ? "RW delete" : "RM delete";
  } else if (spec.id == CommandId::bitfield) {
    flags = has_option(2, "set") || has_option(2, "incrby") ? kKeyReadAndChanged : kKeyRead;
  }
  return flags;
}

void write_flag_names(std::string_view flags, RespWriter& reply) {
  const std::vector<base::ByteView> args = auth::permission_rules(flags);
  reply.set(args.size());
  for (const base::ByteView word : args) {
    reply.simple(word);
  }
}

void write_method(std::string_view type, std::string_view keyword,
                  std::initializer_list<std::pair<std::string_view, int>> numbers,
                  RespWriter& reply) {
  reply.map(2);
  reply.bulk("type");
  reply.bulk(type);
  reply.bulk("spec");
  reply.map(numbers.size() + (keyword.empty() ? 0 : 1));
  if (!keyword.empty()) {
    reply.bulk("keyword");
    reply.bulk(keyword);
  }
  for (const auto& [name, number] : numbers) {
    reply.bulk(name);
    reply.integer(number);
  }
}

void write_key_spec(const KeySpec& spec, RespWriter& reply) {
  reply.map(3);
  reply.bulk("flags");
  write_flag_names(spec.flags, reply);
  reply.bulk("begin_search");
  if (spec.keys == KeySpec::Keys::unknown) {
    write_method("unknown", {}, {}, reply);
  } else if (spec.keyword.empty()) {
    write_method("index", {}, {{"index", spec.at}}, reply);
  } else {
    write_method("keyword", spec.keyword, {{"startfrom", spec.at}}, reply);
  }
  reply.bulk("find_keys");
  if (spec.keys == KeySpec::Keys::unknown) {
    write_method("unknown", {}, {}, reply);
  } else if (spec.keys == KeySpec::Keys::counted) {
    write_method("keynum", {}, {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", spec.step}}, reply);
  } else {
    write_method("range", {},
                 {{"lastkey", spec.last}, {"keystep", spec.step}, {"limit", spec.share}}, reply);
  }
}

}  // namespace

void write_key_specs(const CommandSpec& spec, RespWriter& reply) {
  const std::vector<KeySpec> specs = key_specs_of(spec);
  reply.set(specs.size());
  for (const KeySpec& each : specs) {
    write_key_spec(each, reply);
  }
}

KeyAccess key_access(const CommandSpec& spec, Arguments args, bool is_first_key) {
  const std::string_view flags = flags_of_key(spec, args, is_first_key);
  return {.reads = has_word(flags, "access"),
          .writes =
              has_word(flags, "insert") || has_word(flags, "update") || has_word(flags, "delete")};
}

void write_key_flags(const CommandSpec& spec, Arguments args, bool is_first_key,
                     RespWriter& reply) {
  write_flag_names(flags_of_key(spec, args, is_first_key), reply);
}

}  // namespace ostraka::gateway::resp
