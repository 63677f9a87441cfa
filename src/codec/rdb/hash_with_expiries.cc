#include "codec/rdb/hash_with_expiries.h"

#include "codec/rdb/value.h"

#include <utility>
#include <vector>

namespace ostraka::rdb {
namespace {

struct Fields final : Visitor {
  void on_item(std::string item) override { items.push_back(std::move(item)); }
  void on_expiry(std::int64_t ms) override { expiries.push_back(ms); }
  void on_entry(StreamEntry /*entry*/) override {}
  void on_stream(StreamState /*state*/) override {}

  std::vector<std::string> items;
  std::vector<std::int64_t> expiries;
};

}  // namespace

std::optional<std::string> rewrite_hash_with_expiries(std::uint8_t form, base::ByteView value,
                                                      Dialect dialect, std::size_t bytes_max,
                                                      const ExpiryMapper& change) {
  Fields fields;
  base::Reader in(value);
  if (!has_expiries(form, dialect) || !read_value(form, in, bytes_max, fields, dialect) ||
      !in.finished()) {
    return std::nullopt;
  }
  for (std::int64_t& ms : fields.expiries) {
    ms = ms == 0 ? 0 : change(ms);
  }
  return write_hash({fields.items.begin(), fields.items.end()}, fields.expiries);
}

}  // namespace ostraka::rdb
