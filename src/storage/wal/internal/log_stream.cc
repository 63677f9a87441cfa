#include "storage/wal/internal/log_stream.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace ostraka::wal {
namespace {

constexpr std::uint64_t kSegmentBytesMin = 64U << 10;
constexpr std::uint64_t kShareOfDisk = 16;
constexpr std::uint64_t kSpareShareOfDisk = 64;
constexpr unsigned kBackgroundLane = 0;
// Limits on writes that wait for a sync to share (LogWrite::can_wait). The time is also what a
// commit loses if it needs such a write after all.
constexpr base::Duration kSharedSyncDelayMax = base::Duration::milliseconds(1);
constexpr std::uint64_t kSharedSyncBytesMax = 64U << 10;

// The requested size, or less on a small disk. Rounded to whole sectors, and so that a restart with
// slightly less free space gives the same size.
base::Result<std::uint64_t> fitting_segment_bytes(port::FileSystem& files, std::uint64_t wanted) {
  OSTRAKA_ASSIGN(const std::uint64_t free, files.free_bytes());
  const std::uint64_t bearable = std::bit_floor(free / kShareOfDisk);
  const std::uint64_t bytes = std::min(wanted, std::max(bearable, kSegmentBytesMin));
  return (bytes + codec::kLogSectorBytes - 1) / codec::kLogSectorBytes * codec::kLogSectorBytes;
}

// The maximum number of spares under load.
base::Result<std::uint32_t> spares_max(port::FileSystem& files, const Options& options,
                                       std::uint64_t segment_bytes) {
  OSTRAKA_ASSIGN(const std::uint64_t free, files.free_bytes());
  const std::uint64_t bearable = options.spare_segments + free / kSpareShareOfDisk / segment_bytes;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(
      bearable, std::max(options.spare_segments, options.spare_segments_max)));
}

std::uint64_t bytes_in_batch(const port::LogWrite& write) {
  std::uint64_t bytes = codec::log_record_bytes_max(write.entries.size());
  for (const port::LogEntry& entry : write.entries) {
    bytes += entry.payload.size();
  }
  return bytes;
}

}  // namespace

LogStream::LogStream(Setup setup, SegmentPool::Settings pool)
    : files_(setup.files),
      executor_(setup.executor),
      options_(setup.options),
      format_(pool.format),
      on_fatal_(std::move(setup.on_fatal)),
      pool_(setup.files, setup.executor, std::move(pool),
            {[this] { on_pool_change(); }, [this](const base::Error& error) { fail(error); }}) {
  timers_.seal = executor_.make_timer([this] { on_seal_timer(); });
  timers_.retry = executor_.make_timer([this] { start_io(); });
  timers_.delay = executor_.make_timer([this] { make_due(); });
  timers_.backoff = options_.retry_min;
}

LogStream::~LogStream() { *alive_ = false; }

base::Result<std::unique_ptr<LogStream>> LogStream::open(Setup setup) {
  const std::string folder = fmt::format("{}/{}", setup.options.folder, setup.stream);
  OSTRAKA_TRY(setup.files.make_directory(folder));
  OSTRAKA_TRY(setup.files.sync_directory("."));
  OSTRAKA_TRY(setup.files.sync_directory(setup.options.folder));
  const StreamFormat format{setup.options.identity, setup.stream};
  OSTRAKA_ASSIGN(RecoveredStream recovered, recover_stream(setup.files, folder, format));
  OSTRAKA_ASSIGN(const std::uint64_t segment_bytes,
                 fitting_segment_bytes(setup.files, setup.options.segment_bytes));
  const Options& options = setup.options;
  OSTRAKA_ASSIGN(const std::uint32_t most, spares_max(setup.files, options, segment_bytes));
  SegmentPool::Settings pool{.folder = folder,
                             .format = format,
                             .segment_bytes = segment_bytes,
                             .spares = options.spare_segments,
                             .spares_max = most,
                             .rest = options.spare_idle_period,
                             .lane = options.first_lane + kBackgroundLane,
                             .has_lane_alone = options.streams == 1 && setup.stream == 0,
                             .retry_min = options.retry_min,
                             .retry_max = options.retry_max};
  std::unique_ptr<LogStream> stream(new LogStream(std::move(setup), std::move(pool)));
  OSTRAKA_TRY(stream->adopt(std::move(recovered), folder));
  return stream;
}

