#include "gateway/resp/types/key/key_condition.h"

#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/handlers.h"
#include "gateway/resp/txn/transaction_plan.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

struct KeyCondition {
  std::optional<bool> wants_present;  // none: the command has no condition
  std::vector<base::ByteView> other_arguments;
};

bool is_time_option(base::ByteView word) {
  return std::ranges::any_of(std::array{"ex", "px", "exat", "pxat"},
                             [word](const char* each) { return equals_ignoring_case(word, each); });
}

// A contradicting condition stays in the arguments, where the encoder rejects it.
KeyCondition split_key_condition(const CommandSpec& spec, Arguments args) {
  const KeyPositions keys = key_positions(spec, args);
  KeyCondition condition;
  std::size_t at = keys.first == 0 ? args.size() : keys.last + keys.step;
  const Arguments leading = args.first(at);
  condition.other_arguments.assign(leading.begin(), leading.end());
  for (; at < args.size() && !equals_ignoring_case(args[at], "fields"); ++at) {
    const bool is_xx = equals_ignoring_case(args[at], "xx");
    if ((is_xx || equals_ignoring_case(args[at], "nx")) &&
        condition.wants_present.value_or(is_xx) == is_xx) {
      condition.wants_present = is_xx;
      continue;
    }
    condition.other_arguments.push_back(args[at]);
    if (is_time_option(args[at]) && at + 1 < args.size()) {
      condition.other_arguments.push_back(args[++at]);
    }
  }
  const Arguments rest = args.subspan(at);
  condition.other_arguments.insert(condition.other_arguments.end(), rest.begin(), rest.end());
  return condition;
}

class KeyConditionJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    const CommandSpec& spec = *find_command(args[0]);
    const KeyCondition condition = split_key_condition(spec, args);
    codec::CommandBuilder writes;
    Plan plan(condition.wants_present.has_value() ? writes : context.call);
    if (!handler_of(spec.id).encode(make_encode_context(context.server, context.client, spec.id),
                                    condition.other_arguments, plan)) {
      context.reply.error(plan.error());
      return JobNext::done;
    }
    render_ = plan.render();
    operations_ = plan.operations();
    wants_present_ = condition.wants_present;
    if (!wants_present_.has_value()) {
      return JobNext::call;
    }
    writes_ = writes.take();
    // Counting the fields of a hash also checks the type of its key.
    const bool is_hash = spec.id == CommandId::hsetex;
    const KeyPositions keys = key_positions(spec, args);
    for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
      context.call.add({.code = is_hash ? codec::OpCode::element_count : codec::OpCode::exists,
                        .keyspace = context.client.database.keyspace,
                        .flags = is_hash ? codec::flags_for(codec::DataType::hash) : 0,
                        .key = args[i]});
    }
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    codec::ResultReader reader(results);
    if (wants_present_.has_value()) {
      return write_if(context, *wants_present_, reader);
    }
    const std::size_t start = context.reply.out().size();
    if (!render_reply(render_, operations_, reader, context.reply)) {
      context.reply.out().resize(start);
      context.reply.error(text::kBadResults);
    }
    return JobNext::done;
  }

 private:
  JobNext write_if(JobContext& context, bool wants_present, codec::ResultReader& presence) {
    for (codec::ResultValue value; presence.take(value);) {
      if (value.kind == codec::ValueKind::failure) {
        context.reply.error(failure_reply(static_cast<codec::Failure>(value.integer)));
        return JobNext::done;
      }
      if ((value.integer != 0) != wants_present) {
        context.reply.integer(0);
        return JobNext::done;
      }
    }
    wants_present_.reset();
    codec::CommandReader writes(writes_);
    for (codec::Operation write; writes.next(write).value_or(false);) {
      context.call.add(write);
    }
    return JobNext::call;
  }

  std::optional<bool> wants_present_;  // set until the condition has been checked
  std::string writes_;
  Render render_ = Render::value;
  std::uint32_t operations_ = 0;
};

}  // namespace

bool has_key_condition(Arguments args, bool /*in_transaction*/) {
  return split_key_condition(*find_command(args[0]), args).wants_present.has_value();
}

std::unique_ptr<Job> make_key_condition_job() { return std::make_unique<KeyConditionJob>(); }

}  // namespace ostraka::gateway::resp
