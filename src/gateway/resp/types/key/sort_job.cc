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

constexpr base::ByteView kElementItself = "#";
// Every pattern applies to every element, so both multiply.
constexpr std::size_t kSortValuesMax = 1'000'000;
constexpr std::size_t kSortBytesMax = std::size_t{64} << 20;
constexpr std::string_view kSortTooLarge =
    "ERR the patterns of SORT name too much data: use fewer patterns, or LIMIT for those of GET";

// Whether the names that the patterns form with the elements fit in one command.
bool patterns_fit(Arguments patterns, std::size_t elements, std::size_t element_bytes) {
  std::size_t bytes = 0;
  for (const base::ByteView pattern : patterns) {
    bytes += (pattern.size() * elements) + element_bytes;
  }
  return patterns.size() * elements <= kSortValuesMax && bytes <= kSortBytesMax;
}

// Lookups of BY and GET patterns. A pattern that names no key causes no read.
class Lookups {
 public:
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
    if (const auto failure = static_cast<codec::Failure>(result.integer);
        result.kind == ValueKind::failure && failure != codec::Failure::wrong_type) {
      error_ = failure == codec::Failure::refused ? kSortTooLarge : failure_reply(failure);
      return false;
    }
    return more.has_value() && *more;
  }
  [[nodiscard]] std::string_view error() const { return error_; }

 private:
  std::vector<bool> asked_;
  std::size_t at_ = 0;
  std::string_view error_ = text::kBadResults;
};

using SortedValues = std::vector<std::optional<std::string>>;

// The values of the GET patterns for each element; without patterns, the elements themselves.
JobTask<SortedValues> get_sorted_values(JobContext* job, model::KeyspaceId keyspace,
                                        Arguments patterns, std::vector<std::string> elements) {
  SortedValues values;
  if (patterns.empty()) {
    for (std::string& element : elements) {
      values.emplace_back(std::move(element));
    }
    co_return values;
  }
  std::size_t element_bytes = 0;
  for (const std::string& element : elements) {
    element_bytes += element.size();
  }
  if (!patterns_fit(patterns, elements.size(), element_bytes)) {
    co_return reject(kSortTooLarge);
  }
  Lookups lookups;
  for (const std::string& element : elements) {
    for (const base::ByteView pattern : patterns) {
      if (pattern != kElementItself) {
        lookups.add(pattern, element, keyspace, job->call);
      }
    }
  }
  base::ByteView found;
  if (job->call.operation_count() > 0) {
    found = co_await job->submit();
  }
  ResultReader results(found);
  for (const std::string& element : elements) {
    for (const base::ByteView pattern : patterns) {
      std::optional<std::string>& value = values.emplace_back();
      if (pattern == kElementItself) {
        value = element;
      } else if (!lookups.next(results, value)) {
        co_return reject(lookups.error());
      }
    }
  }
  co_return values;
}

JobTask<> store_sorted(JobContext* job, model::KeyspaceId keyspace, base::ByteView destination,
                       SortedValues values) {
  OSTRAKA_CO_TRY(reject_if(stored_key_error(job->server, destination, values.size())));
  job->call.add(
      {.code = OpCode::remove,
       .keyspace = keyspace,
       .number2 = codec::encode_write_reason(values.empty() ? codec::WriteReason::itself
                                                            : codec::WriteReason::part_of_another),
       .key = destination});
  if (!values.empty()) {
    std::string items;
    for (const std::optional<std::string>& value : values) {
      codec::append_item(items, value ? base::ByteView(*value) : base::ByteView());
    }
    job->call.add({.code = OpCode::list_push,
                   .keyspace = keyspace,
                   .number2 = codec::encode_write_reason(codec::WriteReason::sort),
                   .key = destination,
                   .value = items});
  }
  const base::ByteView results = co_await job->submit();
  answer_stored(results, values.size(), job->reply);
  co_return {};
}

}  // namespace

JobTask<> run_sort(JobContext* job, Arguments args) {
  job->needs_latest = true;
  const model::KeyspaceId keyspace = job->client.database.keyspace;
  const bool has_any_key = !job->client.database.is_sharded() || spans_shards(job->server);
  SortOptions sorting;
  OSTRAKA_CO_TRY(reject_if(parse_sort_options(args, has_any_key, sorting)));
  for (std::size_t read = 0; read < kSortReads; ++read) {
    job->call.add(read_to_sort(read, keyspace, args[1]));
  }
  ResultReader results(co_await job->submit());
  SortSource source;
  if (!read_elements(results, source)) {
    co_return reject(text::kBadResults);
  }
  if (source.failure) {
    co_return reject(failure_reply(*source.failure));
  }
  if (sorting.by && !sorting.keeps_stored_order && !source.items.empty()) {
    if (!patterns_fit({&*sorting.by, 1}, source.items.size(), 0)) {
      co_return reject(kSortTooLarge);
    }
    Lookups lookups;
    for (const SortItem& item : source.items) {
      lookups.add(*sorting.by, item.element, keyspace, job->call);
    }
    ResultReader weights(co_await job->submit());
    for (SortItem& item : source.items) {
      if (!lookups.next(weights, item.weight)) {
        co_return reject(lookups.error());
      }
    }
  }
  auto elements = sort_elements(sorting, std::move(source));
  if (!elements) {
    co_return reject(kNoNumber);
  }
  OSTRAKA_CO_ASSIGN(SortedValues values,
                    co_await get_sorted_values(job, keyspace, sorting.gets, *std::move(elements)));
  if (sorting.destination) {
    co_return co_await store_sorted(job, keyspace, *sorting.destination, std::move(values));
  }
  job->reply.array(values.size());
  for (const std::optional<std::string>& value : values) {
    value ? job->reply.bulk(*value) : job->reply.null();
  }
  co_return {};
}

}  // namespace ostraka::gateway::resp
