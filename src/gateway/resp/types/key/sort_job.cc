// SORT with BY, GET or STORE: reads the elements, their weights and their GET values. It runs on
// the shard's leader, so all steps are atomic.
#include "codec/command/write_reason.h"
#include "codec/types/collection.h"
#include "codec/types/long_string.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/types/key/sorting.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// Lookups of BY and GET patterns. A pattern that names no key causes no read.
class Lookups {
 public:
  void begin() {
    asked_.clear();
    at_ = 0;
  }
  void add(base::ByteView pattern, base::ByteView element, model::KeyspaceId keyspace,
           codec::CommandBuilder& call) {
    const auto lookup = find_by_pattern(pattern, element);
    asked_.push_back(lookup.has_value());
    if (!lookup) {
      return;
    }
    if (lookup->field.empty()) {
      call.add({.code = OpCode::get, .keyspace = keyspace, .key = lookup->key});
    } else {
      add_field_read(keyspace, lookup->key, lookup->field, call);
    }
  }
  // Returns the values in the order of their lookups. A key of another type has no value. After
  // false, error() is the reply.
  [[nodiscard]] bool next(ResultReader& results, std::optional<std::string>& value) {
    value.reset();
    if (at_ < asked_.size()) {
      const bool is_asked = asked_[at_];
      ++at_;
      if (!is_asked) {
        return true;
      }
    }
    ResultValue result;
    const auto more = results.next(result);
    if (result.kind == ValueKind::bytes) {
      value = result.bytes;
    }
    is_too_large_ = codec::is_string_too_large(result);
    return more.has_value() && *more && !is_too_large_;
  }
  void rewind() { at_ = 0; }
  [[nodiscard]] std::string_view error() const {
    return is_too_large_ ? failure_reply(codec::Failure::string_too_large) : text::kBadResults;
  }

 private:
  std::vector<bool> asked_;
  std::size_t at_ = 0;
  bool is_too_large_ = false;
};

class SortJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    keyspace_ = context.client.database.keyspace;
    texts_.assign(args.begin(), args.end());
    args_.assign(texts_.begin(), texts_.end());
    const bool has_any_key = !context.client.database.is_sharded() || spans_shards(context.server);
    const std::string error = parse_sort_options(args_, has_any_key, sorting_);
    if (!error.empty()) {
      return fail(context, error);
    }
    for (std::size_t read = 0; read < kSortReads; ++read) {
      context.call.add(read_to_sort(read, keyspace_, args_[1]));
    }
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    lookups_.rewind();
    switch (step_) {
      case Step::elements:
        return take_elements(context, reader);
      case Step::weights:
        return take_weights(context, reader);
      case Step::values:
        return take_values(context, reader);
      case Step::store:
        break;
    }
    answer_stored(results, values_.size(), context.reply);
    return JobNext::done;
  }

  [[nodiscard]] bool needs_latest() const override { return true; }

 private:
  enum class Step : std::uint8_t { elements, weights, values, store };

  static JobNext fail(JobContext& context, std::string_view error) {
    context.reply.error(error);
    return JobNext::done;
  }

  JobNext take_elements(JobContext& context, ResultReader& results) {
    if (!read_elements(results, source_)) {
      return fail(context, text::kBadResults);
    }
    if (source_.failure) {
      return fail(context, failure_reply(*source_.failure));
    }
    if (!sorting_.by || sorting_.keeps_stored_order || source_.items.empty()) {
      return sort(context);
    }
    step_ = Step::weights;
    lookups_.begin();
    for (const SortItem& item : source_.items) {
      lookups_.add(*sorting_.by, item.element, keyspace_, context.call);
    }
    return JobNext::call;
  }

  JobNext take_weights(JobContext& context, ResultReader& results) {
    for (SortItem& item : source_.items) {
      if (!lookups_.next(results, item.weight)) {
        return fail(context, lookups_.error());
      }
    }
    return sort(context);
  }

  JobNext sort(JobContext& context) {
    auto elements = sort_elements(sorting_, std::exchange(source_, {}));
    if (!elements) {
      return fail(context, kNoNumber);
    }
    elements_ = std::move(*elements);
    if (sorting_.gets.empty()) {
      for (std::string& element : elements_) {
        values_.emplace_back(std::move(element));
      }
      return answer(context);
    }
    lookups_.begin();
    for (const std::string& element : elements_) {
      for (const base::ByteView pattern : sorting_.gets) {
        if (pattern != kElementItself) {
          lookups_.add(pattern, element, keyspace_, context.call);
        }
      }
    }
    step_ = Step::values;
    if (context.call.operation_count() == 0) {
      ResultReader none{base::ByteView()};
      lookups_.rewind();
      return take_values(context, none);
    }
    return JobNext::call;
  }

  JobNext take_values(JobContext& context, ResultReader& results) {
    for (const std::string& element : elements_) {
      for (const base::ByteView pattern : sorting_.gets) {
        std::optional<std::string>& value = values_.emplace_back();
        if (pattern == kElementItself) {
          value = element;
        } else if (!lookups_.next(results, value)) {
          return fail(context, lookups_.error());
        }
      }
    }
    return answer(context);
  }

  JobNext answer(JobContext& context) {
    if (!sorting_.destination) {
      context.reply.array(values_.size());
      for (const std::optional<std::string>& value : values_) {
        value ? context.reply.bulk(*value) : context.reply.null();
      }
      return JobNext::done;
    }
    const std::string error =
        stored_key_error(context.server, *sorting_.destination, values_.size());
    if (!error.empty()) {
      return fail(context, error);
    }
    step_ = Step::store;
    context.call.add(
        {.code = OpCode::remove,
         .keyspace = keyspace_,
         .number2 = codec::encode_write_reason(
             values_.empty() ? codec::WriteReason::itself : codec::WriteReason::part_of_another),
         .key = *sorting_.destination});
    if (!values_.empty()) {
      std::string items;
      for (const std::optional<std::string>& value : values_) {
        codec::append_item(items, value ? base::ByteView(*value) : base::ByteView());
      }
      context.call.add({.code = OpCode::list_push,
                        .keyspace = keyspace_,
                        .number2 = codec::encode_write_reason(codec::WriteReason::sort),
                        .key = *sorting_.destination,
                        .value = items});
    }
    return JobNext::call;
  }

  static constexpr base::ByteView kElementItself = "#";

  model::KeyspaceId keyspace_;
  std::vector<std::string> texts_;
  std::vector<base::ByteView> args_;  // views into texts_
  SortOptions sorting_;
  Step step_ = Step::elements;
  Lookups lookups_;
  SortSource source_;
  std::vector<std::string> elements_;
  std::vector<std::optional<std::string>> values_;
};

}  // namespace

std::unique_ptr<Job> make_sort_job() { return std::make_unique<SortJob>(); }

}  // namespace ostraka::gateway::resp
