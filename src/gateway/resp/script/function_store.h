// Libraries of functions as the home shard keeps them, for every node.
//
// Three kinds of rows in one keyspace: `l` + name -> the library, `f` + function -> the name of its
// library, `v` -> written with every change, so that a change can be made under a guard.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "port/interpreter.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

inline constexpr model::KeyspaceId kFunctionKeyspace = model::KeyspaceId(0xffff'0004U);
// Of all libraries together.
inline constexpr std::size_t kLibraryBytesMax = std::size_t{16} << 20;

struct Library {
  std::string digest;  // of the code
  std::vector<port::ScriptFunction> functions;
  std::string code;  // as the client sent it
  friend bool operator==(const Library& a, const Library& b) { return a.code == b.code; }
};
using Libraries = std::map<std::string, Library, std::less<>>;  // by name

[[nodiscard]] std::string encode_library(const Library& library);
[[nodiscard]] std::optional<Library> decode_library(base::ByteView encoded);

[[nodiscard]] std::string library_key(base::ByteView name);
[[nodiscard]] std::string function_key(base::ByteView name);
inline constexpr base::ByteView kVersionKey = "v";

// What turns the stored libraries into the wanted ones.
void add_changes(const Libraries& stored, const Libraries& wanted, codec::CommandBuilder& call);

// The library that the code is, with its name; or why it is none. Runs it.
struct ReadLibrary {
  std::string name;
  Library library;
  std::string error;  // empty: it can be used
};
[[nodiscard]] ReadLibrary read_library(port::Interpreter& interpreter, base::ByteView code);
// Puts it among the others; the error when one of its functions is in another library.
[[nodiscard]] std::string put_library(ReadLibrary read, Libraries& libraries);
// The code without its first line; lines keep their numbers.
[[nodiscard]] base::ByteView body_of(base::ByteView code);

}  // namespace ostraka::gateway::resp
