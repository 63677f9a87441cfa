#include "cli/migrate/load/value_assembler.h"

namespace ostraka::migrate {
namespace {

constexpr std::size_t kValueInMemoryMax = std::size_t{16} << 20;

}  // namespace

base::Status ValueAssembler::add_key(const rdb::FileItem& key) {
  OSTRAKA_TRY(end_key());
  key_ = key;
  value_ = key.value;
  return {};
}

base::Status ValueAssembler::add_to_value(base::ByteView bytes) {
  if (!spool_.has_value() && !spool_folder_.empty() &&
      value_.size() + bytes.size() > kValueInMemoryMax) {
    OSTRAKA_ASSIGN(spool_, DumpFile::make_temporary(spool_folder_));
    OSTRAKA_TRY(spool_->write(value_));
  }
  if (spool_.has_value()) {
    return spool_->write(bytes);
  }
  value_ += bytes;
  return {};
}

base::Status ValueAssembler::end_key() {
  if (!key_.has_value()) {
    return {};
  }
  key_->value = value_;
  if (spool_.has_value()) {
    OSTRAKA_ASSIGN(key_->value, spool_->map());
  }
  base::Status taken = on_key_(*key_);
  key_.reset();
  spool_.reset();
  return taken;
}

}  // namespace ostraka::migrate
