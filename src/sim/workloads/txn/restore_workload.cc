#include "sim/workloads/txn/restore_workload.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/value.h"
#include "platform/engine_memory/engine_memory.h"
#include "sim/workloads/standby/copy_comparison.h"
#include "storage/kv/dump.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr const char* kRestoreLeaseMs = "3600000";  // longer than any run
constexpr std::int64_t kRestoreStepMsMax = 100;
constexpr base::Duration kRestoredWithin = base::Duration::seconds(60);

struct RestoreCommands final : rdb::KeySink {
  base::Status add_key(const rdb::FileItem& key) override {
    commands.push_back({"RESTORE", key.key, std::to_string(key.expires_ms.value_or(0)),
                        static_cast<char>(key.form) + std::string(key.value), "REPLACE", "ABSTTL"});
    return {};
  }
  base::Status add_to_value(base::ByteView bytes) override {
    commands.back().at(3).append(bytes);
    return {};
  }

  std::vector<std::vector<std::string>> commands;
};

// `value` is the reply to PEXPIRETIME, a space, and the reply to DUMP.
bool may_expire(base::ByteView value) {
  return !value.starts_with("-1 ") || rdb::has_expiries(static_cast<std::uint8_t>(value.at(3)));
}

}  // namespace

RestoreWorkload::RestoreWorkload(World& world, RestoreOptions options)
    : ClientWorkload(world, "restorer"),
      options_(options),
      client_(world, unique_key("1"), prng_.next()),
      rows_(engine_memory::open(*files_, client_.executor(), {}).value()) {
  client_.use_database(options.target);
  source_.keyspace =
      world.shard_inspector().keyspace(options.database).value_or(model::KeyspaceId());
}

void RestoreWorkload::start() { choose_timestamp(); }

void RestoreWorkload::after(std::int64_t ms_max, port::Closure then) {
  client_.executor().run_at(world_.now() + base::Duration::milliseconds(prng_.between(1, ms_max)),
                            std::move(then));
}

void RestoreWorkload::insist(Words words, Client::OnReply then) {
  client_.send(words, [this, words, go = std::move(then)](const Reply& reply) mutable {
    if (reply.outcome == Outcome::ok) {
      ++ok_;
      go(reply);
      return;
    }
    last_error_ = fmt::format("{} {} gives '{}'", words.at(0), words.at(1), reply.text);
    after(kRestoreStepMsMax, [this, words, again = std::move(go)]() mutable {
      if (!stopped_) {
        insist(std::move(words), std::move(again));
      }
    });
  });
}

// The first timestamp starts the retention of old versions, as the previous point of a continuous
// backup does.
void RestoreWorkload::choose_timestamp() {
  const auto on_chosen = [this](const Reply& reply) {
    newest_ = std::stoll(reply.items.at(0));
    oldest_ = oldest_ == 0 ? newest_ : oldest_;
    const std::int64_t first_ms = oldest_ / codec::kTimestampsPerMs;
    const std::int64_t last_ms = (newest_ / codec::kTimestampsPerMs) - 1;
    if (last_ms < first_ms) {
      choose_timestamp();
      return;
    }
    restored_ms_ = prng_.between(first_ms, last_ms);
    read_page({}, {});
  };
  after(options_.pause_ms_max, [this, on_chosen] {
    insist({"OSTRAKA.BACKUP", "FIX", kRestoreLeaseMs, std::to_string(source_.keyspace.value()),
            std::to_string(oldest_)},
           on_chosen);
  });
}

void RestoreWorkload::read_page(base::ByteView position, base::ByteView cursor) {
  insist(
      {"OSTRAKA.BACKUP", "ROWS", std::to_string(source_.keyspace.value()), std::to_string(newest_),
       std::to_string(oldest_), std::string(position), std::string(cursor)},
      [this](const Reply& reply) {
        if (const base::Status added = add_page(reply.text); !added.has_value()) {
          world_.fail("I-X9: a backup is unusable: " + added.error().to_string());
        }
      });
}

