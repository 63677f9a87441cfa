#include "cluster/standby/progress_store.h"

#include "base/assert.h"
#include "codec/command/result_value.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::ByteView kProgressKey = "progress";
constexpr base::Duration kProgressDeadline = base::Duration::seconds(10);
// An earlier run can commit between the read and the write, but only until it notices that it
// ended.
constexpr unsigned kOpenAttempts = 5;

base::Error refusal_of(base::ByteView results) {
  const std::optional<codec::ResultValue> failure = codec::sole_failure(results);
  if (!failure.has_value()) {
    return {base::ErrorCode::stale_epoch, "the directory has changed meanwhile"};
  }
  if (codec::is_sole_failure(results, codec::Failure::refused)) {
    return {base::ErrorCode::history_diverged, std::string(failure->bytes)};
  }
  if (codec::is_sole_failure(results, codec::Failure::too_long)) {
    return {base::ErrorCode::too_large, "the values that one transaction changes"};
  }
  return {base::ErrorCode::invalid_argument,
          fmt::format("a shard answered with failure {}", failure->integer)};
}

}  // namespace

ProgressStore::ProgressStore(port::Executor& executor, router::Router& router)
    : executor_(executor), client_(router) {}

port::Task<base::Status> ProgressStore::open() {
  for (unsigned attempts = 1;; ++attempts) {
    base::Status status = co_await read_and_rewrite();
    if (status.has_value()) {
      co_return status;
    }
    if (status.error().code != base::ErrorCode::cancelled || attempts == kOpenAttempts) {
      failure_ = status.error();
      co_return status;
    }
    failure_.reset();
  }
}

port::Task<base::Result<link::VersionedValue>> ProgressStore::read_record() {
  co_return link::versioned_value_of(co_await client_.call(link::versioned_read(kProgressKey),
                                                           executor_.now() + kProgressDeadline));
}

port::Task<base::Status> ProgressStore::read_and_rewrite() {
  OSTRAKA_CO_ASSIGN(const link::VersionedValue stored, co_await read_record());
  OSTRAKA_CO_ASSIGN(progress_, decode_progress(stored.value));
  version_ = stored.version;
  co_return co_await write([](Progress& /*unchanged*/) {});
}

port::Task<base::Status> ProgressStore::write(Update update, std::string command) {
  const port::Completion<base::Status> written;
  writes_.push_back(
      {.update = std::move(update), .command = std::move(command), .done = written.callback()});
  if (writes_.size() == 1) {
    tasks_.post([this] { start_next_write(); });
  }
  co_return co_await written;
}

// The store owns the task, because it must learn the outcome even if the caller is cancelled.
void ProgressStore::start_next_write() {
  OSTRAKA_ASSERT(tasks_.empty(), "writes are executed one at a time");
  auto finish = [this](base::Status status) {
    const auto done = std::move(writes_.front().done);
    writes_.pop_front();
    if (!writes_.empty()) {
      tasks_.post([this] { start_next_write(); });
    }
    done(std::move(status));
  };
  Write& next = writes_.front();
  tasks_.spawn(execute(std::move(next.update), std::move(next.command)), finish);
}

port::Task<base::Status> ProgressStore::execute(Update update, std::string more) {
  if (failure_.has_value()) {
    co_return std::unexpected(*failure_);
  }
  Progress written = progress_;
  update(written);
  // Otherwise a primary could not end the pairing whose change log has filled its disk.
  const bool uses_reserve = more.empty() || codec::only_removes(more);
  codec::CommandBuilder command =
      link::compare_and_set(kProgressKey, version_, encode(written), uses_reserve);
  if (!more.empty()) {
    command.add_all(std::exchange(more, {}));  // it may be large
  }
  const base::Result<std::string> results =
      co_await client_.call(std::move(command), executor_.now() + kProgressDeadline);
  if (!results.has_value()) {
    if (base::certainty_of(results.error().code) == base::Certainty::indefinite) {
      failure_ = results.error();
    }
    co_return std::unexpected(results.error());
  }
  if (const std::optional<std::int64_t> version = link::version_after_set(*results)) {
    version_ = *version;
    progress_ = std::move(written);
    co_return {};
  }
  // Another run may have caused the refusal: it makes the check fail, and its changes make ours not
  // fit.
  const base::Result<link::VersionedValue> stored = co_await read_record();
  if (!stored.has_value()) {
    failure_ = stored.error();
  } else if (stored->version != version_) {
    failure_ = {base::ErrorCode::cancelled, "another node has taken over"};
  }
  co_return std::unexpected(failure_.value_or(refusal_of(*results)));
}

codec::CommandBuilder progress_read_command() { return link::versioned_read(kProgressKey); }

base::Result<Progress> progress_of_results(base::ByteView results) {
  OSTRAKA_ASSIGN(const link::VersionedValue stored, link::versioned_value_of(std::string(results)));
  return decode_progress(stored.value);
}

}  // namespace ostraka::standby
