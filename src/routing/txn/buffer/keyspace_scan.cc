#include "routing/txn/buffer/keyspace_scan.h"

#include "base/glob.h"
#include "base/prng.h"
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

// The number of keys that a shard examines in one step.
constexpr std::int64_t kScanStepKeys = 1000;
constexpr std::int64_t kCountStepKeys = 100'000;
// In addition to one step per shard. At the limit the result carries a cursor, as a shard's does.
constexpr std::size_t kScanStepsMax = 200;

class BufferedScan : public std::enable_shared_from_this<BufferedScan> {
 public:
  BufferedScan(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& scan,
               router::OnAnswer done)
      : txn_buffer_(std::move(txn_buffer)), scan_(scan), done_(std::move(done)), next_(scan.key) {
    const router::ShardMap& map = txn_buffer_->coordinator().context.map();
    const auto shards = map.shards(scan.keyspace);
    if (const model::KeyspaceRecord* const record = map.keyspace(scan.keyspace)) {
      partition_ = record->partition;
    }
    const bool is_one_step = !draws() && scan.number > 0 && scan.number != codec::kAllKeysAtOnce;
    steps_left_ = is_one_step ? 1 : shards.size() + kScanStepsMax;
    if (draws() && !shards.empty()) {
      next_ = shards[prng_.below(shards.size())].bounds.lower;
    }
    from_ = next_;
  }

  void step() {
    --steps_left_;
    page_from_ = std::exchange(next_, {});
    if (txn_buffer_->has_flushed(scan_.keyspace)) {
      merge_own_writes();
      return;
    }
    ask({page()}, &TxnBuffer::read_ignoring_own_writes, &BufferedScan::take_page);
  }

 private:
  using Results = std::vector<std::string>;
  using Ask = void (TxnBuffer::*)(const std::vector<codec::Operation>&, OnAnswers);

  [[nodiscard]] bool counts() const { return scan_.code == codec::OpCode::count; }
  [[nodiscard]] std::int64_t step_keys() const { return counts() ? kCountStepKeys : kScanStepKeys; }
  [[nodiscard]] bool draws() const { return scan_.code == codec::OpCode::random_key; }
  [[nodiscard]] std::string position_of(base::ByteView key) const {
    std::string position;
    codec::append_position(position, partition_, key);
    return position;
  }

  [[nodiscard]] codec::Operation page() const {
    codec::Operation step = scan_;
    step.key = page_from_;
    if (draws()) {
      step = {.code = codec::OpCode::scan, .keyspace = scan_.keyspace, .key = page_from_};
    }
    step.number = step.number > 0 ? std::min(step.number, step_keys()) : step_keys();
    return step;
  }

  void ask(const std::vector<codec::Operation>& operations, Ask how,
           void (BufferedScan::*then)(const Results&)) {
    ((*txn_buffer_).*how)(operations, [self = shared_from_this(), then](const Answers& answers) {
      if (answers.has_value()) {
        ((*self).*then)(*answers);
      } else {
        self->done_(std::unexpected(answers.error()));
      }
    });
  }

  void take_page(const Results& answers) {
    codec::ResultReader reader(answers.front());
    codec::ResultValue value;
    if (reader.take(value) && value.kind == codec::ValueKind::array && reader.take(value)) {
      next_ = value.bytes;
      static_cast<void>(reader.take(value));
    }
    codec::Operation check = page();
    check.code = codec::OpCode::check_keys;
    check.flags = counts() ? codec::kCheckCount : check.flags;
    check.key2 = next_.empty() ? check.key2 : next_;
    check.number = value.kind == codec::ValueKind::integer ? value.integer : 0;
    count_ += check.number;
    while (!counts() && reader.take(value)) {
      keys_.emplace(position_of(value.bytes), value.bytes);
      check.number = static_cast<std::int64_t>(static_cast<std::uint64_t>(check.number) +
                                               codec::key_check_hash(check, value.bytes));
    }
    txn_buffer_->add_range_check(check, counts() ? check.number : page().number);
    merge_own_writes();
  }