// Rewrites the last batch. The previous process may have died between a write and its sync, or from
// a failed sync. What recovery read must be durable before anything builds on it, and before files
// that it declares free are reused. A sync alone is not enough: after a failed sync the kernel
// marks the pages clean.
base::Status LogStream::write_again(const Segment& segment, std::uint64_t offset) {
  std::string bytes(segment.end - offset, '\0');
  OSTRAKA_ASSIGN(const std::size_t count, segment.file->reader->read_at(offset, bytes));
  bytes.resize(count);
  OSTRAKA_ASSIGN(const auto file, files_.open(segment.file->path, port::OpenMode::read_write));
  const base::ByteView piece = bytes;
  return file->write_durably_at(offset, {&piece, 1});
}

base::Status LogStream::adopt(RecoveredStream recovered, const std::string& folder) {
  if (!recovered.chain.empty()) {
    OSTRAKA_TRY(write_again(recovered.chain.back(), recovered.last_batch));
  }
  for (const FreeFile& file : recovered.free) {
    OSTRAKA_TRY(pool_.adopt(file.path, file.bytes));
  }
  OSTRAKA_TRY(files_.sync_directory(folder));
  live_ = std::move(recovered.live);
  for (auto& [shard, log] : recovered.shards) {
    by_id_.insert(shard.value(), shards_.emplace(shard, StreamShard(std::move(log))).first->second);
  }
  segments_.assign(std::make_move_iterator(recovered.chain.begin()),
                   std::make_move_iterator(recovered.chain.end()));
  next_generation_ = recovered.next_generation;
  pool_.set_next_number(recovered.next_file_number);
  if (pool_.spare_bytes() == 0) {
    OSTRAKA_TRY(pool_.prepare_now(std::min(options_.initial_segment_bytes, pool_.segment_bytes())));
  }
  pool_.top_up();
  flags_.sealed = recovered.sealed;
  if (!flags_.sealed) {
    arm_seal();
  }
  return {};
}

base::Result<port::RecoveredLog> LogStream::take_recovered(model::ShardId shard) {
  port::RecoveredLog out;
  const auto found = shards_.find(shard);
  if (found == shards_.end()) {
    return out;
  }
  const ShardLog& log = found->second.log;
  out.hard_state = log.hard_state();
  out.start = log.start();
  out.start_term = log.start_term();
  std::vector<EntryToRead> wanted;
  wanted.reserve(log.size());
  log.for_each_entry(model::LogIndex{}, model::LogIndex{UINT64_MAX},
                     [&](const IndexedEntry& entry) {
                       wanted.push_back({entry, reader_.file_of(entry.generation)});
                       return true;
                     });
  OSTRAKA_ASSIGN(out.entries, read_entries(files_, options_.identity, wanted));
  return out;
}

std::vector<model::ShardId> LogStream::shards() const {
  std::vector<model::ShardId> out;
  for (const auto& [shard, state] : shards_) {
    if (!state.log.is_blank()) {
      out.push_back(shard);
    }
  }
  return out;
}

StreamShard& LogStream::state_of(model::ShardId shard) {
  if (StreamShard* const found = by_id_.find(shard.value()); found != nullptr) {
    return *found;
  }
  StreamShard& added = shards_.emplace(shard, StreamShard(ShardLog(shard, *live_))).first->second;
  by_id_.insert(shard.value(), added);
  return added;
}

void LogStream::attach(model::ShardId shard, port::DurableListener& listener) {
  StreamShard& state = state_of(shard);
  state.listener = &listener;
  // The previous listener may have used the same cookies. A replica that is deleted twice with no
  // write in between would otherwise wait forever.
  state.formed_cookie = 0;
  state.notified_cookie = 0;
  if (flags_.is_full_reported) {
    executor_.post([this, alive = alive_, shard] {
      // The listener may have been replaced and destroyed meanwhile.
      if (*alive && flags_.is_full_reported && state_of(shard).listener != nullptr) {
        state_of(shard).listener->on_space(true);
      }
    });
  }
}

void LogStream::append(model::ShardId shard, std::uint64_t cookie, port::LogWrite write) {
  Pending pending;
  pending.shard = shard;
  pending.cookie = cookie;
  pending.bytes = bytes_in_batch(write);
  pending.write = std::move(write);
  enqueue(std::move(pending));
}

