#include "cli/scan/json_lines.h"

#include "base/text/base64.h"
#include "base/text/json_string.h"
#include "base/text/utf8.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace ostraka::cli {
namespace {

using client::Reply;

// Whether all strings in the reply are UTF-8.
bool is_all_utf8(const Reply& reply) {
  return base::is_utf8(reply.text) && std::ranges::all_of(reply.items, is_all_utf8);
}

// Writes stored bytes, all as text or all as base64.
class JsonValueWriter {
 public:
  JsonValueWriter(std::string& out, bool is_text) : out_(out), is_text_(is_text) {}

  // A string, an integer, nil, or an array of these.
  void any(const Reply& reply) {
    if (reply.kind == Reply::Kind::array) {
      array(reply, &JsonValueWriter::any);
    } else if (reply.kind != Reply::Kind::text) {
      out_ += reply.kind == Reply::Kind::integer ? std::to_string(reply.integer) : "null";
    } else if (is_text_) {
      base::append_json_string(reply.text, out_);
    } else {
      out_ += '"';
      base::append_base64(reply.text, out_);
      out_ += '"';
    }
  }

  // JSON has no number for an infinite score.
  void score(const Reply& reply) {
    if (reply.text.ends_with("inf")) {
      base::append_json_string(reply.text, out_);
    } else {
      out_ += reply.text;
    }
  }

  void stream_entry(const Reply& entry) {
    out_ += R"({"id":)";
    base::append_json_string(entry.items[0].text, out_);
    out_ += R"(,"fields":)";
    any(entry.items[1]);
    out_ += '}';
  }

  using Write = void (JsonValueWriter::*)(const Reply&);

  void array(const Reply& reply, Write write) {
    out_ += '[';
    for (const Reply& item : reply.items) {
      out_ += &item == reply.items.data() ? "" : ",";
      (this->*write)(item);
    }
    out_ += ']';
  }

  // `pairs` alternates between names and values.
  void object(const Reply& pairs, Write write) {
    out_ += '{';
    for (std::size_t i = 0; i + 1 < pairs.items.size(); i += 2) {
      out_ += i == 0 ? "" : ",";
      any(pairs.items[i]);
      out_ += ':';
      (this->*write)(pairs.items[i + 1]);
    }
    out_ += '}';
  }

 private:
  std::string& out_;
  bool is_text_;
};

void append_value(std::string_view type, const Reply& value, JsonValueWriter& writer) {
  if (type == "hash" || type == "zset") {
    writer.object(value, type == "hash" ? &JsonValueWriter::any : &JsonValueWriter::score);
  } else if (type == "stream") {
    writer.array(value, &JsonValueWriter::stream_entry);
  } else {
    writer.any(value);
  }
}

bool is_scan_entry(const Reply& entry) {
  const auto is_pair = [](const Reply& each) { return each.items.size() == 2; };
  return entry.items.size() == 7 && entry.items[6].items.size() % 2 == 0 &&
         (entry.items[1].text != "stream" || std::ranges::all_of(entry.items[5].items, is_pair));
}

}  // namespace

base::Result<bool> append_json_line(const Reply& entry, std::string& out,
                                    std::string_view last_field) {
  if (!is_scan_entry(entry)) {
    return base::fail(base::ErrorCode::malformed, "malformed entry in the reply to OSTRAKA.SCAN");
  }
  const Reply& key = entry.items[0];
  const std::string& type = entry.items[1].text;
  const std::int64_t chunk = entry.items[3].integer;
  const bool is_last = entry.items[4].integer == 0;
  const Reply& value = entry.items[5];
  const Reply& attributes = entry.items[6];

  // The key has its own encoding, so that all lines of a collection have the same key.
  const bool is_key_text = is_all_utf8(key);
  out += R"({"key":)";
  JsonValueWriter(out, is_key_text).any(key);
  out += is_key_text ? R"(,"type":)" : R"(,"key_encoding":"base64","type":)";
  base::append_json_string(type, out);
  const bool is_text = is_all_utf8(value) && is_all_utf8(attributes);
  JsonValueWriter writer(out, is_text);
  out += R"(,"expires_at_ms":)";
  writer.any(entry.items[2]);
  if (chunk != 0 || !is_last) {
    fmt::format_to(std::back_inserter(out), R"(,"chunk":{},"{}":{})", chunk, last_field, is_last);
  }
  out += is_text ? R"(,"value":)" : R"(,"value_encoding":"base64","value":)";
  append_value(type, value, writer);
  for (std::size_t i = 0; i < attributes.items.size(); i += 2) {
    const std::string& name = attributes.items[i].text;
    out += ',';
    base::append_json_string(name, out);
    out += ':';
    name == "field_expires_at_ms" ? writer.object(attributes.items[i + 1], &JsonValueWriter::any)
                                  : writer.any(attributes.items[i + 1]);
  }
  out += "}\n";
  return is_last;
}

}  // namespace ostraka::cli
