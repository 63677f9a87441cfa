#include "codec/etcd/json.h"

#include "base/assert.h"
#include "base/text/base64.h"
#include "codec/etcd/field_access.h"
#include "codec/etcd/schema.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <bitset>
#include <charconv>
#include <cmath>
#include <optional>
#include <vector>

namespace ostraka::etcd {
namespace {

void append_json_number(const Field& field, std::uint64_t number, std::string& out) {
  if (field.type == FieldType::boolean) {
    out += number != 0 ? "true" : "false";
    return;
  }
  // JavaScript's numbers cannot hold 64 bits.
  const bool is_quoted = number < field.names.size() || field.size == sizeof(number);
  out += is_quoted ? "\"" : "";
  if (number < field.names.size()) {
    out += field.names[number];
  } else if (field.is_signed) {
    out += std::to_string(static_cast<std::int64_t>(number));
  } else {
    out += std::to_string(number);
  }
  out += is_quoted ? "\"" : "";
}

void append_json_value(const Field& field, const void* value, std::string& out) {
  if (is_number(field)) {
    append_json_number(field, load_number(field, value), out);
  } else if (field.type == FieldType::message) {
    append_json(*field.schema, value, out);
  } else if (field.type == FieldType::bytes) {
    out += '"';
    base::append_base64(string_at(value), out);
    out += '"';
  } else {
    // Protobuf may have delivered a text that is not UTF-8.
    out += nlohmann::json(string_at(value))
               .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }
}

// Whether `key` is `name` with each underscore dropped and the next letter in upper case.
bool is_camel_case_of(std::string_view key, std::string_view name) {
  bool is_word_start = false;
  for (const char letter : name) {
    if (letter != '_') {
      if (!key.starts_with(is_word_start ? static_cast<char>(letter - 'a' + 'A') : letter)) {
        return false;
      }
      key.remove_prefix(1);
    }
    is_word_start = letter == '_';
  }
  return key.empty();
}

// An integer as JSON gives it, before its range is checked.
struct JsonInteger {
  std::uint64_t bits = 0;
  bool is_negative = false;
};

std::optional<JsonInteger> parse_json_integer(std::string_view text) {
  const char* end = text.data() + text.size();
  JsonInteger integer;
  std::int64_t negative = 0;
  const std::from_chars_result parsed = text.starts_with('-')
                                            ? std::from_chars(text.data(), end, negative)
                                            : std::from_chars(text.data(), end, integer.bits);
  if (parsed.ec != std::errc{} || parsed.ptr != end) {
    return std::nullopt;
  }
  return negative < 0 ? JsonInteger{static_cast<std::uint64_t>(negative), true} : integer;
}

bool fits(const Field& field, JsonInteger integer) {
  const std::uint64_t max = UINT64_MAX >> (64 - (8 * field.size) + (field.is_signed ? 1 : 0));
  return integer.is_negative ? field.is_signed && integer.bits >= ~max : integer.bits <= max;
}

// Fills a message from the parser's events, without building a document. The parser does not
// recurse, and each callback returns whether parsing continues.
class JsonReader final : public nlohmann::json_sax<nlohmann::json> {
 public:
  JsonReader(const Schema& schema, void* message, std::size_t input_bytes)
      : root_{.schema = &schema, .message = message}, budget_(input_bytes) {}

  [[nodiscard]] const base::Status& status() const { return status_; }

  bool null() override {
    return is_ignored() || (!open_.empty() && !open_.back().in_array) || bad();
  }

  bool boolean(bool value) override {
    if (is_ignored()) {
      return true;
    }
    return expects(FieldType::boolean) ? set_number(value ? 1 : 0) : bad();
  }

  bool number_integer(std::int64_t value) override {
    return is_ignored() || set_integer({static_cast<std::uint64_t>(value), value < 0});
  }

  bool number_unsigned(std::uint64_t value) override {
    return is_ignored() || set_integer({value});
  }

  // Some encoders write 30 as 30.0. From 2^53 on, the value may already have been rounded.
  bool number_float(double value, const std::string& /*text*/) override {
    if (is_ignored()) {
      return true;
    }
    const bool is_exact = std::fabs(value) < 0x1p53 && std::trunc(value) == value;
    return is_exact ? number_integer(static_cast<std::int64_t>(value)) : bad();
  }

  bool string(std::string& value) override {
    if (is_ignored()) {
      return true;
    }
    if (expects(FieldType::text)) {
      return set_string(std::move(value));
    }
    if (expects(FieldType::bytes)) {
      std::optional<std::string> bytes = base::decode_base64(value);
      return bytes.has_value() ? set_string(*std::move(bytes)) : bad();
    }
    if (expects(FieldType::enumeration)) {
      const std::span<const std::string_view> names = open_.back().field->names;
      if (const auto name = std::ranges::find(names, value); name != names.end()) {
        return set_number(static_cast<std::uint64_t>(name - names.begin()));
      }
    }
    const std::optional<JsonInteger> integer = parse_json_integer(value);
    return integer.has_value() ? set_integer(*integer) : bad();
  }

  bool binary(binary_t& /*value*/) override { return bad(); }

