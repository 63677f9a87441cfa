// A sink for the keys of a restore, for tests that compare two backups.
#pragma once

#include "codec/rdb/file.h"

#include <fmt/format.h>

#include <map>
#include <string>

namespace ostraka::backup {

// What a restore would write: each key with its expiry and its serialized value.
class RestoredKeys final : public rdb::KeySink {
 public:
  base::Status add_key(const rdb::FileItem& key) override {
    last_ = &keys[fmt::format("{} {}", key.database, key.key)];
    *last_ = fmt::format("{} {} {}", key.expires_ms.value_or(0), key.form, key.value);
    return {};
  }
  base::Status add_to_value(base::ByteView bytes) override {
    last_->append(bytes);
    return {};
  }

  std::map<std::string, std::string> keys;

 private:
  std::string* last_ = nullptr;
};

}  // namespace ostraka::backup
