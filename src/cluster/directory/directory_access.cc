#include "cluster/directory/directory_access.h"

#include "base/assert.h"
#include "codec/command/directory_flags.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "port/task/wait.h"

#include <algorithm>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kLimit = base::Duration::seconds(5);
// Beyond this, patching the shard map is no faster than building a new one.
constexpr std::size_t kChangesMax = 256;
constexpr std::int64_t kPageKeys = 1'000;

std::string version_command() {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::key_version,
               .keyspace = model::kDirectoryKeyspace,
               .key = codec::kDirectoryHead});
  return command.take();
}

// Reads the directory's version and one page of records, starting at `next`.
std::string page_command(const std::string& next) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::key_version,
               .keyspace = model::kDirectoryKeyspace,
               .key = codec::kDirectoryHead});
  command.add({.code = codec::OpCode::scan,
               .keyspace = model::kDirectoryKeyspace,
               .flags = codec::kScanWithValues,
               .number = kPageKeys,
               .key = next});
  return command.take();
}

base::Error unexpected_answer() {
  return {base::ErrorCode::corruption, "the home shard's answer about the directory"};
}

// Assembles the pages of a scan. Restarts if the directory changes between two pages.
class Pages {
 public:
  // Returns true if more pages follow.
  [[nodiscard]] base::Result<bool> add(base::ByteView results) {
    codec::ResultReader reader(results);
    codec::ResultValue version;
    codec::ResultValue array;
    codec::ResultValue next;
    codec::ResultValue items;
    const bool whole = reader.next(version).value_or(false) && reader.next(array).value_or(false) &&
                       reader.next(next).value_or(false) && reader.next(items).value_or(false) &&
                       items.kind == codec::ValueKind::array;
    if (!whole) {
      return std::unexpected(unexpected_answer());
    }
    const auto now = static_cast<std::uint64_t>(version.integer);
    if (!next_.empty() && now != read_.version) {
      read_ = {};
      next_.clear();
      return true;
    }
    read_.version = now;
    for (std::int64_t i = 0; i + 1 < items.integer; i += 2) {
      codec::ResultValue key;
      codec::ResultValue value;
      if (!reader.next(key).value_or(false) || !reader.next(value).value_or(false)) {
        return std::unexpected(unexpected_answer());
      }
      OSTRAKA_TRY(codec::decode_directory_record(key.bytes, value.bytes, read_.directory));
      if (key.bytes == codec::kDirectoryHead) {
        read_.steps = codec::decode_steps(value.bytes);
      }
    }
    next_.assign(next.bytes);
    return next.kind == codec::ValueKind::bytes;
  }
  [[nodiscard]] const std::string& next() const { return next_; }
  [[nodiscard]] ReadDirectory take() {
    codec::sort_directory(read_.directory);
    return std::move(read_);
  }

 private:
  ReadDirectory read_;
  std::string next_;
};

}  // namespace

class DirectoryAccess::Reading final : public router::Call {
 public:
  Reading(DirectoryAccess& owner, OnRead on_read) : owner_(owner), on_read_(std::move(on_read)) {
    read_only = true;
    deadline = owner.executor_.now() + kLimit;
  }

  void submit() {
    command = base::Buffer::take(page_command(pages_.next()));
    owner_.session_->submit(*this);
  }

  void complete(const base::Result<base::ByteView>& results) override {
    const base::Result<bool> more =
        results.has_value() ? pages_.add(*results) : std::unexpected(results.error());
    if (!more.has_value()) {
      finish(std::unexpected(more.error()));
    } else if (!*more) {
      finish(pages_.take());
    } else if (owner_.executor_.now() >= deadline) {
      finish(base::fail(base::ErrorCode::deadline_exceeded, "the directory changes all the time"));
    } else {
      owner_.executor_.post([this, alive = std::weak_ptr<bool>(owner_.alive_)] {
        if (!alive.expired()) {
          submit();
        }
      });
    }
  }

 private:
  void finish(base::Result<ReadDirectory> result) {
    const std::unique_ptr<router::Call> self = owner_.release(*this);
    on_read_(std::move(result));
  }

  DirectoryAccess& owner_;
  OnRead on_read_;
  Pages pages_;
};

// A linearizable read of the directory's version.
class DirectoryAccess::Asking final : public router::Call {
 public:
  Asking(DirectoryAccess& owner, OnRead on_read) : owner_(owner), on_read_(std::move(on_read)) {
    read_only = true;
    deadline = owner.executor_.now() + kLimit;
    command = base::Buffer::take(version_command());
  }

  void complete(const base::Result<base::ByteView>& results) override {
    const std::unique_ptr<router::Call> self = owner_.release(*this);
    codec::ResultValue version;
    if (!results.has_value()) {
      on_read_(std::unexpected(results.error()));
      return;
    }
    if (!codec::ResultReader(*results).next(version).value_or(false)) {
      on_read_(std::unexpected(unexpected_answer()));
      return;
    }
    // In a separate turn, because the local replica may be in the middle of an operation.
    owner_.executor_.post([&owner = owner_, alive = std::weak_ptr<bool>(owner_.alive_),
                           wanted = static_cast<std::uint64_t>(version.integer),
                           done = std::move(on_read_)]() mutable {
      if (!alive.expired()) {
        owner.read_from(wanted, std::move(done));
      }
    });
  }