void LogStream::reset(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                      model::Term term, const protocol::HardState& hard_state) {
  Pending pending;
  pending.kind = Kind::reset;
  pending.shard = shard;
  pending.cookie = cookie;
  pending.start = index;
  pending.start_term = term;
  pending.write.hard_state = hard_state;
  pending.bytes = codec::log_record_bytes_max(0);
  enqueue(std::move(pending));
}

void LogStream::start_after(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                            model::Term term) {
  Pending pending;
  pending.kind = Kind::start_after;
  pending.shard = shard;
  pending.cookie = cookie;
  pending.start = index;
  pending.start_term = term;
  pending.bytes = codec::log_record_bytes_max(0);
  enqueue(std::move(pending));
}

void LogStream::enqueue(Pending pending) {
  StreamShard& shard = state_of(pending.shard);
  const port::LogWrite& write = pending.write;
  model::LogIndex touches{UINT64_MAX};
  if (!write.entries.empty()) {
    touches = write.entries.front().meta.index;
  }
  if (write.truncate_from.has_value()) {
    touches = std::min(touches, *write.truncate_from);
  }
  if (pending.kind == Kind::reset || pending.kind == Kind::start_after) {
    touches = {};
  }
  shard.unsettled_from =
      shard.enqueued == shard.completed ? touches : std::min(shard.unsettled_from, touches);
  ++shard.enqueued;
  queues_.bytes += pending.bytes;
  const bool can_wait = write.can_wait && queues_.bytes - queues_.in_flight < kSharedSyncBytesMax;
  const bool state_alone = pending.kind == Kind::write && touches == model::LogIndex{UINT64_MAX};
  if (state_alone && shard.bulk_waiting == 0) {
    queues_.urgent.push_back(std::move(pending));
  } else {
    ++shard.bulk_waiting;
    queues_.bulk.push_back(std::move(pending));
  }
  if (!can_wait) {
    make_due();
  } else if (!flags_.is_due && !std::exchange(flags_.is_delaying, true)) {
    timers_.delay->arm(executor_.now() + kSharedSyncDelayMax);
  }
}

void LogStream::make_due() {
  flags_.is_due = true;
  if (std::exchange(flags_.is_delaying, false)) {
    timers_.delay->disarm();
  }
  schedule_form();
}

void LogStream::schedule_form() {
  if (in_flight_.active || flags_.form_scheduled || flags_.failed) {
    return;
  }
  flags_.form_scheduled = true;
  executor_.post_end_of_turn([this, alive = alive_] {
    if (*alive) {
      flags_.form_scheduled = false;
      form_batch();
    }
  });
}

void LogStream::read(model::ShardId shard, model::LogIndex first, model::LogIndex end,
                     std::size_t max_bytes, port::LogStore::OnRead on_read) {
  reader_.read(state_of(shard), first, end, max_bytes, std::move(on_read));
}

void LogStream::compact(model::ShardId shard, model::LogIndex index, model::Term term) {
  StreamShard& state = state_of(shard);
  if (index <= state.log.start()) {
    return;
  }
  state.log.compact(index, term);
  moved_starts_.insert(shard);
  want_floor();
}

std::uint64_t LogStream::pinned_bytes(model::ShardId shard) const {
  const StreamShard* const found = by_id_.find(shard.value());
  return found == nullptr ? 0 : found->log.bytes();
}

void LogStream::add_stats(port::LogStoreStats& stats) const {
  stats.syncs += counters_.syncs;
  stats.bytes_written += counters_.bytes_written;
  stats.segments += segments_.size();
  for (const Segment& segment : segments_) {
    stats.live_bytes += segment.file->bytes;
  }
  stats.queued_bytes += queues_.bytes;
}

void LogStream::release_segments(std::uint64_t floor) {
  while (segments_.size() > 1 && segments_.front().generation < floor) {
    OSTRAKA_ASSERT(live_->find(segments_.front().generation) == nullptr,
                   "a segment below a durable floor holds nothing live");
    std::shared_ptr<SegmentFile> file = std::move(segments_.front().file);
    segments_.pop_front();
    flags_.collection_stuck = false;
    pool_.give_back(std::move(file));
  }
}