base::Status RestoreWorkload::add_page(base::ByteView page) {
  const std::optional<codec::MvccRows> rows = codec::read_mvcc_rows(page);
  if (!rows.has_value()) {
    return base::fail(base::ErrorCode::malformed, "a page of rows");
  }
  const port::Family family =
      rows->kind == codec::RowKind::record ? port::Family::data : port::Family::history;
  const std::unique_ptr<port::WriteBatch> batch = rows_->new_batch();
  for (base::Reader in(rows->rows); in.remaining() > 0;) {
    const base::ByteView key = in.bytes();
    batch->put(family, key, in.bytes());
  }
  OSTRAKA_TRY(rows_->write(*batch));
  if (!rows->cursor.empty()) {
    after(kRestoreStepMsMax, [this, position = std::string(rows->position),
                              cursor = std::string(rows->cursor)] { read_page(position, cursor); });
    return {};
  }
  OSTRAKA_TRY(convert_rows());
  load_next_key();
  return {};
}

base::Status RestoreWorkload::convert_rows() {
  source_.partition = world_.shard_inspector().partition_of(options_.database);
  const codec::Timestamp end_of_ms = ((restored_ms_ + 1) * codec::kTimestampsPerMs) - 1;
  OSTRAKA_ASSIGN(const auto dump, kv::Dump::of_rows(*rows_, source_, end_of_ms));
  RestoreCommands keys;
  for (bool has_more = true; has_more;) {
    OSTRAKA_ASSIGN(has_more, dump->write_more(source_.keyspace, options_.database, keys));
  }
  unloaded_ = std::move(keys.commands);
  return {};
}

void RestoreWorkload::load_next_key() {
  is_loaded_ = unloaded_.empty();
  if (is_loaded_) {
    return;
  }
  Words command = std::move(unloaded_.back());
  unloaded_.pop_back();
  rdb::append_footer(command.at(3));
  insist(std::move(command), [this](const Reply& /*reply*/) { load_next_key(); });
}

// The restore must end before the cluster is expected to be idle. It holds up no other workload.
bool RestoreWorkload::settle() {
  const base::Instant limit = world_.now() + kRestoredWithin;
  while (!is_loaded_ && !world_.violation() && world_.now() < limit) {
    world_.run_for(base::Duration::milliseconds(100));
  }
  return false;
}

std::string RestoreWorkload::difference() {
  ClusterContents contents;
  Client reader(world_, unique_key("2"), prng_.next());
  base::Status read = read_database(reader, world_, options_.target, contents);
  if (read.has_value()) {
    read = read_database(reader, world_, options_.database, contents, restored_ms_);
  }
  if (!read.has_value()) {
    return read.error().context;
  }
  for (const auto& [name, value] : contents) {
    // The empty key holds the number of keys, some of which may have expired since.
    const auto original = contents.find({options_.database, name.second});
    if (name.second.empty() || may_expire(original == contents.end() ? value : original->second)) {
      continue;
    }
    const auto shown = [&, &key = name.second](std::uint32_t database) {
      const auto found = contents.find({database, key});
      return found == contents.end() ? "absent" : fmt::format("{:?}", found->second);
    };
    if (shown(options_.database) != shown(options_.target)) {
      return fmt::format("'{}' was {:.200} at {}, but is {:.200} after the restore", name.second,
                         shown(options_.database), restored_ms_, shown(options_.target));
    }
    world_.mark("restore_compared");
  }
  return {};
}

std::string RestoreWorkload::judge() {
  if (world_.marks().contains("operator_recover_lost")) {
    return {};  // a recovered shard begins without history
  }
  const std::string problem = is_loaded_ ? difference() : "a restore has not ended: " + last_error_;
  return problem.empty() ? problem : "I-X9: " + problem;
}

}  // namespace ostraka::sim::internal
