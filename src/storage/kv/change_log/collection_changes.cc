#include "storage/kv/change_log/collection_changes.h"

#include "storage/kv/types/collection/member_order.h"
#include "storage/kv/types/hash/field_expiry_index.h"
#include "storage/kv/types/stream/stream_group.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;

class CollectionDescriber {
 public:
  CollectionDescriber(LiveKeys& keys, const CollectionChanges& request,
                      CollectionProgress& progress)
      : request_(request), progress_(progress), stream_(keys), other_(keys, request.type) {}

  base::Result<bool> run() {
    OSTRAKA_ASSIGN(const Collection::Found found,
                   is_stream() ? stream_.open(request_.keyspace, request_.key)
                               : other_.open(request_.keyspace, request_.key));
    fits_ = found == Collection::Found::present &&
            (progress_.stage == Stage::elements ||
             (progress_.stage != Stage::done && is_stream() == (progress_.stage >= Stage::groups)));
    while (fits_ && !is_interrupted_ && progress_.stage != Stage::done) {
      OSTRAKA_TRY(progress_.stage == Stage::elements         ? add_elements()
                  : progress_.stage == Stage::field_expiries ? add_field_expiries()
                  : progress_.stage == Stage::groups         ? add_next_group()
                                                             : add_rest_of_group());
    }
    if (fits_ && !is_interrupted_ && request_.expiry_ms != 0) {
      emit({.kind = ChangeKind::key_expiry, .expiry_ms = request_.expiry_ms});
    }
    return fits_;
  }

 private:
  using Stage = CollectionProgress::Stage;

  [[nodiscard]] bool is_stream() const { return request_.type == DataType::stream; }
  [[nodiscard]] const Collection& collection() const {
    return is_stream() ? stream_.collection() : other_;
  }

  void emit(Change change) const {
    change.type = request_.type;
    change.key = request_.key;
    request_.emit(change);
  }

  // Advances to the stage `next`, unless the reader is interrupted.
  base::Status read(PartRange range, Stage next, const RowVisitor& visit) {
    range.lower = std::max(range.lower, progress_.row);
    std::optional<std::string> rest;
    if (range.upper.empty() || range.lower < range.upper) {
      OSTRAKA_ASSIGN(rest, request_.read_rows(collection(), range, visit));
    }
    is_interrupted_ = rest.has_value();
    progress_.row = std::move(rest).value_or("");
    progress_.stage = is_interrupted_ ? progress_.stage : next;
    return {};
  }

  // The count ends the elements, so the rows appended since an MVCC timestamp cost nothing.
  base::Status add_elements() {
    const bool is_list = request_.type == DataType::list;
    const std::uint64_t size = collection().size();
    const bool has_expiries = request_.type == DataType::hash && collection().had_attributes();
    const Stage next = is_stream()    ? Stage::groups
                       : has_expiries ? Stage::field_expiries
                                      : Stage::done;
    const auto add = [&](base::ByteView name, base::ByteView value) {
      emit({.kind = ChangeKind::element,
            .name = is_list ? base::ByteView() : name,
            .offset = is_list ? progress_.elements : 0,
            .new_value = value});
      if (is_stream()) {
        progress_.name = name;
      }
      return ++progress_.elements < size;
    };
    OrderedMembers ordered;
    if (request_.type == DataType::hash && progress_.elements == 0) {
      OSTRAKA_ASSIGN(ordered, fields_in_insertion_order(other_));
    }
    if (ordered.has_value()) {  // never interrupted, because no row key marks a place in this order
      for (const OrderedMember& field : *ordered) {
        add(field.name, field.value);
      }
      progress_.row.clear();
      progress_.stage = next;
    } else if (progress_.elements < size) {
      OSTRAKA_TRY(read({.part = is_list || is_stream() ? Part::items : Part::members}, next, add));
    } else {
      progress_.stage = next;
    }
    fits_ = is_interrupted_ || progress_.elements == size;
    if (fits_ && !is_interrupted_ && is_stream()) {
      add_stream_state();
    }
    return {};
  }