// Writes a batch only to record its floor, if that frees a segment.
void LogStream::want_floor() {
  if (segments_.empty()) {
    return;
  }
  const std::uint64_t next = flags_.writable ? segments_.back().generation : next_generation_;
  if (live_->lowest(next) > segments_.front().generation) {
    flags_.want_batch = true;
    schedule_form();
  }
}

void LogStream::maybe_collect() {
  const bool busy = flags_.reading_copies || queues_.copies > 0 || flags_.collection_stuck;
  if (busy || !flags_.writable || segments_.size() < 2 || pool_.is_full()) {
    return;
  }
  std::uint64_t used = 0;
  for (const Segment& segment : segments_) {
    used += segment.file->bytes;
  }
  if (used <= 2 * live_->bytes() + options_.slack_segments * pool_.segment_bytes()) {
    return;
  }
  const Segment& oldest = segments_.front();
  const LiveTable::Use* const use = live_->find(oldest.generation);
  if (use == nullptr) {
    want_floor();
    return;
  }
  const std::uint64_t portion = std::min(options_.max_batch_bytes, pool_.segment_bytes() / 4);
  std::uint64_t bytes = 0;
  std::vector<EntryToRead> wanted;
  std::vector<model::ShardId> owners;
  for (const auto& [shard, count] : use->entries) {
    state_of(shard).log.for_each_entry(
        model::LogIndex{}, model::LogIndex{UINT64_MAX},
        [&, owner = shard](const IndexedEntry& entry) {
          if (entry.generation == oldest.generation && bytes < portion) {
            wanted.push_back({entry, oldest.file});
            owners.push_back(owner);
            bytes += entry.disk_bytes();
          }
          return bytes < portion;
        });
  }
  read_copies(wanted, owners);
}

void LogStream::read_copies(const std::vector<EntryToRead>& wanted,
                            const std::vector<model::ShardId>& owners) {
  flags_.reading_copies = true;
  reader_.run_read(wanted,
                   [this, wanted, owners](base::Result<std::vector<port::LogEntry>> entries) {
                     flags_.reading_copies = false;
                     if (!entries.has_value()) {
                       // The entry stays in place and pins its segment; readers get the error.
                       flags_.collection_stuck = true;
                       return;
                     }
                     enqueue_copies(wanted, owners, *std::move(entries));
                   });
}

void LogStream::enqueue_copies(const std::vector<EntryToRead>& wanted,
                               const std::vector<model::ShardId>& owners,
                               std::vector<port::LogEntry> entries) {
  for (std::size_t i = 0; i < entries.size();) {
    Pending pending;
    pending.kind = Kind::copy;
    pending.shard = owners[i];
    std::uint64_t bytes = 0;
    for (; i < entries.size() && owners[i] == pending.shard; ++i) {
      bytes += entries[i].payload.size();
      pending.sources.push_back(wanted[i].entry);
      pending.write.entries.push_back(std::move(entries[i]));
    }
    pending.bytes = bytes + codec::log_record_bytes_max(pending.sources.size());
    ++queues_.copies;
    enqueue(std::move(pending));
  }
}

void LogStream::on_pool_change() {
  if (pool_.is_full()) {
    notify_space(true);
  }
  if (has_work()) {
    schedule_form();
  }
}

void LogStream::notify_space(bool full) {
  if (std::exchange(flags_.is_full_reported, full) == full) {
    return;
  }
  for (const auto& [id, shard] : shards_) {
    if (shard.listener != nullptr) {
      shard.listener->on_space(full);
    }
  }
}

void LogStream::arm_seal() {
  timers_.last_write = executor_.now();
  if (!flags_.sealed && !flags_.seal_armed) {
    flags_.seal_armed = true;
    timers_.seal->arm(timers_.last_write + options_.seal_after);
  }
}

void LogStream::on_seal_timer() {
  flags_.seal_armed = false;
  if (flags_.sealed || flags_.failed || in_flight_.active || has_work()) {
    return;  // the next batch arms the timer again
  }
  const base::Instant due = timers_.last_write + options_.seal_after;
  if (executor_.now() < due) {
    flags_.seal_armed = true;
    timers_.seal->arm(due);
    return;
  }
  flags_.want_batch = true;
  schedule_form();
}

}  // namespace ostraka::wal
