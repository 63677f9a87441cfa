#include "gateway/resp/prepared/grouped_pipeline.h"

#include "base/assert.h"
#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "gateway/resp/pubsub/keyspace_notifications.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::uint32_t kGroupingBackoffMax = 4096;
// Larger values gain nothing, and the output limit must be checked for each of them.
constexpr std::size_t kGroupedValueBytesMax = 4096;

// The next operation as a command of its own.
std::string take_as_command(codec::CommandReader& operations) {
  codec::Operation operation;
  const bool has_next = operations.next(operation).value_or(false);
  OSTRAKA_ASSERT(has_next, "a group has an operation for each of its requests");
  return codec::command_of({&operation, 1});
}

}  // namespace

GroupedPipeline::GroupedPipeline(const ConnectionContext& context, CommandPipeline& pipeline)
    : server_(context.server),
      client_(context.client),
      socket_(context.socket),
      request_(context.request),
      host_(context.host),
      pipeline_(pipeline),
      finish_timer_(server_.executor.make_timer([this] { finish_answered(); })) {}

// The dispatcher sees only the first request, so nothing may depend on a key or count requests.
std::shared_ptr<const router::ShardBoundaries> GroupedPipeline::usable_boundaries() const {
  const bool checks_keys =
      !client_.authenticated || !client_.user->may_run_all() || server_.options.cluster != nullptr;
  const bool observes_requests =
      server_.monitors.any() || client_.tracking != nullptr || client_.has_session() ||
      client_.replies != Replies::on || publishes_misses(server_.channels) ||
      pipeline_.selected_account().is_slowed() || pipeline_.selected_account().is_full();
  if (checks_keys || observes_requests || client_.open != nullptr ||
      client_.consistency.kind != router::ConsistencyKind::linearizable ||
      pipeline_.largest_reply() > kGroupedValueBytesMax) {
    return nullptr;
  }
  return server_.router.boundaries(client_.database.keyspace);
}

std::shared_ptr<const router::ShardBoundaries> GroupedPipeline::boundaries_for_scanner() {
  if (pipelines_to_skip_ > 0) {
    --pipelines_to_skip_;
    return nullptr;
  }
  return usable_boundaries();
}

void GroupedPipeline::back_off() {
  if (pipelines_to_skip_ == 0) {
    backoff_ = std::min((backoff_ + 1) * 2, kGroupingBackoffMax);
    pipelines_to_skip_ = backoff_;
  }
}

bool GroupedPipeline::start(CommandId id) {
  ShardGroups groups = decode_shard_groups(request_.prepared.groups);
  if (!pipeline_.slots().empty() || groups.input_size != request_.prepared.input_size) {
    back_off();
    return false;
  }
  const auto boundaries = usable_boundaries();
  if (boundaries == nullptr || boundaries->number != groups.boundaries || pipelines_to_skip_ > 0) {
    return false;
  }
  OSTRAKA_ASSERT(!is_running(), "a running pipeline has a slot");
  backoff_ -= backoff_ > 0 ? 1 : 0;
  groups_ = std::move(groups);
  pipeline_.selected_account().on_request(groups_.input_size - request_.bytes.size(),
                                          groups_.request_count() - 1);
  request_.bytes = base::ByteView(request_.bytes.data(), groups_.input_size);
  client_.commands += groups_.request_count() - 1;
  ++server_.statistics.grouped_pipelines;
  Slot& slot = pipeline_.begin_slot(id);
  slot.started = client_.last_active;
  pipeline_.prepare_call(slot, {}, !may_write(id));
  shared_slot_ = &slot;
  const std::size_t count = groups_.groups.size();
  unanswered_ = count;
  unfinished_ = count;
  if (!slot.read_only) {
    note_writes();
  }
  for (std::size_t i = 0; i < count; ++i) {
    GroupCall& call = i < calls_.size() ? calls_[i] : calls_.emplace_back(*this);
    call.command = groups_.groups[i].command;
    call.only_shard = groups_.groups[i].shard;
    call.read_only = slot.read_only;
    call.began = slot.began;
    call.deadline = slot.deadline;
    pipeline_.session().submit(call);
  }
  return true;
}

// WAIT needs one key of each shard, and OSTRAKA.LAST needs the last request's shard at the end.
void GroupedPipeline::note_writes() const {
  const std::size_t last = groups_.group_of(groups_.request_count() - 1);
  const std::size_t count = groups_.groups.size();
  for (std::size_t i = 1; i <= count; ++i) {
    codec::CommandReader operations(groups_.groups[(last + i) % count].command.view());
    client_.note_write(take_as_command(operations));
  }
}

