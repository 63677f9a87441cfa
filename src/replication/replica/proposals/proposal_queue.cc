#include "replication/replica/proposals/proposal_queue.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/command/operation.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <array>
#include <utility>

namespace ostraka::replica {
namespace {

// Upper bounds on an entry's header and on a command's length prefix.
constexpr std::size_t kHeaderBytes = 64;
constexpr std::size_t kCommandBytes = 10;
constexpr std::size_t kFreeKept = 8;
constexpr std::size_t kSectionsMax = 64;
// Time for a client that was just answered to send its next command, which would otherwise find the
// log busy resolving intents. Longer: reads of the keys being resolved wait longer.
constexpr base::Duration kDeferrableWait = base::Duration::microseconds(300);
// Bounds the delay of the meta shard's other databases and of the directory by a slow cache.
constexpr base::Duration kEvictionWaitMax = base::Duration::seconds(1);
// From this version on, every member accepts what Options::request_bytes_max allows.
constexpr model::ClusterVersion kVersionOfLargeEntries{2};

std::size_t encoded_size(std::span<const base::ByteView> commands) {
  std::size_t bytes = 0;
  for (const base::ByteView command : commands) {
    bytes += command.size() + kCommandBytes;
  }
  return bytes;
}

bool has_script(std::span<const base::ByteView> commands) {
  return std::ranges::any_of(commands, [](base::ByteView command) {
    return codec::is_only(command, codec::OpCode::run_script);
  });
}

}  // namespace

ProposalQueue::ProposalQueue(const Environment& environment)
    : env_(environment),
      share_(environment.budget),
      script_step_(environment.main_reactor),
      flush_later_(environment.executor, [this] { flush_when_due(); }),
      batch_timer_(environment.executor.make_timer([this] { flush(); })),
      resume_later_(environment.executor.make_timer([this] { resume_scripts(); })) {
  if (environment.group != nullptr) {
    group_.emplace(*environment.group, [this](GroupCommit::Release how) { on_release(how); });
  }
}

base::Status ProposalQueue::add_commands(model::SessionId session, model::Serial first_serial,
                                         model::Serial acknowledged,
                                         std::span<const base::ByteView> commands) {
  OSTRAKA_ASSERT(!commands.empty(), "nothing to propose");
  OSTRAKA_ASSERT(!session.is_none() && !first_serial.is_none(), "commands belong to a session");
  const std::size_t size = encoded_size(commands);
  if (is_too_large(size)) {
    return base::fail(base::ErrorCode::too_large, "commands of one request");
  }
  if (!has_room(size)) {
    return base::fail(base::ErrorCode::busy, "proposals of the shard, or of the node");
  }
  const auto known = taken_.find(session);
  if (known != taken_.end() && first_serial > known->second.accepted.next()) {
    // An earlier leader may have answered the serials in between; those will not be resent.
    if (first_serial > acknowledged.next()) {
      return base::fail(base::ErrorCode::sequence_gap, "an earlier command was not proposed");
    }
    known->second.accepted = acknowledged;
    known->second.proposed = acknowledged;
  }
  if (expected_.is_expected()) [[unlikely]] {
    expected_.on_arrival(env_.executor.now());
  }
  if (is_holding() || has_script(commands)) [[unlikely]] {
    return hold_back(session, first_serial, acknowledged, commands);
  }
  Open* open = nullptr;
  model::Serial serial = first_serial;
  for (const base::ByteView command : commands) {
    if (open == nullptr || open->bytes.size() + command.size() > env_.options.entry_bytes_max) {
      open = find_open(open_, session, serial, command.size());
    }
    if (open == nullptr) {
      codec::EntryHeader header;
      header.session = session;
      header.first_serial = serial;
      header.acknowledged = acknowledged;
      open = &open_entry(open_, header);
    }
    open->add(command);
    serial = serial.next();
  }
  open_bytes_ += size;
  share_.hold(bytes());
  is_deferrable_ = (is_deferrable_ || open_commands_ == 0) &&
                   std::ranges::all_of(commands, codec::is_low_priority);
  open_commands_ += commands.size();
  model::Serial& accepted = taken_[session].accepted;
  accepted = std::max(accepted, serial.prev());
  env_.counters.commands += commands.size();
  if (group_.has_value() && may_wait()) {
    group_->add(commands.size(), size);
  } else {
    flush_later_.post_end_of_turn();
  }
  return {};
}

bool ProposalQueue::has_room(std::size_t size) const {
  // The entry, the log's batch, the write buffer, the engine's batch and the memtable each hold a
  // copy. With a change stream some hold two, but not all at the same time.
  constexpr std::size_t kCopies = 6;
  constexpr std::size_t kLargeBytes = std::size_t{8} << 20;
  const Options& options = env_.options;
  return bytes() + size <= std::min(options.proposal_bytes_max, share_.allowance()) &&
         (size < kLargeBytes || !options.has_free_memory ||
          options.has_free_memory(kCopies * (bytes() + size)));
}

// An entry that fits in no frame to a member would block that member forever.
bool ProposalQueue::is_too_large(std::size_t size) const {
  const Options& options = env_.options;
  return size > std::min(options.request_bytes_max, options.proposal_bytes_max) ||
         (size > options.request_bytes_first && version_ahead() < kVersionOfLargeEntries);
}

base::Status ProposalQueue::add_entry(codec::EntryType type, model::SessionId session,
                                      base::ByteView command) {
  if (!has_room(command.size())) {
    return base::fail(base::ErrorCode::busy, "proposals of the shard, or of the node");
  }
  codec::EntryHeader header;
  header.type = type;
  if (planted(base::PlantedBug::sim_next_version) && type == codec::EntryType::state_hash) {
    constexpr std::uint8_t kUnknownType = 255;
    // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): that is the point
    header.type = static_cast<codec::EntryType>(kUnknownType);
  }
  header.session = session;
  Open& open = open_entry(is_holding() ? later_ : open_, header);
  hurry_ = true;
  if (!command.empty()) {
    open.add(command);
  }
  open_bytes_ += command.size() + kCommandBytes;
  share_.hold(bytes());
  flush_later_.post_end_of_turn();
  return {};
}

base::Status ProposalQueue::raise_cluster_version(model::ClusterVersion version) {
  std::string body;
  base::Writer(body).varint(version.value());
  OSTRAKA_TRY(add_entry(codec::EntryType::raise_cluster_version, {}, body));
  raised_to_ = std::max(raised_to_, version);
  return {};
}

void ProposalQueue::end_leadership(base::ErrorCode code) {
  eviction_deadline_.reset();
  raised_to_ = {};
  has_timeline_ = false;
  expected_ = {};
  taken_.clear();
  logged_.clear();
  logged_bytes_ = 0;
  logged_commands_ = 0;
  if (group_.has_value()) {
    group_->limit_in_flight(0);
  }
  ++leaderships_;
  for (const std::unique_ptr<Open>& open : open_) {
    refuse(*open, code);
  }
  open_.clear();
  end_batch_delay();
  refuse_held(code);
  share_.hold(bytes());
  report_rejections();
}

void ProposalQueue::on_applied(model::LogIndex index) {
  while (!logged_.empty() && logged_.front().index <= index) {
    logged_bytes_ -= logged_.front().bytes;
    logged_commands_ -= logged_.front().commands;
    logged_.pop();
  }
  if (group_.has_value()) {
    group_->limit_in_flight(logged_commands_);
  }
  share_.hold(bytes());
  if (expected_.is_timed_within(index)) [[unlikely]] {
    expected_.on_applied(env_.executor.now());
  }
  if (!open_.empty() || is_holding()) {
    flush_later_.post_end_of_turn();
  }
}

ProposalQueue::Open& ProposalQueue::open_entry(Entries& entries, const codec::EntryHeader& header) {
  std::unique_ptr<Open> open;
  if (free_.empty()) {
    open = std::make_unique<Open>();
  } else {
    open = std::move(free_.back());
    free_.pop_back();
  }
  open->header = header;
  open->header.command_count = 0;
  open->scripts = 0;
  open->bytes.clear();
  open->bytes.reserve(size_hint_ + kHeaderBytes);
  open->builder.begin(open->header);
  entries.push_back(std::move(open));
  return *entries.back();
}

// The session's newest open entry, if the serial continues it and the bytes fit.
ProposalQueue::Open* ProposalQueue::find_open(const Entries& entries, model::SessionId session,
                                              model::Serial next_serial, std::size_t more_bytes) {
  for (auto it = entries.rbegin(); it != entries.rend(); ++it) {
    Open& open = **it;
    if (open.header.session != session || open.header.type != codec::EntryType::commands) {
      continue;
    }
    const bool continues = open.header.first_serial + open.header.command_count == next_serial;
    const bool fits = open.bytes.size() + more_bytes <= env_.options.entry_bytes_max;
    return continues && fits ? &open : nullptr;
  }
  return nullptr;
}

std::optional<base::Instant> ProposalQueue::throttled_until() const {
  if (env_.throttle == nullptr || !env_.throttle->is_limited()) [[likely]] {
    return std::nullopt;
  }
  const base::Instant until = env_.throttle->paid_at();
  return until > env_.executor.now() ? std::optional(until) : std::nullopt;
}

void ProposalQueue::on_release(GroupCommit::Release how) {
  if (how == GroupCommit::Release::together && !is_holding() && !throttled_until().has_value()) {
    flush();
  } else {
    flush_when_due();
  }
}

void ProposalQueue::flush_when_due() {
  if (is_holding()) [[unlikely]] {
    if (round_ == nullptr) {  // a running round schedules its own turns
      resume_scripts();
    }
    return;
  }
  if (const auto until = throttled_until(); until.has_value() && !hurry_) [[unlikely]] {
    // The first deadline stands, so that busy shards cannot starve this one.
    if (!std::exchange(gathering_, true)) {
      batch_timer_->arm(*until);
    }
    return;
  }
  if (!may_wait()) {
    flush();
    return;
  }
  if (group_.has_value() && group_->is_waiting()) {
    return;
  }
  if (open_commands_ < logged_commands_) {
    delay_batch_until(base::Instant::never());
  } else if (is_deferrable_) {
    delay_batch_until(env_.executor.now() + kDeferrableWait);
  } else if (const auto end = expected_.wait_until(); end.has_value()) {
    delay_batch_until(*end);
  } else {
    flush();
  }
}

void ProposalQueue::delay_batch_until(base::Instant end) {
  if (!std::exchange(gathering_, true)) {
    batch_timer_->arm(std::min(end, env_.executor.now() + env_.options.batch_delay_max));
  }
}

void ProposalQueue::end_batch_delay() {
  open_bytes_ = 0;
  open_commands_ = 0;
  hurry_ = false;
  is_deferrable_ = false;
  if (group_.has_value()) {
    group_->withdraw();
  }
  if (gathering_) {
    gathering_ = false;
    batch_timer_->disarm();
  }
}

// Without the check for room, because the commands that fill the queue wait for this one.
std::optional<model::LogIndex> ProposalQueue::propose_eviction(base::ByteView command) {
  Entries entries;
  Open& open = open_entry(entries, codec::EntryHeader());
  open.add(command);
  open.builder.set_log_time(env_.clock.next(env_.driver.sample_clocks()));
  const std::optional<model::LogIndex> index = propose(open);
  share_.hold(bytes());
  return index;
}

void ProposalQueue::begin_eviction_wait() {
  eviction_deadline_ = env_.executor.now() + kEvictionWaitMax;
}

void ProposalQueue::end_eviction_wait() {
  eviction_deadline_.reset();
  if (std::exchange(was_delayed_by_eviction_, false)) {
    gathering_ = false;
    batch_timer_->disarm();
    flush_later_.post_end_of_turn();
  }
}

bool ProposalQueue::is_delayed_by_eviction(port::Timer& timer) {
  if (env_.executor.now() >= *eviction_deadline_) {
    begin_eviction_wait();
    return false;
  }
  was_delayed_by_eviction_ = true;
  timer.arm(*eviction_deadline_);
  return true;
}

void ProposalQueue::flush() {
  OSTRAKA_ASSERT(flushing_.empty(), "one flush at a time");
  if (eviction_deadline_.has_value() && !open_.empty() && is_delayed_by_eviction(*batch_timer_))
      [[unlikely]] {
    gathering_ = true;
    return;
  }
  std::swap(open_, flushing_);
  // No client waits for a deferrable batch, so no other shard should.
  const bool counts_in_group = !is_deferrable_;
  const std::uint64_t logged_before = logged_commands_;
  end_batch_delay();
  const auto propose_sections = [this] {
    // Stamp the entry now. It may have been opened seconds ago, before a script ran. A command
    // added since would get a time before it was sent, and its key would expire too early.
    sections_.front()->builder.set_log_time(env_.clock.next(env_.driver.sample_clocks()));
    propose(sections_);
    sections_.clear();
  };
  for (const std::unique_ptr<Open>& open : flushing_) {
    if (!sections_.empty() && !can_share_entry(*open)) {
      propose_sections();
    }
    if (admit(*open)) {
      sections_.push_back(open.get());
    }
  }
  if (!sections_.empty()) {
    propose_sections();
  }
  if (group_.has_value() && counts_in_group && logged_commands_ > logged_before) {
    group_->on_proposed(logged_commands_ - logged_before);
  }
  for (std::unique_ptr<Open>& open : flushing_) {
    if (free_.size() < kFreeKept) {
      free_.push_back(std::move(open));
    }
  }
  flushing_.clear();
  share_.hold(bytes());
  report_rejections();
}

// A session has at most one section in an entry, because a repeated command gets its stored reply
// from the engine, which has only whole entries.
bool ProposalQueue::can_share_entry(const Open& open) const {
  std::size_t size = open.bytes.size();
  for (const Open* section : sections_) {
    if (!section->has_client_commands() || section->header.session == open.header.session) {
      return false;
    }
    size += section->bytes.size();
  }
  return open.has_client_commands() && size <= env_.options.entry_bytes_max &&
         sections_.size() < kSectionsMax &&
         env_.driver.cluster_version() >= model::kClusterVersionSections;
}

bool ProposalQueue::admit(const Open& open) {
  if (!open.has_client_commands()) {
    return true;
  }
  const auto known = taken_.find(open.header.session);
  if (known == taken_.end()) {
    refuse(open, base::ErrorCode::not_leader);  // leadership ended in this flush
    return false;
  }
  if (open.header.first_serial > known->second.accepted.next()) {
    refuse(open, base::ErrorCode::sequence_gap);  // an earlier entry was rejected in this flush
    return false;
  }
  return true;
}

std::optional<model::LogIndex> ProposalQueue::propose(Open& open) {
  return admit(open) ? propose(std::array{&open}) : std::nullopt;
}

std::optional<model::LogIndex> ProposalQueue::propose(std::span<Open* const> sections) {
  Open& open = *sections.front();
  open.builder.finish();
  for (Open* section : sections.subspan(1)) {
    section->builder.finish();
    codec::append_section(open.bytes, section->bytes);
  }
  if (has_timeline_ && env_.driver.cluster_version() >= model::kClusterVersionLineage) {
    codec::mark_as_continuing(open.bytes);
  }
  const std::size_t size = open.bytes.size();
  size_hint_ = size;
  const base::Result<model::LogIndex> index =
      env_.driver.propose(base::Buffer::take(std::move(open.bytes)));
  open.bytes = {};
  if (!index.has_value()) {
    for (const Open* section : sections) {
      refuse(*section, index.error().code);
    }
    return std::nullopt;
  }
  // The step of the log time over an outage must fall between two timelines. It is still to come
  // until the clock is ready, and a manifest step does not apply its log time.
  has_timeline_ = has_timeline_ || (open.header.type != codec::EntryType::manifest_step &&
                                    env_.clock.is_ready(env_.driver.sample_clocks()));
  std::uint32_t commands = 0;
  for (const Open* section : sections) {
    const codec::EntryHeader& header = section->header;
    commands += header.command_count;
    if (const auto known = taken_.find(header.session);
        section->has_client_commands() && known != taken_.end()) {
      model::Serial& proposed = known->second.proposed;
      proposed = std::max(proposed, header.first_serial + (header.command_count - 1));
    }
  }
  if (expected_.wants_timing() && logged_.empty()) [[unlikely]] {
    expected_.on_proposed(*index, env_.executor.now());
  }
  if (env_.throttle != nullptr && env_.throttle->is_limited()) [[unlikely]] {
    env_.throttle->charge(size, env_.executor.now());
  }
  ++env_.counters.entries_proposed;
  Logged& logged = logged_.push();
  logged.index = *index;
  logged.bytes = size;
  logged.commands = commands;
  logged_bytes_ += size;
  logged_commands_ += logged.commands;
  return *index;
}

void ProposalQueue::refuse(const Open& open, base::ErrorCode code) {
  ++env_.counters.refused;
  if (open.header.session.is_none()) {
    return;  // background work retries by itself
  }
  if (open.header.type == codec::EntryType::commands) {
    // Serials in the log stay accepted: the rejected command may be a repeat of a proposed one.
    const auto known = taken_.find(open.header.session);
    if (known != taken_.end()) {
      model::Serial& accepted = known->second.accepted;
      accepted =
          std::max(known->second.proposed, std::min(accepted, open.header.first_serial.prev()));
    }
  }
  refusals_.push_back(
      {open.header.session, open.header.first_serial, open.header.command_count, code});
}

void ProposalQueue::report_rejections() {
  std::vector<Rejection> refusals;
  std::swap(refusals, refusals_);
  if (sessions_ == nullptr) {
    return;
  }
  for (const Rejection& refusal : refusals) {
    sessions_->on_refused(env_.shard, refusal.session, refusal.first_serial, refusal.count,
                          refusal.code);
  }
}

}  // namespace ostraka::replica
