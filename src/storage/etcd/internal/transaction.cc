#include "storage/etcd/internal/transaction.h"

#include "storage/etcd/internal/leases.h"
#include "storage/etcd/internal/validation.h"

#include <algorithm>
#include <compare>
#include <string>
#include <utility>
#include <variant>

namespace ostraka::etcd {
namespace {

// What a returned key counts as besides its bytes: its revisions, version and lease.
constexpr std::uint64_t kResultOverheadBytes = 32;

// Bounds the memory of a command, which may examine far more than it copies.
constexpr std::uint64_t kCopiedBytesMax = std::uint64_t{256} << 20;
constexpr Budget kUnlimited = {.rows = UINT64_MAX, .bytes = UINT64_MAX};

// As in etcd, an unknown target compares as equal.
std::strong_ordering order_of(const Record& record, const Compare& compare) {
  switch (compare.target) {
    case CompareTarget::version:
      return record.version <=> compare.version.value_or(0);
    case CompareTarget::create:
      return record.create_revision <=> compare.create_revision.value_or(0);
    case CompareTarget::mod:
      return record.written.revision <=> compare.mod_revision.value_or(0);
    case CompareTarget::value:
      return record.value.compare(compare.value.has_value() ? *compare.value : base::ByteView()) <=>
             0;
    case CompareTarget::lease:
      return record.lease <=> compare.lease.value_or(0);
  }
  return std::strong_ordering::equal;
}

// As in etcd, an unknown operator holds.
bool satisfies(const Record& record, const Compare& compare) {
  const std::strong_ordering order = order_of(record, compare);
  switch (compare.result) {
    case CompareResult::equal:
      return std::is_eq(order);
    case CompareResult::greater:
      return std::is_gt(order);
    case CompareResult::less:
      return std::is_lt(order);
    case CompareResult::not_equal:
      return std::is_neq(order);
  }
  return true;
}

std::strong_ordering order_by(SortTarget target, const KeyValue& a, const KeyValue& b) {
  switch (target) {
    case SortTarget::key:
      break;
    case SortTarget::version:
      return a.version <=> b.version;
    case SortTarget::create:
      return a.create_revision <=> b.create_revision;
    case SortTarget::mod:
      return a.mod_revision <=> b.mod_revision;
    case SortTarget::value:
      return a.value <=> b.value;
  }
  return a.key <=> b.key;
}

bool has_filters(const RangeRequest& request) {
  return request.min_mod_revision != 0 || request.max_mod_revision != 0 ||
         request.min_create_revision != 0 || request.max_create_revision != 0;
}

// Equal elements are in key order, so that every replica returns the same keys.
void sort_results(const RangeRequest& request, std::vector<KeyValue>& kvs) {
  const bool descends = request.sort_order == SortOrder::descend;
  std::ranges::sort(kvs, [&](const KeyValue& a, const KeyValue& b) {
    const std::strong_ordering order = order_by(request.sort_target, a, b);
    return std::is_eq(order) ? a.key < b.key : std::is_gt(order) == descends;
  });
}

}  // namespace

Transaction::Transaction(Context& context)
    : context_(context),
      writer_(context),
      budget_(context.limits.command),
      removals_(context.limits.is_extended ? context.limits.tick : kUnlimited) {}

base::Result<PutResponse> Transaction::run(const PutRequest& request) {
  OSTRAKA_TRY(validate(context_, request));
  // Outside a transaction, etcd reports a missing lease before a missing key.
  if (request.ignore_value && request.lease != 0) {
    OSTRAKA_TRY(Leases(context_).require(request.lease));
  }
  OSTRAKA_ASSIGN(PutResponse response, apply(request));
  response.header = finish();
  return response;
}

base::Result<DeleteRangeResponse> Transaction::run(const DeleteRangeRequest& request) {
  OSTRAKA_TRY(validate(context_, request));
  OSTRAKA_ASSIGN(DeleteRangeResponse response, apply(request));
  response.header = finish();
  return response;
}

base::Result<TxnResponse> Transaction::run(const TxnRequest& request, bool is_read_only) {
  OSTRAKA_TRY(validate(context_, request, is_read_only));
  OSTRAKA_TRY(choose_branches(request));
  OSTRAKA_ASSIGN(TxnResponse response, apply(request));
  response.header = finish();
  return response;
}

ResponseHeader Transaction::finish() {
  writer_.end_revision();
  return context_.response_header();
}

base::Status Transaction::choose_branches(const TxnRequest& txn) {
  bool succeeded = true;
  for (std::size_t i = 0; succeeded && i < txn.compare.size(); ++i) {
    OSTRAKA_ASSIGN(succeeded, holds(txn.compare[i]));
  }
  outcomes_.push_back(succeeded);
  for (const RequestOp& operation : succeeded ? txn.success : txn.failure) {
    if (const auto* nested = std::get_if<TxnRequest>(&operation.request)) {
      OSTRAKA_TRY(choose_branches(*nested));
    }
  }
  return {};
}

base::Result<bool> Transaction::holds(const Compare& compare) {
  bool is_empty = true;
  bool all_hold = true;
  OSTRAKA_TRY(read({.key = compare.key, .range_end = compare.range_end}, std::nullopt,
                   [&](base::ByteView, const Record& record) {
                     is_empty = false;
                     all_hold = all_hold && satisfies(record, compare);
                     return true;
                   }));
  // An absent key has the number 0 in every field, but no value to compare.
  return is_empty ? compare.target != CompareTarget::value && satisfies({}, compare) : all_hold;
}

// As in etcd, the header of an operation's response has only the revision, and that of a nested
// transaction is empty.
base::Result<TxnResponse> Transaction::apply(const TxnRequest& request) {
  TxnResponse response;
  response.succeeded = outcomes_[outcomes_used_++];
  for (const RequestOp& operation : response.succeeded ? request.success : request.failure) {
    auto& result = response.responses.emplace_back().response;
    if (const auto* range = std::get_if<RangeRequest>(&operation.request)) {
      OSTRAKA_ASSIGN(result, apply(*range));
    } else if (const auto* put = std::get_if<PutRequest>(&operation.request)) {
      OSTRAKA_ASSIGN(result, apply(*put));
    } else if (const auto* remove = std::get_if<DeleteRangeRequest>(&operation.request)) {
      OSTRAKA_ASSIGN(result, apply(*remove));
    } else {
      OSTRAKA_ASSIGN(result, apply(std::get<TxnRequest>(operation.request)));
    }
  }
  return response;
}

base::Result<RangeResponse> Transaction::apply(const RangeRequest& request) {
  std::optional<std::int64_t> past;
  // Only in a transaction, etcd compares a negative revision with the compacted revision, which
  // starts at -1.
  if (request.revision < (context_.header.compacted == 0 ? -1 : 0)) {
    return context_.refuse(Error::compacted);
  }
  if (request.revision > 0) {
    OSTRAKA_TRY(check_readable(context_, request.revision));
    past = request.revision < writer_.revision() ? std::optional(request.revision) : std::nullopt;
  }
  RangeResponse response{.header = {.revision = writer_.revision()}};
  std::vector<KeyValue>& kvs = response.kvs;
  const bool sorts =
      request.sort_target != SortTarget::key || request.sort_order == SortOrder::descend;
  // Without a sort order or a filter, etcd sorts only the first limit + 1 keys.
  const bool sorts_all = sorts && (request.sort_order != SortOrder::none || has_filters(request));
  const bool needs_values = !request.keys_only || request.sort_target == SortTarget::value;
  const auto is_above_limit = [&] {
    return request.limit > 0 && std::cmp_greater(kvs.size(), request.limit);
  };
  base::Status status;
  OSTRAKA_TRY(read({.key = request.key, .range_end = request.range_end}, past,
                   [&](base::ByteView key, Record record) {
                     ++response.count;
                     if (!request.count_only && passes_filters(request, record) &&
                         (sorts_all || !is_above_limit())) {
                       record.value = needs_values ? record.value : base::ByteView();
                       kvs.push_back(key_value_of(key, record));
                       status = count_copy(key.size() + record.value.size());
                     }
                     return status.has_value();
                   }));
  OSTRAKA_TRY(status);
  if (sorts) {
    sort_results(request, kvs);
  }
  if (is_above_limit()) {
    response.more = true;
    kvs.resize(static_cast<std::size_t>(request.limit));
  }
  for (KeyValue& kv : kvs) {
    if (request.keys_only) {
      kv.value.clear();
    }
    OSTRAKA_TRY(count_result(kv));
  }
  return response;
}

base::Result<PutResponse> Transaction::apply(const PutRequest& request) {
  if (budget_.is_spent()) {
    return refuse_work();
  }
  OSTRAKA_ASSIGN(const std::optional<Record> old, writer_.select(request.key));
  if ((request.ignore_value || request.ignore_lease) && !old.has_value()) {
    return context_.refuse(Error::key_not_found);
  }
  PutResponse response;
  if (old.has_value() && request.prev_kv) {
    response.prev_kv = key_value_of(request.key, *old);
    OSTRAKA_TRY(count_result(*response.prev_kv));
  }
  // The old value is copied to the change log, so a small request may cause a large write.
  budget_.spend(1, old.has_value() ? old->value.size() : 0);
  OSTRAKA_TRY(count_copy(writer_.selected_bytes()));
  OSTRAKA_TRY(writer_.put(request.ignore_value ? old->value : base::ByteView(request.value),
                          request.ignore_lease ? old->lease : request.lease));
  response.header.revision = writer_.revision();
  return response;
}

base::Result<DeleteRangeResponse> Transaction::apply(const DeleteRangeRequest& request) {
  DeleteRangeResponse response;
  DeletionPlan plan{.rest = {.range_end = request.range_end}};
  base::Status status;
  const auto add = [&](base::ByteView key, const Record& record) {
    ++response.deleted;
    if (plan.add(key, record, removals_) || request.prev_kv) {
      status = count_copy(key.size() + record.value.size());
    }
    if (request.prev_kv) {
      response.prev_kvs.push_back(key_value_of(key, record));
    }
    return status.has_value();
  };
  OSTRAKA_TRY(read({.key = request.key, .range_end = request.range_end}, std::nullopt, add));
  OSTRAKA_TRY(status);
  for (const KeyValue& kv : response.prev_kvs) {
    OSTRAKA_TRY(count_result(kv));
  }
  OSTRAKA_TRY(writer_.remove(std::move(plan)));
  OSTRAKA_TRY(writer_.check_backlog());
  response.header.revision = writer_.revision();
  return response;
}

base::Status Transaction::read(KeyRange range, std::optional<std::int64_t> past,
                               RangeReader::Visit visit) {
  OSTRAKA_ASSIGN(const std::string rest,
                 RangeReader(context_, past, budget_, std::move(visit)).read(range));
  // A visitor that has refused the command stops early, and its caller has the reason.
  return rest.empty() || context_.refusal != Error::none ? base::Status() : refuse_work();
}

std::unexpected<base::Error> Transaction::refuse_work() {
  const Budget& limit = context_.limits.command;
  return context_.refuse(Error::limit_exceeded, "one delete or transaction covers at most " +
                                                    std::to_string(limit.rows) + " keys and " +
                                                    std::to_string(limit.bytes) +
                                                    " bytes; use several smaller ranges");
}

base::Status Transaction::count_copy(std::uint64_t bytes) {
  copied_bytes_ += bytes;
  if (context_.limits.is_extended && copied_bytes_ > kCopiedBytesMax) {
    return context_.refuse(Error::limit_exceeded,
                           "one delete or transaction sorts, returns or replaces at most " +
                               std::to_string(kCopiedBytesMax) + " bytes; use several calls");
  }
  return {};
}

base::Status Transaction::count_result(const KeyValue& result) {
  result_bytes_ += result.key.size() + result.value.size() + kResultOverheadBytes;
  if (result_bytes_ > context_.limits.result_bytes) {
    return context_.refuse(Error::limit_exceeded, "one delete or transaction returns at most " +
                                                      std::to_string(context_.limits.result_bytes) +
                                                      " bytes; read the keys with a Range call");
  }
  return {};
}

}  // namespace ostraka::etcd
