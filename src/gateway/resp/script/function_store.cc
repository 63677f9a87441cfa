#include "gateway/resp/script/function_store.h"

#include "base/digest/sha1.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/script/script_cache.h"
#include "gateway/resp/script/script_header.h"
#include "gateway/resp/server_info.h"
#include "storage/kv/key_count.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::uint8_t kVersion = 1;

bool is_name(base::ByteView name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  });
}

ReadLibrary refuse(std::string error) {
  return {.name = {}, .library = {}, .error = std::move(error)};
}

// The name in "#!lua name=…".
ReadLibrary read_name(base::ByteView code) {
  if (!code.starts_with("#!")) {
    return refuse("ERR Missing library metadata");
  }
  const std::vector<std::string> args = header_fields(code);
  if (!equals_ignoring_case(args.front(), "#!lua")) {
    return refuse("ERR Engine '" + args.front().substr(2, 64) + "' not found");
  }
  ReadLibrary read;
  for (const base::ByteView option : std::span(args).subspan(1)) {
    if (equals_ignoring_case(option.substr(0, 5), "name=")) {
      if (!read.name.empty()) {
        return refuse("ERR Invalid metadata value, name argument was given multiple times");
      }
      read.name = option.substr(5);
      if (!is_name(read.name)) {
        return refuse(
            "ERR Library names can only contain letters, numbers, or underscores(_) and "
            "must be at least one character long");
      }
    } else {
      return refuse("ERR Invalid metadata value given: " + std::string(option.substr(0, 64)));
    }
  }
  return read.name.empty() ? refuse("ERR Library name was not given") : read;
}

}  // namespace

std::string encode_library(const Library& library) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kVersion);
  out.bytes(library.digest);
  out.varint(library.functions.size());
  for (const port::ScriptFunction& function : library.functions) {
    out.bytes(function.name);
    out.bytes(function.description);
    out.varint(function.flags.size());
    for (const std::string& flag : function.flags) {
      out.bytes(flag);
    }
  }
  out.raw(library.code);
  return encoded;
}

std::optional<Library> decode_library(base::ByteView encoded) {
  base::Reader in(encoded);
  const bool is_known = in.u8() == kVersion;
  Library library;
  library.digest = in.bytes();
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    port::ScriptFunction& function = library.functions.emplace_back();
    function.name = in.bytes();
    function.description = in.bytes();
    for (std::uint64_t flags = in.varint(); flags > 0 && in.ok(); --flags) {
      function.flags.emplace_back(in.bytes());
    }
  }
  library.code = in.rest();
  return is_known && in.ok() ? std::optional(std::move(library)) : std::nullopt;
}

std::string library_key(base::ByteView name) { return "l" + std::string(name); }
std::string function_key(base::ByteView name) { return "f" + std::string(name); }

std::vector<kv::CountedKeys> keys_of_scripts() {
  return {{.keyspace = kScriptKeyspace},
          {.keyspace = kFunctionKeyspace, .lower = "f", .upper = "g"},
          {.keyspace = kFunctionKeyspace, .lower = "l", .upper = "m"}};
}

void add_changes(const Libraries& stored, const Libraries& wanted, codec::CommandBuilder& call) {
  const auto remove = [&call](const std::string& key) {
    call.add({.code = codec::OpCode::remove, .keyspace = kFunctionKeyspace, .key = key});
  };
  const auto set = [&call](const std::string& key, base::ByteView value) {
    call.add(
        {.code = codec::OpCode::set, .keyspace = kFunctionKeyspace, .key = key, .value = value});
  };
  const auto is_same = [](const Libraries& others, const std::string& name,
                          const Library& library) {
    const auto other = others.find(name);
    return other != others.end() && other->second == library;
  };
  for (const auto& [name, library] : stored) {
    if (!is_same(wanted, name, library)) {
      remove(library_key(name));
      for (const port::ScriptFunction& function : library.functions) {
        remove(function_key(function.name));
      }
    }
  }
  for (const auto& [name, library] : wanted) {
    if (!is_same(stored, name, library)) {
      set(library_key(name), encode_library(library));
      for (const port::ScriptFunction& function : library.functions) {
        set(function_key(function.name), name);
      }
    }
  }
  set(std::string(kVersionKey), "1");
}

ReadLibrary read_library(port::Interpreter& interpreter, base::ByteView code) {
  if (code.size() > kScriptBytesMax) {
    return refuse("ERR a library is longer than 1048576 bytes");
  }
  ReadLibrary read = read_name(code);
  if (!read.error.empty()) {
    return read;
  }
  port::ScriptLibrary library = interpreter.inspect(body_of(code));
  read.error = std::move(library.error);
  read.library = {.digest = base::sha1_hex(code),
                  .functions = std::move(library.functions),
                  .code = std::string(code)};
  return read;
}

std::string put_library(ReadLibrary read, Libraries& libraries) {
  std::size_t bytes = read.library.code.size();
  for (const auto& [name, library] : libraries) {
    if (name == read.name) {
      continue;
    }
    bytes += library.code.size();
    for (const port::ScriptFunction& function : read.library.functions) {
      if (std::ranges::any_of(library.functions, [&function](const port::ScriptFunction& other) {
            return equals_ignoring_case(other.name, function.name);
          })) {
        return "ERR Function " + function.name + " already exists";
      }
    }
  }
  if (bytes > kLibraryBytesMax) {
    return "ERR all libraries together are longer than 16777216 bytes";
  }
  libraries.insert_or_assign(std::move(read.name), std::move(read.library));
  return {};
}

base::ByteView body_of(base::ByteView code) {
  return code.substr(std::min(code.find('\n'), code.size()));
}

}  // namespace ostraka::gateway::resp