 private:
  DirectoryAccess& owner_;
  OnRead on_read_;
};

class DirectoryAccess::Writing final : public router::Call {
 public:
  Writing(DirectoryAccess& owner, OnDone on_done) : owner_(owner), on_done_(std::move(on_done)) {
    deadline = owner.executor_.now() + kLimit;
  }

  void complete(const base::Result<base::ByteView>& results) override {
    const std::unique_ptr<router::Call> self = owner_.release(*this);
    codec::ResultValue first;
    if (!results.has_value()) {
      on_done_(std::unexpected(results.error()));
    } else if (!codec::ResultReader(*results).next(first).value_or(false)) {
      on_done_(std::unexpected(unexpected_answer()));
    } else if (first.kind == codec::ValueKind::aborted) {
      on_done_(base::fail(base::ErrorCode::stale_epoch, "the directory has changed meanwhile"));
    } else {
      on_done_({});
    }
  }

 private:
  DirectoryAccess& owner_;
  OnDone on_done_;
};

DirectoryAccess::DirectoryAccess(port::Executor& executor, router::Router& router,
                                 store::Store& store, LocalDirectory& local)
    : executor_(executor), store_(store), local_(local), session_(router.open_session()) {}

DirectoryAccess::~DirectoryAccess() {
  alive_.reset();
  session_.reset();
}

std::unique_ptr<router::Call> DirectoryAccess::release(const router::Call& call) {
  const auto at = std::ranges::find(calls_, &call, &std::unique_ptr<router::Call>::get);
  OSTRAKA_ASSERT(at != calls_.end(), "a call ends once");
  std::unique_ptr<router::Call> released = std::move(*at);
  calls_.erase(at);
  return released;
}

void DirectoryAccess::read(OnRead on_read) {
  auto asking = std::make_unique<Asking>(*this, std::move(on_read));
  Asking& begun = *asking;
  calls_.push_back(std::move(asking));
  session_->submit(begun);
}

void DirectoryAccess::read_from(std::uint64_t version, OnRead on_read) {
  replica::Replica* meta_shard = store_.find(model::kMetaShard);
  if (meta_shard != nullptr && local_directory_version(*meta_shard) >= version) {
    if (const std::shared_ptr<const ReadDirectory> here = local_.read(); here != nullptr) {
      on_read(*here);
      return;
    }
  }
  // The local replica lags, so read from the leader. Waiting could take long: a node with a full
  // disk needs the directory to free space.
  read_pages(std::move(on_read));
}

void DirectoryAccess::read_pages(OnRead on_read) {
  auto reading = std::make_unique<Reading>(*this, std::move(on_read));
  Reading& begun = *reading;
  calls_.push_back(std::move(reading));
  begun.submit();
}

void DirectoryAccess::change(const ReadDirectory& now, const DirectoryChange& change,
                             OnDone on_done) {
  const replica::Replica* meta_shard = store_.find(model::kMetaShard);
  auto writing = std::make_unique<Writing>(*this, std::move(on_done));
  writing->command = base::Buffer::take(change_command(
      now, change,
      meta_shard == nullptr ? model::kClusterVersionFirst : meta_shard->cluster_version()));
  Writing& begun = *writing;
  calls_.push_back(std::move(writing));
  session_->submit(begun);
}

std::string change_command(const ReadDirectory& now, const DirectoryChange& change,
                           model::ClusterVersion version) {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::check_version,
               .keyspace = model::kDirectoryKeyspace,
               .flags = change.frees_space() ? codec::kDirectoryFreesSpace : 0,
               .number = static_cast<std::int64_t>(now.version),
               .key = codec::kDirectoryHead});
  const auto set = [&command](base::ByteView key, base::ByteView value) {
    command.add({.code = codec::OpCode::set,
                 .keyspace = model::kDirectoryKeyspace,
                 .key = key,
                 .value = value});
  };
  std::string head = codec::encode_directory_head(now.directory);
  if (version >= model::kClusterVersionManualPlacement) {
    codec::DirectoryStep step{.before = now.version, .keys = {}};
    for (const auto& [key, value] : change.records()) {
      step.keys.push_back(key);
    }
    std::vector<codec::DirectoryStep> steps = now.steps;
    codec::add_step(steps, std::move(step));
    head = codec::encode_directory_head(now.directory, steps);
  }
  set(codec::kDirectoryHead, head);
  for (const auto& [key, value] : change.records()) {
    if (value.has_value()) {
      set(key, *value);
    } else {
      command.add(
          {.code = codec::OpCode::remove, .keyspace = model::kDirectoryKeyspace, .key = key});
    }
  }
  return command.take();
}

port::Task<base::Result<ReadDirectory>> DirectoryAccess::read() {
  co_return co_await port::completion<base::Result<ReadDirectory>>([&](auto done) { read(done); });
}

