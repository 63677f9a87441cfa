#include "platform/engine_memory/internal/recovery.h"

#include <string>
#include <tuple>
#include <utility>

namespace ostraka::engine_memory {
namespace {

// Smaller than the probe of engine_rocksdb, because simulated disks and data are small.
constexpr std::size_t kProbeBytes = 4096;

base::Status probe(State& state) {
  const std::string path = state.options.folder + "/probe.tmp";
  OSTRAKA_ASSIGN(auto file, state.files.open(path, port::OpenMode::create_or_open));
  const std::string zeroes(kProbeBytes, '\0');
  const base::ByteView pieces[] = {zeroes};
  base::Status status = file->write_at(0, pieces);
  if (status.has_value()) {
    status = file->sync();
  }
  std::ignore = state.files.remove(path);  // the next probe reuses a leftover file
  return status;
}

// RocksDB writes a new manifest when it opens, so a disk that is full again keeps it closed.
base::Status reopen(State& state) {
  OSTRAKA_TRY(probe(state));
  return load_image(state);
}

}  // namespace

Recovery::Recovery(std::shared_ptr<State> state, port::Executor& executor)
    : state_(std::move(state)),
      executor_(executor),
      retry_(executor.make_timer([this] { attempt(); })) {}

Recovery::~Recovery() { *alive_ = false; }

void Recovery::begin(const base::Error& error) {
  {
    const std::scoped_lock lock(state_->mutex);
    if (state_->health != Health::good) {
      return;
    }
    state_->health = Health::failing;
    state_->failure = error;
  }
  executor_.post_remote([this, alive = alive_] {
    if (*alive) {
      attempt();
    }
  });
}

void Recovery::attempt() {
  const Health health = [this] {
    const std::scoped_lock lock(state_->mutex);
    return state_->health;
  }();
  if (health == Health::good || running_) {
    return;
  }
  running_ = true;
  auto outcome = std::make_shared<base::Status>();
  executor_.run_blocking(
      state_->options.lane,
      [state = state_, health, outcome] {
        *outcome = health == Health::failing ? probe(*state) : reopen(*state);
      },
      [this, alive = alive_, health, outcome] {
        if (*alive) {
          running_ = false;
          on_attempted(health, *outcome);
        }
      });
}

void Recovery::on_attempted(Health health, const base::Status& status) {
  {
    const std::scoped_lock lock(state_->mutex);
    if (state_->health != health) {
      return;  // replace_all() has ended the failure
    }
    if (!status.has_value()) {
      state_->failure = status.error();
      retry_->arm(executor_.now() + state_->options.recovery_interval);
      return;
    }
    if (health == Health::reopening) {
      state_->health = Health::good;
      return;
    }
    state_->health = Health::reopening;
    ++state_->epoch;
  }
  attempt();
}

}  // namespace ostraka::engine_memory
