#include "storage/kv/dump.h"

#include "base/planted_bug.h"
#include "codec/rdb/value.h"
#include "port/engine_cache.h"
#include "storage/kv/mvcc/mvcc_view.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/types/dump/snapshot_engine.h"
#include "storage/kv/types/dump/value_dump.h"
#include "storage/kv/types/string/string_form.h"

#include <limits>
#include <tuple>
#include <utility>

namespace ostraka::kv {
namespace {

// Limits one call to one or two milliseconds of reactor time.
constexpr std::size_t kDumpedPerCall = 2000;
constexpr std::size_t kDumpedBytesPerCall = 256U << 10;

class DiscardingSink final : public rdb::KeySink {
 public:
  base::Status add_key(const rdb::FileItem& /*key*/) override { return {}; }
  base::Status add_to_value(base::ByteView /*bytes*/) override { return {}; }
};

class EngineDump final : public Dump {
 public:
  // `source` keeps the state and its engine alive. Without `snapshot`, read_ahead() does nothing.
  EngineDump(std::shared_ptr<void> source, ShardState& state, SnapshotEngine* snapshot = nullptr)
      : source_(std::move(source)), state_(state), snapshot_(snapshot) {}

  port::Engine& engine() const override { return state_.engine; }

  void read_ahead(model::KeyspaceId keyspace) override {
    if (snapshot_ == nullptr || engine().cache() == nullptr || !engine().cache()->may_miss()) {
      return;
    }
    if (value_ != nullptr) {
      value_->read_ahead();
      snapshot_->read_ahead(kElementFamily, kDumpedPerCall + 1, 2 * kDumpedBytesPerCall);
      return;
    }
    EngineDump ahead(source_, state_);
    if (keyspace_ == keyspace) {
      if (!cursor_.valid()) {
        return;
      }
      ahead.keyspace_ = keyspace;
      ahead.cursor_.seek_forward(keyspace, cursor_.position(), {});
    }
    DiscardingSink nowhere;
    std::ignore = ahead.write_more(keyspace, 0, nowhere);  // write_more() reports errors
  }

  model::LogIndex index() const override { return state_.meta.applied.index; }

  base::Result<std::vector<std::string>> strings(model::KeyspaceId keyspace,
                                                 base::ByteView prefix) override {
    std::vector<std::string> found;
    Cursor cursor(state_);
    for (cursor.seek_forward(keyspace, prefix, {});
         cursor.valid() && cursor.user_key().starts_with(prefix); cursor.advance()) {
      LiveRecord live;
      OSTRAKA_ASSIGN(const bool present, cursor.read(live));
      if (present) {
        found.emplace_back(live.value);
      }
    }
    OSTRAKA_TRY(cursor.status());
    return found;
  }

  base::Result<bool> write_more(model::KeyspaceId keyspace, std::uint64_t database,
                                rdb::KeySink& file) override {
    if (std::exchange(keyspace_, keyspace) != keyspace) {
      cursor_.seek_forward(keyspace, {}, {});
    }
    // Iterators persist between calls, and an engine failure invalidates all of them.
    OSTRAKA_TRY(state_.buffer.check_epoch());
    OSTRAKA_TRY(cursor_.status());
    std::size_t bytes = 0;
    const bool continues_value = value_ != nullptr;
    for (std::size_t i = 0; i < kDumpedPerCall && bytes < kDumpedBytesPerCall; ++i) {
      if (continues_value && value_ == nullptr) {
        break;  // read_ahead() has covered only this value
      }
      if (value_ == nullptr && !cursor_.valid()) {
        OSTRAKA_TRY(cursor_.status());
        return false;
      }
      OSTRAKA_ASSIGN(const std::size_t more,
                     value_ == nullptr ? write_key(database, file) : write_element(file));
      bytes += more;
    }
    return true;
  }

 private:
  // Both write functions return the number of bytes processed.
  base::Result<std::size_t> write_key(std::uint64_t database, rdb::KeySink& file) {
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool present, cursor_.read(live));
    const base::ByteView key = cursor_.user_key();
    const std::size_t bytes = key.size() + live.value.size();
    if (present) {
      std::string head;
      if (live.type == 0) {
        head = rdb::write_value(codec::DataType::string, {live.value});
      } else {
        value_ = make_value_dump(keys_, data_type_of(live.type));
        OSTRAKA_TRY(value_->open(keyspace_, key, head));
      }
      OSTRAKA_TRY(file.add_key(
          {.database = database,
           .key = std::string(key),
           .expires_ms = live.expiry_ms == 0 ? std::nullopt : std::optional(live.expiry_ms),
           .form = static_cast<std::uint8_t>(head.front()),
           .value = base::ByteView(head).substr(1)}));
    }
    cursor_.advance();
    return bytes;
  }

  base::Result<std::size_t> write_element(rdb::KeySink& file) {
    std::string part;
    OSTRAKA_ASSIGN(const ValueDump::Step step, value_->write_next(part));
    OSTRAKA_TRY(file.add_to_value(part));
    if (step.is_last) {
      value_.reset();
    }
    return part.size() + step.bytes_passed;
  }

  const std::shared_ptr<void> source_;
  ShardState& state_;
  SnapshotEngine* const snapshot_;
  LiveKeys keys_{state_};
  Cursor cursor_{state_};
  model::KeyspaceId keyspace_;        // the cursor's keyspace
  std::unique_ptr<ValueDump> value_;  // in progress, for the key before the cursor
};

struct SnapshotView {
  SnapshotView(model::ShardId shard, port::Engine& real)
      : engine(real), state(shard, engine, {}, {.cache_bytes = 0}) {}

  SnapshotEngine engine;
  ShardState state;
};

}  // namespace

base::Result<std::unique_ptr<Dump>> Dump::take(model::ShardId shard, port::Engine& engine) {
  const auto view = std::make_shared<SnapshotView>(shard, engine);
  OSTRAKA_TRY(view->state.load());
  return std::make_unique<EngineDump>(view, view->state, &view->engine);
}

base::Result<std::unique_ptr<Dump>> Dump::of_rows(port::Engine& engine,
                                                  const std::optional<model::ShardBounds>& all,
                                                  codec::Timestamp timestamp) {
  const auto view =
      std::make_shared<MvccView>(engine, StateMachineOptions{.learns_bounds = all.has_value()},
                                 std::numeric_limits<std::size_t>::max());
  if (planted(base::PlantedBug::kv_restores_newest)) {
    timestamp = std::numeric_limits<codec::Timestamp>::max() - 1;
  }
  OSTRAKA_TRY(view->show(all, {}, timestamp));
  return std::make_unique<EngineDump>(view, view->state);
}

}  // namespace ostraka::kv
