// Hash field expiry: HEXPIRE, HTTL and their variants as in Redis 7.4; HGETEX, HSETEX and HGETDEL
// as in Redis 8.0.
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "codec/types/field_expiry.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// The latest expiry time that Redis accepts, in the year 4199.
constexpr std::int64_t kFieldTimeMax = (std::int64_t{1} << 46) - 1;

// The four time options: EX, PX, EXAT and PXAT.
struct FieldTime {
  std::string_view option;
  CommandId setter;
  CommandId getter;
  bool in_seconds;
  bool from_now;
};
constexpr FieldTime kFieldTimes[] = {
    {"ex", CommandId::hexpire, CommandId::httl, true, true},
    {"px", CommandId::hpexpire, CommandId::hpttl, false, true},
    {"exat", CommandId::hexpireat, CommandId::hexpiretime, true, false},
    {"pxat", CommandId::hpexpireat, CommandId::hpexpiretime, false, false},
};

// Returns null if the argument is not a time option.
const FieldTime* field_time_named(base::ByteView word) {
  const auto* const time = std::ranges::find_if(
      kFieldTimes, [&](const FieldTime& each) { return equals_ignoring_case(word, each.option); });
  return time == std::end(kFieldTimes) ? nullptr : time;
}

// `FIELDS count ...` at the end of a command, and Redis' errors for an invalid count.
struct FieldList {
  std::size_t arguments_each = 1;
  std::string_view not_positive = "ERR Number of fields must be a positive integer";
  std::string_view another = "ERR The `numfields` parameter must match the number of arguments";
};

// Parses the arguments of one command into its operation, and reports the first error.
class FieldCommand {
 public:
  FieldCommand(const EncodeContext& context, Arguments args, codec::OpCode code)
      : context_(context),
        args_(args),
        operation_{.code = code, .keyspace = context.keyspace, .key = args[1]} {}

  void add_flags(std::uint32_t flags) { operation_.flags |= flags; }
  [[nodiscard]] bool has_any(std::uint32_t flags) const { return (operation_.flags & flags) != 0; }
  void refuse(std::string_view mistake) {
    if (mistake_.empty()) {
      mistake_ = mistake;
    }
  }
  [[nodiscard]] const std::string& mistake() const { return mistake_; }

  void read_time(base::ByteView word, const FieldTime& time) {
    const std::int64_t unit = time.in_seconds ? 1000 : 1;
    const auto number = codec::parse_resp_integer(word);
    if (!number) {
      refuse(text::kNotInteger);
    } else if (*number < 0) {
      refuse("ERR invalid expire time, must be >= 0");
    } else if (*number > (kFieldTimeMax - (time.from_now ? context_.now_ms : 0)) / unit) {
      refuse(invalid_expire(spec_of(context_.command).name));
    } else {
      operation_.expiry_ms = *number * unit;
      add_flags(codec::kFieldSetsExpiry | (time.from_now ? codec::kFieldFromNow : 0));
    }
  }

  void read_fields(std::size_t at, const FieldList& form = {}) {
    if (at + 1 >= args_.size() || !equals_ignoring_case(args_[at], "fields")) {
      refuse("ERR Mandatory argument FIELDS is missing or not at the right position");
      return;
    }
    const Arguments rest = args_.subspan(at + 2);
    const std::int64_t count = codec::parse_resp_integer(args_[at + 1]).value_or(0);
    if (count < 1) {
      refuse(form.not_positive);
    } else if (static_cast<std::size_t>(count) * form.arguments_each != rest.size()) {
      refuse(form.another);
    }
    for (std::size_t i = 0; i < rest.size() && mistake_.empty(); ++i) {
      if (const auto too_long = i % form.arguments_each == 0
                                    ? member_error(context_.server, rest[i])
                                    : std::string_view();
          !too_long.empty()) {
        refuse(too_long);
      }
      codec::append_item(list_, rest[i]);
    }
  }

  // As in Redis, WRONGTYPE takes precedence over an argument error.
  bool add_to(Plan& plan) {
    operation_.value = list_;
    if (!mistake_.empty()) {
      operation_.code = codec::OpCode::refuse;
      operation_.flags = codec::flags_for(codec::DataType::hash, codec::kRefuseAbsent);
      operation_.value = mistake_;
    }
    plan.add(operation_);
    return true;
  }

 private:
  const EncodeContext& context_;
  Arguments args_;
  codec::Operation operation_;
  std::string list_;
  std::string mistake_;
};

}  // namespace

