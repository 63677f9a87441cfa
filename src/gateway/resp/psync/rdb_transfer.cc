#include "gateway/resp/psync/rdb_transfer.h"

#include "codec/command/result_value.h"
#include "codec/standby/export_changes.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/psync/change_translator.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// Both requests are idempotent, so a short deadline only costs a repetition.
constexpr base::Duration kCopyCallDeadline = base::Duration::seconds(5);
// Frequent renewals leave most of the lease for an outage.
constexpr base::Duration kCopyRenewalInterval = base::Duration::milliseconds(kReplicaLeaseMs / 10);

}  // namespace

codec::CommandBuilder CopySource::lease(std::int64_t duration_ms) const {
  codec::CommandBuilder command;
  command.add(
      codec::export_lease(databases.front().keyspace.id, lease_owner, timestamp, duration_ms));
  return command;
}

RdbTransfer::RdbTransfer(port::Executor& executor, router::Router& router, CopySource source,
                         std::string& out, std::function<void()> on_progress)
    : executor_(executor),
      shards_(router),
      source_(std::move(source)),
      out_(out),
      on_progress_(std::move(on_progress)),
      file_([&out](base::ByteView bytes) {
        out.append(bytes);
        return base::Status();
      }),
      renew_at_(executor.now() + kCopyRenewalInterval) {}

base::Status RdbTransfer::begin(std::string eof_mark, const std::vector<std::string>& libraries,
                                bool has_field_ttls) {
  has_field_ttls_ = has_field_ttls;
  eof_mark_ = std::move(eof_mark);
  out_.append("$EOF:" + eof_mark_ + "\r\n");
  for (const std::string& code : libraries) {
    OSTRAKA_TRY(file_.add_library(code));
  }
  return begin_next_database();
}

base::Status RdbTransfer::begin_next_database() {
  encoder_.reset();
  if (begun_databases_ == source_.databases.size()) {
    OSTRAKA_TRY(file_.finish());
    out_.append(eof_mark_);
    is_done_ = true;
    return {};
  }
  SnapshotLimits limits;
  // All databases share the limit, and 0 would mean that the replica has no field TTLs.
  limits.field_ttl_bytes =
      has_field_ttls_
          ? limits.field_ttl_bytes - std::min(field_ttls_.size(), limits.field_ttl_bytes - 1)
          : 0;
  encoder_.emplace(file_, source_.databases[begun_databases_++].target, limits);
  ask_page();
  return {};
}

void RdbTransfer::ask_page() {
  const codec::ExportChangesStep step{
      .keyspace = source_.databases[begun_databases_ - 1].keyspace.id,
      .timestamp = source_.timestamp,
      .position = encoder_->wanted().position,
      .cursor = encoder_->wanted().cursor};
  calls_.spawn(shards_.call(step.encode(), executor_.now() + kCopyCallDeadline),
               [this](base::Result<std::string> results) {
                 page_ = std::move(results);
                 on_progress_();
               });
}

base::Result<bool> RdbTransfer::step() {
  if (!page_.has_value()) {
    return false;
  }
  const base::Result<std::string> results = *std::exchange(page_, std::nullopt);
  // A read has no effect, so an unknown outcome is no reason to give up.
  must_repeat_ = !results.has_value() &&
                 (base::is_retryable(results.error().code) ||
                  base::certainty_of(results.error().code) == base::Certainty::indefinite);
  if (must_repeat_) {
    return false;
  }
  OSTRAKA_TRY(add_page(results));
  if (encoder_->is_done()) {
    if (const std::string commands = encoder_->take_field_ttls(); !commands.empty()) {
      append_replica_command(
          field_ttls_, {"SELECT", std::to_string(source_.databases[begun_databases_ - 1].target)});
      field_ttls_ += commands;
    }
    OSTRAKA_TRY(begin_next_database());
  } else {
    ask_page();
  }
  return true;
}

base::Status RdbTransfer::add_page(const base::Result<std::string>& results) {
  if (!results.has_value()) {
    return std::unexpected(results.error());
  }
  if (const std::optional<codec::ResultValue> failure = codec::sole_failure(*results)) {
    const auto reason = static_cast<codec::Failure>(failure->integer);
    return reason == codec::Failure::past_is_gone
               ? base::fail(base::ErrorCode::cursor_too_old, "the copy has lost its old versions")
               : base::fail(base::ErrorCode::unsupported, std::string(failure_reply(reason)));
  }
  const std::optional<codec::ExportPage> page = codec::read_export_page(*results);
  return page.has_value() ? encoder_->add_page(*page)
                          : base::fail(base::ErrorCode::malformed, "a page of an export");
}

base::Status RdbTransfer::tick() {
  const base::Instant now = executor_.now();
  if (now >= renew_at_) {
    renew_at_ = now + kCopyRenewalInterval;
    // If a failed renewal matters, a later page fails.
    calls_.spawn(shards_.call(source_.lease(kReplicaLeaseMs), now + kCopyCallDeadline),
                 [](const auto&) {});
  }
  if (std::exchange(must_repeat_, false)) {
    ask_page();
  }
  if (eof_mark_.empty()) {
    out_.push_back('\n');
  } else if (encoder_.has_value() && encoder_->is_between_keys()) {
    return file_.add_note("ostraka-ping", "");  // counting a large value produces no output
  }
  return {};
}

std::size_t RdbTransfer::held_bytes() const {
  return field_ttls_.size() + (encoder_.has_value() ? encoder_->held_bytes() : 0) +
         (page_.has_value() && page_->has_value() ? (*page_)->size() : 0);
}

}  // namespace ostraka::gateway::resp
