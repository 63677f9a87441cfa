#include "base/wire.h"

namespace ostraka::wire {

void Io::flags(std::initializer_list<bool*> fields) {
  unsigned bits = 0;
  for (unsigned shift = 0; const bool* field : fields) {
    bits |= static_cast<unsigned>(*field) << shift++;
  }
  u8(bits);
  if (is_decoding()) {
    for (bool* field : fields) {
      *field = (bits & 1U) != 0;
      bits >>= 1U;
    }
    check(bits == 0);
  }
}

std::uint8_t Io::format(std::uint8_t chosen, std::initializer_list<std::uint8_t> known) {
  u8(chosen);
  check_known(std::ranges::find(known, chosen) != known.end());
  return chosen;
}

void Io::check(bool is_valid) {
  if (!is_valid && is_decoding()) {
    in_->mark_bad();
  }
}

void Io::check_known(bool is_known) {
  if (!is_known) {
    fail({base::ErrorCode::format_unknown, std::string(what_)});
  }
}

void Io::fail(base::Error error) {
  if (is_decoding() && in_->ok()) {
    error_ = std::move(error);
    in_->mark_bad();
  }
}

base::Status Io::finish() const {
  if (error_.has_value()) {
    return std::unexpected(*error_);
  }
  if (!in_->finished()) {
    return base::fail(base::ErrorCode::malformed, std::string(what_));
  }
  return {};
}

}  // namespace ostraka::wire
