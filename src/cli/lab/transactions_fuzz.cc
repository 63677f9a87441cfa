// Fuzzes `ostraka check` with arbitrary transaction histories. The result must be a verdict at each
// level, or an error that names the line or the unsupported encoding.
#include "base/assert.h"
#include "base/text/text_encoding.h"
#include "cli/lab/transactions_jsonl.h"
#include "sim/check/transactions.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const std::string text(data, data + size);
  const auto history = cli::parse_transactions(text);
  if (!history.has_value()) {
    OSTRAKA_ASSERT(history.error().context.starts_with("line ") || !base::to_utf8(text).has_value(),
                   "the line is named");
    return 0;
  }
  bool was_valid = true;
  for (const check::Isolation level : {check::Isolation::snapshot, check::Isolation::serializable,
                                       check::Isolation::strict_serializable}) {
    const auto report = check::check_isolation(level, history->transactions, history->spelling);
    const bool is_valid = report.verdict == check::Verdict::valid;
    OSTRAKA_ASSERT(report.verdict != check::Verdict::undecided, "what is read can be judged");
    OSTRAKA_ASSERT(was_valid || !is_valid, "a stronger level allows no more");
    OSTRAKA_ASSERT(
        check::explain(report, history->transactions, history->spelling).empty() == is_valid,
        "a violation is explained");
    was_valid = is_valid;
  }
  return 0;
}
