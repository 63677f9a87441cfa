#include "codec/etcd/protobuf.h"

#include "base/assert.h"
#include "codec/etcd/field_access.h"
#include "codec/etcd/schema.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace ostraka::etcd {
namespace {

using protozero::pbf_wire_type;

// Saves the first reallocations, which are most of the cost of a small message.
constexpr std::size_t kInitialCapacity = 120;

void write_fields(const Schema& schema, const void* message, protozero::pbf_writer& writer,
                  const std::string& out);

void write_submessage(const Field& field, const void* value, protozero::pbf_writer& writer,
                      const std::string& out) {
  const std::size_t before = out.size();
  {
    protozero::pbf_writer inner(writer, field.number);
    write_fields(*field.schema, value, inner, out);
  }
  // protozero drops an empty submessage, but its presence has a meaning: a progress request is one.
  if (out.size() == before) {
    writer.add_message(field.number, "", 0);
  }
}

void write_fields(const Schema& schema, const void* message, protozero::pbf_writer& writer,
                  const std::string& out) {
  for (const Field& field : schema.fields) {
    OSTRAKA_ASSERT(field.owner == &schema, "a table lists a member of another message");
    const FieldValues values = field.values(message);
    if (is_omitted(field, values)) {
      continue;
    }
    if (is_number(field) && field.shape == FieldShape::repeated) {
      protozero::packed_field_uint64 packed(writer, field.number);
      for (std::size_t i = 0; i < values.count; ++i) {
        packed.add_element(load_number(field, value_at(field, values, i)));
      }
      continue;
    }
    for (std::size_t i = 0; i < values.count; ++i) {
      const void* value = value_at(field, values, i);
      if (is_number(field)) {
        writer.add_uint64(field.number, load_number(field, value));
      } else if (field.type == FieldType::message) {
        write_submessage(field, value, writer, out);
      } else {
        writer.add_bytes(field.number, string_at(value));
      }
    }
  }
}

const Field* field_with_number(const Schema& schema, std::uint32_t number) {
  const Field* fields = schema.fields.begin();
  // Nearly all messages number their fields from 1 without gaps.
  if (number - 1 < schema.fields.size() && fields[number - 1].number == number) {
    return &fields[number - 1];
  }
  for (const Field& field : schema.fields) {
    if (field.number == number) {
      return &field;
    }
  }
  return nullptr;
}

// Its methods pass on protozero's exceptions.
class ProtobufReader {
 public:
  explicit ProtobufReader(std::size_t input_bytes) : budget_(input_bytes) {}

  base::Status read_fields(const Schema& schema, protozero::pbf_reader in, void* message,
                           int depth) {
    if (depth > kMaxDepth) {
      return too_deep();
    }
    while (in.next()) {
      const Field* field = field_with_number(schema, in.tag());
      if (field == nullptr) {
        in.skip();
        continue;
      }
      OSTRAKA_ASSERT(field->owner == &schema, "a table lists a member of another message");
      OSTRAKA_TRY(read_field(*field, in, message, depth));
    }
    return {};
  }

 private:
  base::Status read_field(const Field& field, protozero::pbf_reader& in, void* message, int depth) {
    const bool has_length = in.wire_type() == pbf_wire_type::length_delimited;
    if (is_number(field) && field.shape == FieldShape::repeated && has_length) {
      return read_packed(field, in, message);
    }
    if (is_number(field) ? in.wire_type() != pbf_wire_type::varint : !has_length) {
      return base::fail(base::ErrorCode::malformed,
                        "wrong wire type for the field " + std::string(field.name));
    }
    void* value = budget_.add(field, message);
    if (value == nullptr) {
      return too_many_elements();
    }
    if (field.type == FieldType::message) {
      return read_fields(*field.schema, in.get_message(), value, depth + 1);
    }
    if (is_number(field)) {
      store_number(field, in.get_uint64(), value);
    } else {
      const protozero::data_view bytes = in.get_view();
      static_cast<std::string*>(value)->assign(bytes.data(), bytes.size());
    }
    return {};
  }

  base::Status read_packed(const Field& field, protozero::pbf_reader& in, void* message) {
    for (const std::uint64_t number : in.get_packed_uint64()) {
      void* value = budget_.add(field, message);
      if (value == nullptr) {
        return too_many_elements();
      }
      store_number(field, number, value);
    }
    return {};
  }

  ElementBudget budget_;
};

}  // namespace

void append_protobuf(const Schema& schema, const void* message, std::string& out) {
  if (out.capacity() < kInitialCapacity) {
    out.reserve(kInitialCapacity);
  }
  protozero::pbf_writer writer(out);
  write_fields(schema, message, writer, out);
}

base::Status read_protobuf(const Schema& schema, base::ByteView in, void* message) {
  try {
    return ProtobufReader(in.size()).read_fields(schema, {in.data(), in.size()}, message, 0);
  } catch (const protozero::exception& error) {
    return base::fail(base::ErrorCode::malformed, std::string("protobuf: ") + error.what());
  }
}

}  // namespace ostraka::etcd
