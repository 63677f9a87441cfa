#include "cluster/standby/progress_store.h"

#include "cluster/standby/versioned_key.h"
#include "codec/command/result_value.h"
#include "port/task/wait.h"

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
    : executor_(executor),
      client_(executor, router),
      timer_(executor.make_timer([this] { send_next(); })) {}

port::Task<base::Status> ProgressStore::open() {
  co_return co_await port::completion<base::Status>([&](auto done) { open(done); });
}

port::Task<base::Status> ProgressStore::write(Update update, std::string command) {
  co_return co_await port::completion<base::Status>(
      [&](auto done) { write(std::move(update), std::move(command), done); });
}

void ProgressStore::open(OnDone done) { read_record(std::move(done), kOpenAttempts); }

void ProgressStore::read_record(OnDone done, unsigned attempts_left) {
  auto on_read = [this, attempts_left,
                  then = std::move(done)](const base::Result<std::string>& results) mutable {
    const base::Result<VersionedValue> stored = versioned_value_of(results);
    base::Result<Progress> decoded =
        stored.has_value() ? decode_progress(stored->value) : std::unexpected(stored.error());
    if (!decoded.has_value()) {
      failure_ = decoded.error();
      then(std::unexpected(decoded.error()));
      return;
    }
    progress_ = *std::move(decoded);
    version_ = stored->version;
    write([](Progress& /*unchanged*/) {},
          [this, attempts_left, next = std::move(then)](base::Status status) mutable {
            if (!status.has_value() && status.error().code == base::ErrorCode::cancelled &&
                attempts_left > 1) {
              failure_.reset();
              read_record(std::move(next), attempts_left - 1);
              return;
            }
            if (!status.has_value()) {
              failure_ = status.error();
            }
            next(std::move(status));
          });
  };
  client_.ask(versioned_read(kProgressKey), executor_.now() + kProgressDeadline,
              std::move(on_read));
}

void ProgressStore::write(Update update, std::string command, OnDone done) {
  writes_.push_back(
      {.update = std::move(update), .command = std::move(command), .done = std::move(done)});
  timer_->arm(executor_.now());
}

void ProgressStore::send_next() {
  if (is_writing_ || writes_.empty()) {
    return;
  }
  if (failure_.has_value()) {
    finish(std::unexpected(*failure_));
    return;
  }
  is_writing_ = true;
  Progress written = progress_;
  writes_.front().update(written);
  const std::string more = std::move(writes_.front().command);
  // Otherwise a primary could not end the pairing whose change log has filled its disk.
  const bool uses_reserve = more.empty() || codec::only_removes(more);
  codec::CommandBuilder command =
      compare_and_set(kProgressKey, version_, encode(written), uses_reserve);
  if (!more.empty()) {
    command.add_all(more);
  }
  client_.ask(
      std::move(command), executor_.now() + kProgressDeadline,
      [this, record = std::move(written)](const base::Result<std::string>& results) mutable {
        on_results(std::move(record), results);
      });
}

void ProgressStore::on_results(Progress written, const base::Result<std::string>& results) {
  if (!results.has_value()) {
    if (base::certainty_of(results.error().code) == base::Certainty::indefinite) {
      failure_ = results.error();
    }
    finish(std::unexpected(results.error()));
  } else if (const std::optional<std::int64_t> version = version_after_set(*results)) {
    version_ = *version;
    progress_ = std::move(written);
    finish({});
  } else {
    on_refused(refusal_of(*results));
  }
}

// The cause may be another run: it makes the check fail, and its changes make ours not fit.
void ProgressStore::on_refused(const base::Error& error) {
  client_.ask(versioned_read(kProgressKey), executor_.now() + kProgressDeadline,
              [this, error](const base::Result<std::string>& results) {
                const base::Result<VersionedValue> stored = versioned_value_of(results);
                if (!stored.has_value()) {
                  failure_ = stored.error();
                } else if (stored->version != version_) {
                  failure_ = {base::ErrorCode::cancelled, "another node has taken over"};
                }
                finish(std::unexpected(failure_.value_or(error)));
              });
}

void ProgressStore::finish(base::Status status) {
  OnDone done = std::move(writes_.front().done);
  writes_.pop_front();
  is_writing_ = false;
  if (!writes_.empty()) {
    timer_->arm(executor_.now());
  }
  done(std::move(status));
}

codec::CommandBuilder progress_read_command() { return versioned_read(kProgressKey); }

base::Result<Progress> progress_of_results(base::ByteView results) {
  OSTRAKA_ASSIGN(const VersionedValue stored, versioned_value_of(std::string(results)));
  return decode_progress(stored.value);
}

}  // namespace ostraka::standby
