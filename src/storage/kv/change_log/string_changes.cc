#include "storage/kv/change_log/string_changes.h"

#include <string>

namespace ostraka::kv {
namespace {

// Fewer zeros between two chunks cost less than another patch.
constexpr std::uint64_t kJoinedZerosMax = 64;
constexpr std::size_t kDescribedRunBytesMax = std::size_t{1} << 20;

// Joins adjacent chunks into runs, and emits one change for each run.
class StringDescriber {
 public:
  explicit StringDescriber(const StringChanges& request)
      : request_(request), run_offset_(request.range.begin) {}

  void add(std::uint64_t offset, base::ByteView bytes) {
    if (offset - end() > kJoinedZerosMax || run_.size() >= kDescribedRunBytesMax) {
      emit_run();
      run_offset_ = offset;
    }
    run_.resize(offset - run_offset_, '\0');
    run_.append(bytes);
  }

  void finish(std::uint64_t length) {
    if (end() < length) {
      add(length - 1, base::ByteView("\0", 1));  // the last byte carries the padding
    }
    emit_run();
  }

 private:
  [[nodiscard]] std::uint64_t end() const { return run_offset_ + run_.size(); }

  void emit_run() {
    if (run_offset_ == 0) {
      request_.emit({.key = request_.key, .new_value = run_, .expiry_ms = request_.expiry_ms});
    } else if (!run_.empty()) {
      request_.emit({.kind = codec::ChangeKind::patch,
                     .key = request_.key,
                     .offset = run_offset_,
                     .old_value = base::ByteView(),
                     .new_value = run_});
    }
    run_.clear();
  }

  const StringChanges& request_;
  std::uint64_t run_offset_;
  std::string run_;
};

}  // namespace

base::Result<std::uint64_t> describe_string(const StoredString& string,
                                            const StringChanges& request) {
  StringDescriber describer(request);
  std::uint64_t end = request.range.end;
  std::uint64_t described = 0;
  OSTRAKA_TRY(string.visit(request.range, [&](std::uint64_t offset, base::ByteView bytes) {
    describer.add(offset, bytes);
    described += bytes.size();
    end = described < request.bytes_max ? end : offset + bytes.size();
    return described < request.bytes_max;
  }));
  describer.finish(end);
  return end;
}

}  // namespace ostraka::kv