  base::Status add_field_expiries() {
    return read({.part = Part::beside}, Stage::done,
                [this](base::ByteView name, base::ByteView value) -> base::Result<bool> {
                  OSTRAKA_ASSIGN(const std::int64_t expiry_ms, FieldExpiryIndex::decode(value));
                  emit({.kind = ChangeKind::field_expiry, .name = name, .expiry_ms = expiry_ms});
                  return true;
                });
  }

  // The old value is the state that the entries imply.
  void add_stream_state() {
    const bool has_entries = progress_.elements > 0;
    fits_ = !has_entries || progress_.name.size() == codec::kStreamIdBytes;
    std::optional<std::string> old;
    if (fits_ && has_entries) {
      old = codec::encode_state(codec::StreamState{.last = codec::decode_stream_id(progress_.name),
                                                   .added = progress_.elements});
    }
    emit({.kind = ChangeKind::stream_state,
          .old_value = old,
          .new_value = codec::encode_state(stream_.head().state())});
  }

  base::Status add_next_group() {
    std::optional<std::string> found;
    OSTRAKA_TRY(read(StreamGroup::group_rows(), Stage::done,
                     [&found](base::ByteView name, base::ByteView /*value*/) {
                       found = StreamGroup::name_in(name);
                       return false;
                     }));
    if (!found.has_value()) {
      return {};
    }
    progress_.name = *std::move(found);
    progress_.stage = Stage::consumers;
    StreamGroup group(stream_, progress_.name);
    OSTRAKA_ASSIGN(fits_, group.load());
    emit({.kind = ChangeKind::stream_group,
          .group = group.name(),
          .new_value = codec::encode_state(group.head().state())});
    return {};
  }

  base::Status add_rest_of_group() {
    StreamGroup group(stream_, progress_.name);
    OSTRAKA_ASSIGN(fits_, group.load());
    if (!fits_) {
      return {};
    }
    if (progress_.stage == Stage::consumers) {
      return add_consumers(group);
    }
    OSTRAKA_TRY(add_pending(group));
    if (!is_interrupted_) {
      progress_.row = group.row_after();
    }
    return {};
  }

  base::Status add_consumers(StreamGroup& group) {
    return read(
        group.consumer_rows(), Stage::pending,
        [&](base::ByteView /*name*/, base::ByteView value) -> base::Result<bool> {
          OSTRAKA_ASSIGN(const GroupConsumer consumer,
                         group.read_consumer(StreamGroup::number_in(value)));
          emit({.kind = ChangeKind::stream_consumer,
                .group = group.name(),
                .name = consumer.name,
                .new_value = codec::encode_state(codec::StreamConsumerState{consumer.seen_ms})});
          return true;
        });
  }

  base::Status add_pending(StreamGroup& group) {
    return read(group.pending_rows({}, std::nullopt), Stage::groups,
                [&](base::ByteView name, base::ByteView value) -> base::Result<bool> {
                  OSTRAKA_ASSIGN(const PendingEntry entry, StreamGroup::pending_in(value));
                  OSTRAKA_ASSIGN(const GroupConsumer owner, group.read_consumer(entry.consumer));
                  emit({.kind = ChangeKind::stream_pending,
                        .group = group.name(),
                        .name = name.substr(name.size() - codec::kStreamIdBytes),
                        .new_value = codec::encode_state(entry.state(owner.name))});
                  return true;
                });
  }

  const CollectionChanges& request_;
  CollectionProgress& progress_;
  Stream stream_;  // only one of these two is opened
  Collection other_;
  bool fits_ = true;
  bool is_interrupted_ = false;
};

}  // namespace

base::Result<std::optional<std::string>> read_all_rows(const Collection& collection,
                                                       const PartRange& range,
                                                       const RowVisitor& visit) {
  ElementIterator row(collection, range);
  for (; row.valid(); row.next()) {
    OSTRAKA_ASSIGN(const bool wants_more, visit(row.key(), row.value()));
    if (!wants_more) {
      break;
    }
  }
  OSTRAKA_TRY(row.status());
  return std::nullopt;
}

base::Result<bool> describe_collection(LiveKeys& keys, const CollectionChanges& request,
                                       CollectionProgress& progress) {
  return CollectionDescriber(keys, request, progress).run();
}

}  // namespace ostraka::kv
