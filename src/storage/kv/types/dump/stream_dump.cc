// Writes a stream in RDB format. RDB groups the entries into nodes and stores the node count first.
// That count depends on the entries' sizes, so the entries are scanned twice.
#include "codec/rdb/encoding.h"
#include "codec/rdb/stream.h"
#include "storage/kv/types/dump/value_dump.h"
#include "storage/kv/types/stream/stream.h"
#include "storage/kv/types/stream/stream_group.h"

#include <optional>
#include <vector>

namespace ostraka::kv {
namespace {

class StreamDump final : public ValueDump {
 public:
  explicit StreamDump(LiveKeys& keys) : stream_(keys) {}

  base::Status open(model::KeyspaceId keyspace, base::ByteView key, std::string& out) override {
    OSTRAKA_TRY(stream_.open(keyspace, key));
    rdb::append_stream_form(out);
    scan_entries(&StreamDump::count_entry);
    return {};
  }

  base::Result<Step> write_next(std::string& out) override {
    passed_ = 0;
    OSTRAKA_TRY((this->*next_)(out));
    return Step{.is_last = next_ == nullptr, .bytes_passed = passed_};
  }

 private:
  using Phase = base::Status (StreamDump::*)(std::string& out);

  void scan_entries(Phase phase) {
    entries_.emplace(stream_.iter({}, codec::kStreamIdMax));
    left_ = stream_.size();
    next_ = phase;
  }

  // Advances past one entry, and returns whether the entry ends its node.
  bool pass_entry() {
    passed_ = entries_->value().size();
    entries_->next();
    --left_;
    if (!size_.is_full_with(passed_) && entries_->valid()) {
      return false;
    }
    size_ = {};
    return true;
  }

  base::Status count_entry(std::string& out) {
    if (entries_->valid()) {
      pieces_ += pass_entry() ? 1 : 0;
      return {};
    }
    OSTRAKA_TRY(check_end(entries_->status(), left_));
    rdb::append_length(pieces_, out);
    scan_entries(&StreamDump::write_entry);
    return {};
  }

  base::Status write_entry(std::string& out) {
    if (!entries_->valid()) {
      const StreamHead& head = stream_.head();
      rdb::append_stream_state(
          stream_.size(), head.first,
          {.last = head.last, .removed = head.max_removed, .added = head.added}, out);
      groups_left_ = head.groups;
      rdb::append_length(groups_left_, out);
      groups_.emplace(StreamGroup::scan_groups(stream_));
      next_ = &StreamDump::write_group;
      return check_end(entries_->status(), left_);
    }
    node_.push_back({.id = codec::decode_stream_id(entries_->key())});
    codec::ListReader words(entries_->value());
    for (base::ByteView word; words.next(word);) {
      node_.back().fields.emplace_back(word);
    }
    if (pass_entry()) {
      rdb::append_stream_node(node_, out);
      node_.clear();
    }
    return {};
  }

  base::Status write_group(std::string& out) {
    if (!groups_->valid()) {
      next_ = nullptr;
      return check_end(groups_->status(), groups_left_);
    }
    group_.emplace(stream_, StreamGroup::name_at(*groups_));
    --groups_left_;
    groups_->next();
    OSTRAKA_TRY(group_->load());
    const StreamGroup::Head& head = group_->head();
    left_ = head.pending;
    rdb::append_group_head({.name = group_->name(), .last = head.last, .read = head.read}, left_,
                           out);
    pending_.emplace(group_->iter({}, std::nullopt));
    next_ = &StreamDump::write_pending;
    return {};
  }

  base::Status write_pending(std::string& out) {
    if (!pending_->valid()) {
      consumers_left_ = group_->head().consumers;
      rdb::append_length(consumers_left_, out);
      consumers_.emplace(group_->scan_consumers());
      next_ = &StreamDump::write_consumer;
      return check_end(pending_->status(), left_);
    }
    OSTRAKA_ASSIGN(const PendingEntry entry, pending_->entry());
    rdb::append_pending(
        {.id = pending_->id(), .delivered_ms = entry.delivered_ms, .times = entry.times}, out);
    --left_;
    pending_->next();
    return {};
  }

  base::Status write_consumer(std::string& out) {
    if (!consumers_->valid()) {
      next_ = &StreamDump::write_group;
      return check_end(consumers_->status(), consumers_left_);
    }
    const std::uint64_t number = StreamGroup::number_at(*consumers_);
    --consumers_left_;
    consumers_->next();
    OSTRAKA_ASSIGN(const GroupConsumer consumer, group_->read_consumer(number));
    left_ = consumer.pending;
    rdb::append_consumer({.name = consumer.name, .seen_ms = consumer.seen_ms}, left_, out);
    pending_.emplace(group_->iter({}, number));
    next_ = &StreamDump::write_owned;
    return {};
  }

  base::Status write_owned(std::string& out) {
    if (!pending_->valid()) {
      next_ = &StreamDump::write_consumer;
      return check_end(pending_->status(), left_);
    }
    codec::append_stream_id(out, pending_->id());
    --left_;
    pending_->next();
    return {};
  }

  Stream stream_;
  Phase next_ = nullptr;
  std::uint64_t left_ = 0;  // items that the current scan must still find
  std::size_t passed_ = 0;
  std::optional<ElementIterator> entries_;
  std::uint64_t pieces_ = 0;
  rdb::StreamNodeSize size_;
  std::vector<rdb::StreamEntry> node_;
  std::optional<ElementIterator> groups_;
  std::uint64_t groups_left_ = 0;
  std::optional<StreamGroup> group_;
  std::optional<ElementIterator> consumers_;
  std::uint64_t consumers_left_ = 0;
  std::optional<StreamGroup::Scan> pending_;
};

}  // namespace

std::unique_ptr<ValueDump> make_stream_dump(LiveKeys& keys) {
  return std::make_unique<StreamDump>(keys);
}

}  // namespace ostraka::kv
