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

// Destroys itself at the end of its callback.
class DirectoryAccess::PendingCall final : public router::Call {
 public:
  using Results = port::Completion<base::Result<std::string>>;

  PendingCall(DirectoryAccess& owner, const Results& results)
      : owner_(owner), done_(results.callback()) {}

  void complete(const base::Result<base::ByteView>& results) override {
    const auto at = std::ranges::find(owner_.calls_, this, &std::unique_ptr<router::Call>::get);
    OSTRAKA_ASSERT(at != owner_.calls_.end(), "a call ends once");
    const std::unique_ptr<router::Call> self = std::move(*at);
    owner_.calls_.erase(at);
    done_(results);
  }

 private:
  DirectoryAccess& owner_;
  Results::Callback done_;
};

DirectoryAccess::DirectoryAccess(port::Executor& executor, router::Router& router,
                                 store::Store& store, LocalDirectory& local)
    : executor_(executor), store_(store), local_(local), session_(router.open_session()) {}

// The calls in flight end with `cancelled`.
DirectoryAccess::~DirectoryAccess() { session_.reset(); }

port::Task<base::Result<std::string>> DirectoryAccess::submit(std::string command, bool read_only,
                                                              base::Instant deadline) {
  const PendingCall::Results results;
  router::Call& call = *calls_.emplace_back(std::make_unique<PendingCall>(*this, results));
  call.command = base::Buffer::take(std::move(command));
  call.read_only = read_only;
  call.deadline = deadline;
  session_->submit(call);
  co_return co_await results;
}

port::Task<base::Result<ReadDirectory>> DirectoryAccess::read() {
  OSTRAKA_CO_ASSIGN(
      const std::string results,
      co_await submit(version_command(), /*read_only=*/true, executor_.now() + kLimit));
  codec::ResultValue version;
  if (!codec::ResultReader(results).next(version).value_or(false)) {
    co_return std::unexpected(unexpected_answer());
  }
  co_await port::yield();  // the local replica may be in the middle of an operation
  const auto wanted = static_cast<std::uint64_t>(version.integer);
  replica::Replica* meta_shard = store_.find(model::kMetaShard);
  if (meta_shard != nullptr && local_directory_version(*meta_shard) >= wanted) {
    if (const std::shared_ptr<const ReadDirectory> here = local_.read(); here != nullptr) {
      co_return *here;
    }
  }
  // The local replica lags, so read from the leader. Waiting could take long: a node with a full
  // disk needs the directory to free space.
  co_return co_await read_pages();
}

port::Task<base::Result<ReadDirectory>> DirectoryAccess::read_pages() {
  const base::Instant deadline = executor_.now() + kLimit;
  Pages pages;
  while (true) {
    OSTRAKA_CO_ASSIGN(const std::string results,
                      co_await submit(page_command(pages.next()), /*read_only=*/true, deadline));
    OSTRAKA_CO_ASSIGN(const bool has_more, pages.add(results));
    if (!has_more) {
      co_return pages.take();
    }
    if (executor_.now() >= deadline) {
      co_return base::fail(base::ErrorCode::deadline_exceeded,
                           "the directory changes all the time");
    }
    co_await port::yield();
  }
}

port::Task<base::Status> DirectoryAccess::change(ReadDirectory now, DirectoryChange change) {
  const replica::Replica* meta_shard = store_.find(model::kMetaShard);
  std::string command = change_command(
      now, change,
      meta_shard == nullptr ? model::kClusterVersionFirst : meta_shard->cluster_version());
  now = {};  // it can be large, and changes pile up while the meta shard has no quorum
  OSTRAKA_CO_ASSIGN(
      const std::string results,
      co_await submit(std::move(command), /*read_only=*/false, executor_.now() + kLimit));
  codec::ResultValue first;
  if (!codec::ResultReader(results).next(first).value_or(false)) {
    co_return std::unexpected(unexpected_answer());
  }
  if (first.kind == codec::ValueKind::aborted) {
    co_return base::fail(base::ErrorCode::stale_epoch, "the directory has changed meanwhile");
  }
  co_return {};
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
