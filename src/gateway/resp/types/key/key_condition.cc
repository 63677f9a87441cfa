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

JobTask<bool> holds_for_all_keys(JobContext* job, Arguments args, bool wants_present) {
  // Counting the fields of a hash also checks the type of its key.
  const bool is_hash = job->id == CommandId::hsetex;
  const KeyPositions keys = key_positions(spec_of(job->id), args);
  for (std::size_t i = keys.first; i <= keys.last; i = keys.next(i)) {
    job->call.add({.code = is_hash ? codec::OpCode::element_count : codec::OpCode::exists,
                   .keyspace = job->client.database.keyspace,
                   .flags = is_hash ? codec::flags_for(codec::DataType::hash) : 0,
                   .key = args[i]});
  }
  codec::ResultReader presence(co_await job->submit());
  for (codec::ResultValue value; presence.take(value);) {
    if (value.kind == codec::ValueKind::failure) {
      co_return reject(failure_reply(static_cast<codec::Failure>(value.integer)));
    }
    if ((value.integer != 0) != wants_present) {
      co_return false;
    }
  }
  co_return true;
}

}  // namespace

bool has_key_condition(Arguments args, bool /*in_transaction*/) {
  return split_key_condition(*find_command(args[0]), args).wants_present.has_value();
}

JobTask<> run_key_condition(JobContext* job, Arguments args) {
  const CommandSpec& spec = spec_of(job->id);
  const KeyCondition condition = split_key_condition(spec, args);
  codec::CommandBuilder writes;
  Plan plan(condition.wants_present.has_value() ? writes : job->call);
  if (!handler_of(spec.id).encode(make_encode_context(job->server, job->client, spec.id),
                                  condition.other_arguments, plan)) {
    co_return reject(plan.error());
  }
  const std::uint32_t operations = plan.operations();
  if (condition.wants_present.has_value()) {
    OSTRAKA_CO_ASSIGN(const bool holds,
                      co_await holds_for_all_keys(job, args, *condition.wants_present));
    if (!holds) {
      job->reply.integer(0);
      co_return {};
    }
    job->call = std::move(writes);
  }
  codec::ResultReader reader(co_await job->submit());
  const std::size_t start = job->reply.out().size();
  if (!render_reply(plan.render(), operations, reader, job->reply)) {
    job->reply.out().resize(start);
    co_return reject(text::kBadResults);
  }
  co_return {};
}

}  // namespace ostraka::gateway::resp