bool encode_hexpire(const EncodeContext& context, Arguments args, Plan& plan) {
  constexpr std::pair<std::string_view, std::uint32_t> kConditions[] = {
      {"nx", codec::kExpireIfNone},
      {"xx", codec::kExpireIfSome},
      {"gt", codec::kExpireIfGreater},
      {"lt", codec::kExpireIfLess}};
  FieldCommand command(context, args, codec::OpCode::field_expire);
  command.read_time(args[2], *std::ranges::find(kFieldTimes, context.command, &FieldTime::setter));
  std::size_t fields_at = 3;
  for (const auto& [name, flag] : kConditions) {
    if (equals_ignoring_case(args[3], name)) {
      command.add_flags(flag);
      ++fields_at;
    }
  }
  command.read_fields(fields_at,
                      {.not_positive = "ERR Parameter `numFields` should be greater than 0"});
  return command.add_to(plan);
}

bool encode_httl(const EncodeContext& context, Arguments args, Plan& plan) {
  const FieldTime& time = *std::ranges::find(kFieldTimes, context.command, &FieldTime::getter);
  FieldCommand command(context, args, codec::OpCode::field_expiries);
  command.add_flags((time.in_seconds ? codec::kFieldSeconds : 0) |
                    (time.from_now ? codec::kFieldFromNow : 0));
  command.read_fields(2);
  return command.add_to(plan);
}

bool encode_hpersist(const EncodeContext& context, Arguments args, Plan& plan) {
  FieldCommand command(context, args, codec::OpCode::field_expire);
  command.read_fields(2);
  return command.add_to(plan);
}

// Encoded like HGETEX with PXAT 0.
bool encode_hgetdel(const EncodeContext& context, Arguments args, Plan& plan) {
  FieldCommand command(context, args, codec::OpCode::field_expire);
  command.add_flags(codec::kFieldValues | codec::kFieldSetsExpiry);
  command.read_fields(2);
  return command.add_to(plan);
}

bool encode_hgetex(const EncodeContext& context, Arguments args, Plan& plan) {
  const FieldTime* const time = field_time_named(args[2]);
  if (time == nullptr && !equals_ignoring_case(args[2], "persist")) {
    FieldCommand read(context, args, codec::OpCode::element_get);
    read.add_flags(codec::flags_for(codec::DataType::hash));
    read.read_fields(2);
    return read.add_to(plan);
  }
  FieldCommand command(context, args, codec::OpCode::field_expire);
  command.add_flags(codec::kFieldValues);
  if (time != nullptr) {
    command.read_time(args[3], *time);
  }
  command.read_fields(time != nullptr ? 4 : 3);
  return command.add_to(plan);
}

// Only for this command does Redis report argument errors before it checks the key.
bool encode_hsetex(const EncodeContext& context, Arguments args, Plan& plan) {
  FieldCommand command(context, args, codec::OpCode::field_put);
  std::size_t at = 2;
  for (; at < args.size() && !equals_ignoring_case(args[at], "fields"); ++at) {
    const FieldTime* const time = field_time_named(args[at]);
    const bool if_absent = equals_ignoring_case(args[at], "fnx");
    if (if_absent || equals_ignoring_case(args[at], "fxx")) {
      if (command.has_any(codec::kSetIfAbsent | codec::kSetIfPresent)) {
        command.refuse("ERR Only one of FXX or FNX arguments can be specified");
      }
      command.add_flags(if_absent ? codec::kSetIfAbsent : codec::kSetIfPresent);
    } else if (time == nullptr && !equals_ignoring_case(args[at], "keepttl")) {
      constexpr std::size_t kShownMax = 128;
      command.refuse("ERR unknown argument: " + std::string(args[at].substr(0, kShownMax)));
    } else if (command.has_any(codec::kFieldSetsExpiry | codec::kSetKeepTtl)) {
      command.refuse("ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
    } else if (time == nullptr) {
      command.add_flags(codec::kSetKeepTtl);
    } else if (++at < args.size()) {
      command.read_time(args[at], *time);
    }
  }
  const std::string arity = wrong_arity("hsetex");
  if (at + 1 >= args.size()) {
    command.refuse(arity);
  }
  command.read_fields(
      at, {.arguments_each = 2, .not_positive = "ERR invalid number of fields", .another = arity});
  return command.mistake().empty() ? command.add_to(plan) : plan.fail(command.mistake());
}

}  // namespace ostraka::gateway::resp
