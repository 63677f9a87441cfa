#include "storage/kv/types/dump/value_dump.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/value.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/types/collection/live_members.h"
#include "storage/kv/types/collection/ordered_member_iterator.h"
#include "storage/kv/types/list/list.h"
#include "storage/kv/types/string/stored_string.h"

#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

// Requires a chunked string: a plain string would not outlive its lookup.
class ChunkedStringDump final : public ValueDump {
 public:
  explicit ChunkedStringDump(LiveKeys& keys) : keys_(keys) {}

  base::Status open(model::KeyspaceId keyspace, base::ByteView key, std::string& out) override {
    OSTRAKA_ASSIGN(FoundString found, find_string(keys_, keyspace, key));
    string_ = std::move(found.string);
    rdb::ValueWriter{.type = codec::DataType::string}.begin(1, out);
    rdb::append_length(string_.size(), out);
    return {};
  }

  base::Result<Step> write_next(std::string& out) override {
    OSTRAKA_ASSIGN(const base::ByteView part,
                   string_.read({offset_, offset_ + kPartBytes}, storage_));
    out.append(part);
    offset_ += part.size();
    return Step{.is_last = offset_ == string_.size()};
  }

  void read_ahead() override {
    // write_next() reports errors.
    static_cast<void>(string_.read({offset_, offset_ + kPartBytes}, storage_));
  }

 private:
  static constexpr std::size_t kPartBytes = std::size_t{256} << 10;

  LiveKeys& keys_;
  StoredString string_;
  std::uint64_t offset_ = 0;
  std::string storage_;
};

class ListDump final : public ValueDump {
 public:
  explicit ListDump(LiveKeys& keys) : list_(keys) {}

  base::Status open(model::KeyspaceId keyspace, base::ByteView key, std::string& out) override {
    OSTRAKA_TRY(list_.open(keyspace, key));
    left_ = list_.size();
    kWriter.begin(left_, out);
    iter_.emplace(list_.iter(List::Direction::forward));
    return {};
  }

  base::Result<Step> write_next(std::string& out) override {
    if (!iter_->valid()) {
      OSTRAKA_TRY(check_end(iter_->status(), left_));
      return Step{.is_last = true};
    }
    kWriter.add(iter_->value(), {}, 0, out);
    --left_;
    iter_->next();
    return Step();
  }

 private:
  static constexpr rdb::ValueWriter kWriter{.type = codec::DataType::list};

  List list_;
  std::optional<ElementIterator> iter_;
  std::uint64_t left_ = 0;
};

// Hashes, sets and sorted sets.
class MembersDump final : public ValueDump {
 public:
  MembersDump(LiveKeys& keys, codec::DataType type) : members_(keys, type), writer_{.type = type} {}

  base::Status open(model::KeyspaceId keyspace, base::ByteView key, std::string& out) override {
    OSTRAKA_TRY(members_.open(keyspace, key));
    OSTRAKA_ASSIGN(left_, members_.size());
    if (members_.has_expiries()) {
      OSTRAKA_ASSIGN(const FieldExpirySummary summary,
                     decode_summary(members_.stored().attributes()));
      const std::uint64_t expired = members_.stored().size() - left_;
      writer_.earliest_ms = summary.count > expired ? summary.first_ms : 0;
    }
    writer_.begin(left_, out);
    iter_.emplace(members_);
    return {};
  }

  base::Result<Step> write_next(std::string& out) override {
    if (!iter_->valid()) {
      OSTRAKA_TRY(check_end(iter_->status(), left_));
      return Step{.is_last = true};
    }
    Step step;
    if (iter_->has_expired()) {
      step.bytes_passed = iter_->value().size();
    } else {
      writer_.add(iter_->key(), iter_->value(), iter_->expiry_ms(), out);
      --left_;
    }
    iter_->next();
    return step;
  }

 private:
  LiveMembers members_;
  rdb::ValueWriter writer_;
  std::optional<OrderedMemberIterator> iter_;
  std::uint64_t left_ = 0;
};

}  // namespace

base::Status ValueDump::check_end(const base::Status& scanned, std::uint64_t left) {
  if (scanned.has_value() && left != 0) {
    return base::fail(base::ErrorCode::corruption,
                      "a collection is not as long as its record says");
  }
  return scanned;
}

std::unique_ptr<ValueDump> make_value_dump(LiveKeys& keys, codec::DataType type) {
  if (type == codec::DataType::stream) {
    return make_stream_dump(keys);
  }
  if (type == codec::DataType::string) {
    return std::make_unique<ChunkedStringDump>(keys);
  }
  if (type == codec::DataType::list) {
    return std::make_unique<ListDump>(keys);
  }
  return std::make_unique<MembersDump>(keys, type);
}

}  // namespace ostraka::kv