  bool start_object(std::size_t /*size*/) override {
    if (open_.empty()) {
      open_.push_back(root_);
      return true;
    }
    if (is_ignored()) {
      return start_ignored();
    }
    if (!expects(FieldType::message)) {
      return bad();
    }
    if (open_.size() > kMaxDepth) {
      return stop(too_deep());
    }
    void* message = add();
    open_.push_back({.schema = open_.back().field->schema, .message = message});
    return message != nullptr;
  }

  bool key(std::string& name) override {
    if (ignored_depth_ > 0) {
      return true;
    }
    OpenMessage& open = open_.back();
    const std::initializer_list<Field> fields = open.schema->fields;
    const Field* field = std::ranges::find_if(fields, [&](const Field& candidate) {
      return name == candidate.name || is_camel_case_of(name, candidate.name);
    });
    open.field = field == fields.end() ? nullptr : field;
    if (open.field == nullptr) {
      return true;
    }
    // A second value would be merged into the first, and form a request that nobody has written.
    const auto position = static_cast<std::size_t>(field - fields.begin());
    OSTRAKA_ASSERT(position < open.given.size(), "a message has few fields");
    if (open.given[position]) {
      return stop(base::fail(base::ErrorCode::malformed,
                             "the field " + std::string(field->name) + " is given twice"));
    }
    open.given[position] = true;
    return true;
  }

  bool end_object() override {
    if (ignored_depth_ > 0) {
      --ignored_depth_;
    } else {
      open_.pop_back();
    }
    return true;
  }

  bool start_array(std::size_t /*size*/) override {
    if (is_ignored()) {
      return start_ignored();
    }
    if (open_.empty() || open_.back().in_array ||
        open_.back().field->shape != FieldShape::repeated) {
      return bad();
    }
    open_.back().in_array = true;
    return true;
  }

  bool end_array() override {
    if (ignored_depth_ > 0) {
      --ignored_depth_;
    } else {
      open_.back().in_array = false;
    }
    return true;
  }

  // The parser's own message quotes the input, which may be a password.
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return stop(
        base::fail(base::ErrorCode::malformed, "invalid JSON at byte " + std::to_string(position)));
  }

 private:
  struct OpenMessage {
    const Schema* schema = nullptr;
    void* message = nullptr;
    const Field* field = nullptr;  // of the last key; null if the key is unknown
    bool in_array = false;
    std::bitset<64> given = {};  // by the position of the field in the schema
  };

  // Whether the next value is that of an unknown key, or a part of such a value.
  [[nodiscard]] bool is_ignored() const { return !open_.empty() && open_.back().field == nullptr; }

  bool start_ignored() { return ++ignored_depth_ <= kMaxDepth || stop(too_deep()); }

  [[nodiscard]] bool expects(FieldType type) const {
    return !open_.empty() && open_.back().field->type == type &&
           open_.back().in_array == (open_.back().field->shape == FieldShape::repeated);
  }

  // Null if parsing must stop.
  void* add() {
    void* value = budget_.add(*open_.back().field, open_.back().message);
    if (value == nullptr) {
      stop(too_many_elements());
    }
    return value;
  }

  bool set_integer(JsonInteger integer) {
    const bool is_expected = expects(FieldType::integer) || expects(FieldType::enumeration);
    return is_expected && fits(*open_.back().field, integer) ? set_number(integer.bits) : bad();
  }

  bool set_number(std::uint64_t number) {
    void* value = add();
    if (value != nullptr) {
      store_number(*open_.back().field, number, value);
    }
    return value != nullptr;
  }

  bool set_string(std::string bytes) {
    void* value = add();
    if (value != nullptr) {
      *static_cast<std::string*>(value) = std::move(bytes);
    }
    return value != nullptr;
  }

  bool bad() {
    if (open_.empty()) {
      return stop(base::fail(base::ErrorCode::malformed, "a message must be a JSON object"));
    }
    return stop(base::fail(base::ErrorCode::malformed,
                           "invalid value for the field " + std::string(open_.back().field->name)));
  }

  bool stop(std::unexpected<base::Error> error) {
    status_ = std::move(error);
    return false;
  }

  OpenMessage root_;
  std::vector<OpenMessage> open_;
  int ignored_depth_ = 0;
  ElementBudget budget_;
  base::Status status_;
};

}  // namespace

void append_json(const Schema& schema, const void* message, std::string& out) {
  out += '{';
  const std::size_t start = out.size();
  for (const Field& field : schema.fields) {
    const FieldValues values = field.values(message);
    if (is_omitted(field, values)) {
      continue;
    }
    const bool is_list = field.shape == FieldShape::repeated;
    out += out.size() == start ? "\"" : ",\"";
    out += field.name;
    out += is_list ? "\":[" : "\":";
    for (std::size_t i = 0; i < values.count; ++i) {
      out += i == 0 ? "" : ",";
      append_json_value(field, value_at(field, values, i), out);
    }
    out += is_list ? "]" : "";
  }
  out += '}';
}

base::Status read_json(const Schema& schema, base::ByteView in, void* message) {
  if (in.find_first_not_of(" \t\r\n") == base::ByteView::npos) {
    return {};
  }
  JsonReader reader(schema, message, in.size());
  const bool is_parsed = nlohmann::json::sax_parse(in.begin(), in.end(), &reader);
  OSTRAKA_ASSERT(is_parsed == reader.status().has_value(), "the reader says why it stops");
  return reader.status();
}

}  // namespace ostraka::etcd
