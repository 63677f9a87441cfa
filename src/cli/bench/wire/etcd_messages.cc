#include "cli/bench/wire/etcd_messages.h"

#include "cli/bench/stats/read_staleness.h"

namespace ostraka::bench::internal {
namespace {

constexpr std::uint8_t kVarint = 0;
constexpr std::uint8_t kLengthDelimited = 2;

void put_bytes(std::string& out, std::uint8_t number, base::ByteView bytes) {
  base::Writer writer(out);
  writer.u8(static_cast<std::uint8_t>((number << 3) | kLengthDelimited));
  writer.bytes(bytes);
}

void put_integer(std::string& out, std::uint8_t number, std::uint64_t integer) {
  base::Writer writer(out);
  writer.u8(static_cast<std::uint8_t>((number << 3) | kVarint));
  writer.varint(integer);
}

// Replaces the end of `out`, from `begin`, by a field that contains it.
void wrap(std::string& out, std::size_t begin, std::uint8_t number) {
  std::string head(1, static_cast<char>((number << 3) | kLengthDelimited));
  base::Writer(head).varint(out.size() - begin);
  out.insert(begin, head);
}

struct Field {
  std::uint64_t number = 0;
  std::uint64_t integer = 0;
  base::ByteView bytes = {};
};

// False at the end of the message, and at malformed bytes.
bool read_field(base::Reader& in, Field& field) {
  const std::uint64_t tag = in.varint();
  field = {.number = tag >> 3};
  if ((tag & 7) == kVarint) {
    field.integer = in.varint();
  } else if ((tag & 7) == kLengthDelimited) {
    field.bytes = in.bytes();
  } else {
    in.mark_bad();
  }
  return in.ok();
}

// The first field with this number. An absent field is zero or empty, as in protobuf.
Field find_field(base::ByteView message, std::uint64_t number) {
  base::Reader in(message);
  for (Field field; read_field(in, field);) {
    if (field.number == number) {
      return field;
    }
  }
  return {};
}

}  // namespace

void append_range_request(std::string& out, base::ByteView key, bool is_serializable) {
  put_bytes(out, 1, key);
  if (is_serializable) {
    put_integer(out, 7, 1);
  }
}

void append_put_request(std::string& out, base::ByteView key, base::ByteView value) {
  put_bytes(out, 1, key);
  put_bytes(out, 2, value);
}

void append_txn_request(std::string& out, base::ByteView key, base::ByteView value,
                        std::uint64_t revision) {
  const std::size_t compare = out.size();
  put_integer(out, 2, 2);  // target: MOD
  put_bytes(out, 3, key);
  put_integer(out, 6, revision);
  wrap(out, compare, 1);

  const std::size_t success = out.size();
  append_put_request(out, key, value);
  wrap(out, success, 2);  // request_put
  wrap(out, success, 2);

  const std::size_t failure = out.size();
  append_range_request(out, key, /*is_serializable=*/false);
  wrap(out, failure, 1);  // request_range
  wrap(out, failure, 3);
}

void append_watch_request(std::string& out, base::ByteView key, base::ByteView range_end) {
  const std::size_t create_request = out.size();
  put_bytes(out, 1, key);
  if (!range_end.empty()) {
    put_bytes(out, 2, range_end);
  }
  wrap(out, create_request, 1);
}

bool range_response_has_key(base::ByteView message) { return find_field(message, 2).number != 0; }

Answer read_txn_response(std::uint32_t slot, base::ByteView message) {
  const bool has_succeeded = find_field(message, 2).integer != 0;
  if (has_succeeded) {
    const base::ByteView header = find_field(message, 1).bytes;
    return {.slot = slot, .revision = find_field(header, 3).integer};
  }
  const base::ByteView response_range = find_field(find_field(message, 3).bytes, 1).bytes;
  const base::ByteView key_value = find_field(response_range, 2).bytes;
  return {.slot = slot, .kind = AnswerKind::conflict, .revision = find_field(key_value, 3).integer};
}

void read_watch_response(base::ByteView message, std::vector<Answer>& answers) {
  constexpr std::uint64_t kCreated = 3;
  constexpr std::uint64_t kCanceled = 4;
  constexpr std::uint64_t kEvents = 11;
  base::Reader in(message);
  for (Field field; read_field(in, field);) {
    if (field.number == kEvents) {
      const base::ByteView value = find_field(find_field(field.bytes, 2).bytes, 5).bytes;
      answers.push_back(
          {.kind = AnswerKind::event, .text = std::string(value.substr(0, kStampBytes))});
    } else if (field.number == kCreated && field.integer != 0) {
      answers.push_back({.kind = AnswerKind::watching});
    } else if (field.number == kCanceled && field.integer != 0) {
      answers.push_back({.kind = AnswerKind::error, .text = "etcd canceled a watch"});
    }
  }
}

}  // namespace ostraka::bench::internal