  void merge_own_writes() {
    const base::ByteView end = next_.empty() ? scan_.key2 : base::ByteView(next_);
    written_ = txn_buffer_->written_in(scan_.keyspace);
    std::erase_if(written_, [&](base::ByteView key) {
      const std::string position = position_of(key);
      return position < page_from_ || (!end.empty() && position >= end);
    });
    if (counts() && !written_.empty() && !txn_buffer_->has_flushed(scan_.keyspace)) {
      ask(types_of_written(), &TxnBuffer::read_ignoring_own_writes, &BufferedScan::take_counted);
    } else {
      ask(types_of_written(), &TxnBuffer::perform, &BufferedScan::take_written);
    }
  }

  [[nodiscard]] std::vector<codec::Operation> types_of_written() const {
    std::vector<codec::Operation> operations;
    operations.reserve(written_.size());
    for (const base::ByteView key : written_) {
      operations.push_back(
          {.code = codec::OpCode::type_of, .keyspace = scan_.keyspace, .key = key});
    }
    return operations;
  }

  void take_counted(const Results& types) {
    for (std::size_t i = 0; i < written_.size(); ++i) {
      const int was_counted = codec::begins_with_nil(types[i]) ? 0 : 1;
      count_ -= was_counted;
      txn_buffer_->add_range_check({.code = codec::OpCode::check_keys,
                                    .keyspace = scan_.keyspace,
                                    .flags = codec::kCheckCount,
                                    .number = was_counted,
                                    .key = written_[i],
                                    .key2 = std::string(written_[i]) + '\0'},
                                   1);
    }
    ask(types_of_written(), &TxnBuffer::perform, &BufferedScan::take_written);
  }

  void take_written(const Results& types) {
    for (std::size_t i = 0; i < written_.size(); ++i) {
      codec::ResultValue type;
      const bool is_there =
          codec::ResultReader(types[i]).take(type) && type.kind == codec::ValueKind::integer;
      count_ += is_there ? 1 : 0;
      keys_.erase(position_of(written_[i]));
      if (is_there && !counts() &&
          ((scan_.flags & codec::kScanOfType) == 0 || type.integer == scan_.number2) &&
          (scan_.value.empty() || base::glob_matches(scan_.value, written_[i]))) {
        keys_.emplace(position_of(written_[i]), written_[i]);
      }
    }
    proceed();
  }

  // random_key picks from the first non-empty page, starting at a random shard.
  void proceed() {
    const bool wraps = draws() && next_.empty() && !std::exchange(from_, {}).empty();
    if ((wraps || !next_.empty()) && steps_left_ > 0 && (!draws() || keys_.empty())) {
      step();
      return;
    }
    std::string results;
    codec::ResultWriter out(results);
    if (draws()) {
      const auto drawn = static_cast<std::ptrdiff_t>(keys_.empty() ? 0 : prng_.below(keys_.size()));
      keys_.empty() ? out.nil() : out.bytes(std::next(keys_.begin(), drawn)->second);
    } else {
      answer(out);
    }
    done_(std::move(results));
  }

  void answer(codec::ResultWriter& out) const {
    if (!counts() || !next_.empty()) {
      out.array(2);
      next_.empty() ? out.nil() : out.bytes(next_);
    }
    if (counts()) {
      out.integer(count_);
      return;
    }
    out.array(static_cast<std::uint32_t>(keys_.size()));
    for (const auto& [position, key] : keys_) {
      out.bytes(key);
    }
  }

  const std::shared_ptr<TxnBuffer> txn_buffer_;
  const codec::Operation scan_;
  router::OnAnswer done_;
  model::Partition partition_ = model::Partition::range;
  base::Prng prng_{static_cast<std::uint64_t>(scan_.number)};
  std::size_t steps_left_ = 0;
  // Start positions of the whole scan, of the last step and of the next step.
  std::string from_;
  std::string page_from_;
  std::string next_;
  std::vector<base::ByteView> written_;      // buffered writes in the range of the last step
  std::map<std::string, std::string> keys_;  // by position
  std::int64_t count_ = 0;
};

}  // namespace

void scan_buffered(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& scan,
                   router::OnAnswer done) {
  std::make_shared<BufferedScan>(std::move(txn_buffer), scan, std::move(done))->step();
}

}  // namespace ostraka::txn
