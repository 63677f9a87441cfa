// Executes a put, a delete or a transaction as one revision, with etcd's results.
//
// An object runs one request. Its operations share Limits::command and Limits::result_bytes.
// Threads: that of the rows.
#pragma once

#include "base/result.h"
#include "codec/etcd/messages.h"
#include "storage/etcd/internal/context.h"
#include "storage/etcd/internal/key_writer.h"
#include "storage/etcd/internal/range_reader.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace ostraka::etcd {

class Transaction {
 public:
  explicit Transaction(Context& context);

  [[nodiscard]] base::Result<PutResponse> run(const PutRequest& request);
  [[nodiscard]] base::Result<DeleteRangeResponse> run(const DeleteRangeRequest& request);
  [[nodiscard]] base::Result<TxnResponse> run(const TxnRequest& request, bool is_read_only);

 private:
  // Evaluates the compares of `txn` and of the nested transactions that will run. All of them see
  // the state before the first write.
  [[nodiscard]] base::Status choose_branches(const TxnRequest& txn);
  [[nodiscard]] base::Result<bool> holds(const Compare& compare);

  [[nodiscard]] base::Result<TxnResponse> apply(const TxnRequest& request);
  [[nodiscard]] base::Result<RangeResponse> apply(const RangeRequest& request);
  [[nodiscard]] base::Result<PutResponse> apply(const PutRequest& request);
  [[nodiscard]] base::Result<DeleteRangeResponse> apply(const DeleteRangeRequest& request);

  // Visits the whole range, or refuses the command if the budget does not suffice.
  [[nodiscard]] base::Status read(KeyRange range, std::optional<std::int64_t> past,
                                  RangeReader::Visit visit);
  [[nodiscard]] std::unexpected<base::Error> refuse_work();
  [[nodiscard]] base::Status count_result(const KeyValue& result);
  // For stored keys and values that the command sorts or copies to the change log.
  [[nodiscard]] base::Status count_copy(std::uint64_t bytes);
  // Ends the revision, and returns the header of the whole response.
  [[nodiscard]] ResponseHeader finish();

  Context& context_;
  KeyWriter writer_;
  Budget budget_;
  Budget removals_;  // what the command deletes at once
  std::uint64_t copied_bytes_ = 0;
  std::uint64_t result_bytes_ = 0;
  std::vector<bool> outcomes_;  // of the transactions, in the order in which they run
  std::size_t outcomes_used_ = 0;
};

}  // namespace ostraka::etcd