port::Task<base::Status> DirectoryAccess::change(ReadDirectory now, DirectoryChange change) {
  co_return co_await port::completion<base::Status>(
      [&](auto done) { this->change(now, change, done); });
}

port::Task<base::Status> DirectoryAccess::update(Edit edit, unsigned attempts_max) {
  for (unsigned attempts = 1;; ++attempts) {
    OSTRAKA_CO_ASSIGN(ReadDirectory now, co_await read());
    OSTRAKA_CO_ASSIGN(DirectoryChange edited, edit(now));
    if (edited.empty()) {
      co_return {};
    }
    base::Status status = co_await change(std::move(now), std::move(edited));
    if (status.has_value() || status.error().code != base::ErrorCode::stale_epoch ||
        attempts >= attempts_max) {
      co_return status;
    }
  }
}

std::optional<ReadDirectory> local_directory(replica::Replica& meta_shard) {
  return local_directory(meta_shard.state_machine());
}

std::optional<ReadDirectory> local_directory(kv::StateMachine& meta_shard) {
  Pages pages;
  for (;;) {
    std::string results;
    if (!meta_shard.read(page_command(pages.next()), results).has_value()) {
      return std::nullopt;
    }
    const base::Result<bool> more = pages.add(results);
    if (!more.has_value()) {
      return std::nullopt;
    }
    if (!*more) {
      return pages.take();
    }
  }
}

std::shared_ptr<const ReadDirectory> LocalDirectory::read() {
  replica::Replica* meta_shard = store_.find(model::kMetaShard);
  if (meta_shard == nullptr) {
    return nullptr;
  }
  if (known_ != nullptr &&
      (known_->version == local_directory_version(*meta_shard) || catch_up(*meta_shard))) {
    return known_;
  }
  std::optional<ReadDirectory> whole = local_directory(*meta_shard);
  known_ = whole.has_value() ? std::make_shared<ReadDirectory>(*std::move(whole)) : nullptr;
  ++full_reads_;
  changes_.reset();
  return known_;
}

// Returns false if a full read is needed.
bool LocalDirectory::catch_up(replica::Replica& meta_shard) {
  const auto get = [](const std::string& key) {
    return codec::Operation{
        .code = codec::OpCode::get, .keyspace = model::kDirectoryKeyspace, .key = key};
  };
  static const std::string kHeadKey(codec::kDirectoryHead);
  codec::CommandBuilder asks_head;
  asks_head.add(get(kHeadKey));
  std::string results;
  codec::ResultValue head;
  if (!meta_shard.state_machine().read(asks_head.take(), results).has_value() ||
      !codec::ResultReader(results).next(head).value_or(false) ||
      head.kind != codec::ValueKind::bytes) {
    return false;
  }
  std::vector<codec::DirectoryStep> steps = codec::decode_steps(head.bytes);
  const std::optional<std::vector<std::string>> keys = codec::changed_since(steps, known_->version);
  if (!keys.has_value()) {
    return false;
  }
  // Nothing is applied between the two reads.
  codec::CommandBuilder asks;
  for (const std::string& key : *keys) {
    asks.add(get(key));
  }
  std::string records;
  if (!keys->empty() && !meta_shard.state_machine().read(asks.take(), records).has_value()) {
    return false;
  }
  if (known_.use_count() > 1) {
    known_ = std::make_shared<ReadDirectory>(*known_);  // a reader still holds the old state
  }
  if (!codec::replace_record(kHeadKey, head.bytes, known_->directory).has_value()) {
    return false;
  }
  codec::ResultReader reader(records);
  for (const std::string& key : *keys) {
    codec::ResultValue value;
    if (!reader.next(value).value_or(false)) {
      return false;
    }
    const std::optional<base::ByteView> record =
        value.kind == codec::ValueKind::bytes ? std::optional(value.bytes) : std::nullopt;
    if (!codec::replace_record(key, record, known_->directory).has_value()) {
      return false;
    }
    note_change(key, record);
  }
  known_->steps = std::move(steps);
  known_->version = local_directory_version(meta_shard);
  return true;
}

void LocalDirectory::note_change(const std::string& key, std::optional<base::ByteView> value) {
  const std::optional<model::ShardId> shard = codec::shard_of_key(key);
  if (!changes_.has_value() || codec::is_order_key(key)) {
    return;
  }
  model::Directory decoded;
  if (!shard.has_value() || changes_->size() >= kChangesMax ||
      (value.has_value() && !codec::decode_directory_record(key, *value, decoded).has_value())) {
    changes_.reset();
    return;
  }
  (*changes_)[*shard] =
      decoded.shards.empty() ? std::nullopt : std::optional(std::move(decoded.shards.front()));
}

std::uint64_t local_directory_version(replica::Replica& meta_shard) {
  static const std::string kCommand = version_command();
  std::string results;
  codec::ResultValue version;
  return meta_shard.state_machine().read(kCommand, results).has_value() &&
                 codec::ResultReader(results).next(version).value_or(false)
             ? static_cast<std::uint64_t>(version.integer)
             : 0;
}

}  // namespace ostraka::cluster
