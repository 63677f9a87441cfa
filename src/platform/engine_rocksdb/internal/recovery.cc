// Recovery after a background error: wait until the disk accepts writes, then close and reopen.
//
// RocksDB's Resume() is not used. In 7.8.3 with atomic flush it can wait forever for a flush that
// never runs, and a later Flush() can return OK before it is done (docs/formats/engine.md; both
// were seen in tests/engine_contract). A reopened database has no such state, and the unflushed
// data is in the replicated log.
#include "platform/engine_rocksdb/integrity/replace.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "platform/engine_rocksdb/internal/status.h"

#include <rocksdb/env.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::engine_rocksdb {
namespace {

// Writes and syncs a sizeable file, so that the database does not reopen on a disk that is still
// full.
base::Status probe(const Location& location, const std::string& folder) {
  constexpr std::size_t kProbeBytes = std::size_t{1} << 20;
  const std::string path = location.root + "/" + folder + "/probe.tmp";
  std::unique_ptr<rocksdb::WritableFile> file;
  rocksdb::Status status = location.env->NewWritableFile(path, &file, rocksdb::EnvOptions());
  if (status.ok()) {
    status = file->Append(std::string(kProbeBytes, '\0'));
  }
  if (status.ok()) {
    status = file->Sync();
  }
  if (file != nullptr) {
    // The result is already known.
    std::ignore = file->Close();
    std::ignore = location.env->DeleteFile(path);
  }
  return to_status(status);
}

}  // namespace

base::Result<std::shared_ptr<Database>> RocksEngine::Opener::open(std::uint64_t epoch) const {
  return Database::open(
      location, options,
      [reactor = executor, owner = lifetime_token] {
        reactor->post_remote([owner] {
          if (owner->engine != nullptr) {
            owner->engine->check_errors();
          }
        });
      },
      damage, epoch);
}

base::Status RocksEngine::Opener::reopen(Shared& shared, std::uint64_t epoch) const {
  if (shared.current != nullptr) {
    shared.current->close();
    shared.current.reset();
  }
  if (std::exchange(shared.replacement_is_ready, false)) {
    shared.replaced = begin_replacement(location, options.folder);
    if (shared.replaced->has_value()) {
      damage->clear();
    }
  }
  OSTRAKA_TRY(finish_replacement(location, options.folder));
  OSTRAKA_ASSIGN(shared.current, open(epoch));
  return {};
}

// Errors of a database that is being opened stay in its listener until reopened().
void RocksEngine::check_errors() {
  if (health_ != Health::good) {
    return;
  }
  if (const std::optional<base::Error> error = database_->listener().error(); error.has_value()) {
    fail(*error);
  } else if (const bool no_room = database_->listener().take_out_of_space();
             no_room || !damage_->text().empty()) {
    set_compacting(false);
    if (no_room) {
      is_low_on_space_ = true;
      // The compaction may have begun before those deletes were flushed, so the next may fit.
      const bool may_fit = std::exchange(flushed_deletes_, false);
      compaction_retry_->arm(executor_.now() + (may_fit ? options_.recovery_interval
                                                        : options_.compaction_retry_interval));
    }
  }
}

void RocksEngine::set_compacting(bool compacts) {
  if (health_ != Health::good || !location_.compactions || (compacts && !damage_->text().empty())) {
    return;
  }
  executor_.run_blocking(
      options_.lane,
      [database = database_, compacts] {
        if (const Database::Use use(*database); use) {
          database->compaction().set_compacting(compacts);
        }
      },
      [] {});
}

void RocksEngine::change_state(const std::function<void()>& change) {
  if (options_.reactors == nullptr) {
    change();
  } else {
    options_.reactors->run_exclusively(change);
  }
}

void RocksEngine::set_failure(base::Error failure) {
  change_state([&] { failure_ = std::move(failure); });
}

void RocksEngine::fail(const base::Error& error) {
  if (health_ == Health::good) {
    change_state([&] {
      health_ = Health::failing;
      failure_ = error;
    });
    try_probe();
  }
}

void RocksEngine::retry_later() { retry_->arm(executor_.now() + options_.recovery_interval); }

void RocksEngine::try_probe() {
  auto outcome = std::make_shared<base::Status>();
  executor_.run_blocking(
      options_.lane,
      [location = location_, folder = options_.folder, outcome] {
        *outcome = probe(location, folder);
      },
      [lifetime_token = lifetime_token_, outcome] {
        if (lifetime_token->engine != nullptr) {
          lifetime_token->engine->probed(*outcome);
        }
      });
}

void RocksEngine::probed(const base::Status& status) {
  if (health_ != Health::failing) {
    return;  // replaced meanwhile
  }
  if (!status.has_value()) {
    set_failure(status.error());
    retry_later();
    return;
  }
  abandon_database();
  try_reopen();
}

void RocksEngine::abandon_database() {
  change_state([this] {
    health_ = Health::reopening;
    ++epoch_;
    database_->retire();
    database_.reset();
  });
}

void RocksEngine::try_reopen() {
  opening_ = true;
  retry_->disarm();
  auto outcome = std::make_shared<base::Status>();
  executor_.run_blocking(
      options_.lane,
      [opener = opener(), shared = shared_, epoch = epoch_, outcome] {
        const std::scoped_lock lock(shared->mutex);
        if (!shared->closed) {
          *outcome = opener.reopen(*shared, epoch);
        }
      },
      [lifetime_token = lifetime_token_, outcome] {
        if (lifetime_token->engine != nullptr) {
          lifetime_token->engine->reopened(*outcome);
        }
      });
}

void RocksEngine::reopened(const base::Status& status) {
  opening_ = false;
  if (!status.has_value()) {
    set_failure(status.error());
    damage_->note(failure_);
    // Retrying does not repair damage; replace_all() reopens the database.
    if (failure_.code != base::ErrorCode::corruption) {
      retry_later();
    }
    return;
  }
  std::optional<base::Status> replaced;
  change_state([&] {
    const std::scoped_lock lock(shared_->mutex);
    database_ = shared_->current;
    replaced = std::exchange(shared_->replaced, std::nullopt);
    health_ = Health::good;
  });
  check_errors();
  if (replaced.has_value() && on_replaced_) {
    std::exchange(on_replaced_, nullptr)(*std::move(replaced));
  }
}

void RocksEngine::replace_all(std::vector<port::FamilyRange> ranges,
                              std::vector<port::TableFile> tables, OnFlushed on_done) {
  auto outcome = std::make_shared<base::Status>();
  executor_.run_blocking(
      options_.lane,
      [location = location_, options = options_, shared = shared_, ranges = std::move(ranges),
       tables = std::move(tables), outcome] {
        *outcome = build_replacement(location, options, ranges, tables);
        const std::scoped_lock lock(shared->mutex);
        shared->replacement_is_ready = outcome->has_value();
      },
      [lifetime_token = lifetime_token_, outcome, done = std::move(on_done)]() mutable {
        if (lifetime_token->engine != nullptr) {
          lifetime_token->engine->replacement_built(std::move(*outcome), std::move(done));
        }
      });
}

void RocksEngine::replacement_built(base::Status status, OnFlushed on_done) {
  if (!status.has_value()) {
    on_done(std::move(status));
    return;
  }
  on_replaced_ = std::move(on_done);
  if (health_ != Health::reopening) {
    set_failure({base::ErrorCode::io_error, "engine: damaged data is being replaced"});
    abandon_database();
  }
  // A reopening in progress was queued after the build, so it will find the replacement.
  if (!opening_) {
    try_reopen();
  }
}

}  // namespace ostraka::engine_rocksdb
