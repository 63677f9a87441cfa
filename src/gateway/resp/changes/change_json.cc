#include "gateway/resp/changes/change_json.h"

#include "base/text/base64.h"
#include "base/text/utf8.h"
#include "codec/command/result_value.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/changes/change_entry.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::array<std::string_view, 7> kChangeNumberFields{
    "offset", "index", "expires_at_ms", "old_expires_at_ms", "from_slot", "to_slot", "database"};

}  // namespace

bool is_change_flag(const std::string& name) {
  return name == "last" || name == "expired" || name == "old_omitted";
}

void add_change_field(const std::string& name, const std::string& value,
                      nlohmann::ordered_json& change) {
  const bool is_number = std::ranges::find(kChangeNumberFields, name) != kChangeNumberFields.end();
  const std::optional<std::int64_t> number =
      is_number ? codec::parse_resp_integer(value) : std::nullopt;
  if (number.has_value()) {
    change[name] = *number;
  } else if (is_change_flag(name)) {
    change[name] = true;
  } else if (base::is_utf8(value)) {
    change[name] = value;
  } else {
    std::string encoded;
    base::append_base64(value, encoded);
    change[name] = std::move(encoded);
    change[name + "_encoding"] = "base64";
  }
}

void add_change_fields(const changes::Event& event, nlohmann::ordered_json& change) {
  std::string entry;
  codec::ResultWriter out(entry);
  write_change_entry(event, out);
  // The entry's strings are its ID, and then names and values in turn.
  std::optional<std::string> name = "id";
  codec::ResultReader in(entry);
  for (codec::ResultValue value; in.take(value);) {
    if (value.kind != codec::ValueKind::bytes) {
      continue;
    }
    if (name.has_value()) {
      add_change_field(*std::exchange(name, std::nullopt), std::string(value.bytes), change);
    } else {
      name = std::string(value.bytes);
    }
  }
}

}  // namespace ostraka::gateway::resp