void GroupedPipeline::on_answer(GroupCall& call, const base::Result<base::ByteView>& results) {
  OSTRAKA_ASSERT(unanswered_ > 0 && !call.answer.has_value(), "each group is answered once");
  --unanswered_;
  call.command = {};
  if (!socket_.is_open()) {
    return;
  }
  call.answer.emplace(results);
  const bool is_refused = !results.has_value() || codec::sole_failure(*results).has_value();
  if (shared_slot_ == nullptr || is_refused || (unanswered_ == 0 && !reply_to_all())) {
    finish_timer_->arm(server_.executor.now());
  }
}

// Returns false, without any effect, unless all results are plain.
bool GroupedPipeline::reply_to_all() {
  Slot& slot = *shared_slot_;
  if (pipeline_.is_slow(server_.executor.now() - slot.started)) {
    return false;  // the slow log needs each command
  }
  std::vector<codec::ResultReader> readers;
  readers.reserve(unfinished_);
  for (std::size_t i = 0; i < unfinished_; ++i) {
    if (!calls_[i].answer->has_value()) {
      return false;
    }
    readers.emplace_back(**calls_[i].answer);
  }
  codec::RespWriter reply(slot.reply, slot.protocol);
  const std::size_t count = groups_.request_count();
  std::size_t misses = 0;
  for (std::size_t request = 0; request < count; ++request) {
    codec::ResultValue value;
    const bool is_valid = readers[groups_.group_of(request)].take(value);
    if (is_valid && value.kind == codec::ValueKind::bytes &&
        value.bytes.size() <= kGroupedValueBytesMax) {
      reply.bulk(value.bytes);
    } else if (is_valid && value.kind == codec::ValueKind::ok) {
      reply.simple("OK");
    } else if (is_valid && value.kind == codec::ValueKind::nil) {
      reply.null();
      ++misses;
    } else {
      slot.reply.clear();
      return false;
    }
  }
  if (slot.read_only) {
    pipeline_.count_hits(slot, {.hits = count - misses, .misses = misses});
  }
  pipeline_.count_calls(slot.id, slot.started, count, slot.reply.size(), &slot);
  for (; unfinished_ > 0; --unfinished_) {
    calls_[unfinished_ - 1].answer.reset();
  }
  groups_ = {};
  shared_slot_ = nullptr;
  host_.end_slot(slot);
  return true;
}

void GroupedPipeline::finish_answered() {
  if (!is_running() || !socket_.is_open()) {
    return;
  }
  if (shared_slot_ != nullptr) {
    expand();
  }
  for (GroupCall& call : calls_) {
    if (call.answer.has_value()) {
      finish(call);
      --unfinished_;
    }
  }
  host_.resume_reading_if_possible();
}

void GroupedPipeline::expand() {
  Slot& first = *std::exchange(shared_slot_, nullptr);
  const ShardGroups groups = std::exchange(groups_, {});
  std::vector<codec::CommandReader> readers;
  readers.reserve(groups.groups.size());
  for (const ShardGroups::Group& group : groups.groups) {
    readers.emplace_back(group.command.view());
  }
  for (std::size_t request = 0; request < groups.request_count(); ++request) {
    const std::size_t group = groups.group_of(request);
    Slot& slot = request == 0 ? first : pipeline_.begin_slot(first.id);
    slot.render = Render::value;
    slot.operations = 1;
    slot.started = first.started;
    pipeline_.prepare_call(slot, base::Buffer::take(take_as_command(readers[group])),
                           first.read_only);
    calls_[group].slots.push_back(&slot);
  }
}

void GroupedPipeline::finish(GroupCall& call) {
  const base::Result<std::string> answer = *std::exchange(call.answer, std::nullopt);
  const bool had_no_effect =
      answer.has_value()
          ? codec::sole_failure(*answer).has_value()
          : call.read_only || base::certainty_of(answer.error().code) == base::Certainty::definite;
  const bool resends =
      had_no_effect && pipeline_.has_session() && server_.executor.now() < call.deadline;
  base::ByteView results = answer.has_value() ? base::ByteView(*answer) : base::ByteView();
  for (Slot* const slot : std::exchange(call.slots, {})) {
    if (resends) {
      pipeline_.session().submit(*slot);
    } else if (!answer.has_value()) {
      slot->complete(std::unexpected(answer.error()));
    } else if (had_no_effect) {
      slot->complete(results);
    } else if (const auto result = codec::take_value(results); result.has_value()) {
      slot->complete(result);
    } else {
      slot->complete(base::fail(base::ErrorCode::unknown_outcome, "malformed results"));
    }
  }
}

}  // namespace ostraka::gateway::resp
