#include "gateway/resp/script/stored_code.h"

#include "gateway/resp/script/function_store.h"
#include "gateway/resp/script/script_cache.h"
#include "storage/kv/dump.h"

#include <optional>
#include <utility>

namespace ostraka::gateway::resp {

base::Result<std::vector<std::string>> libraries_in(kv::Dump& dump) {
  OSTRAKA_ASSIGN(auto libraries, dump.strings(kFunctionKeyspace, library_key({})));
  for (std::string& stored : libraries) {
    std::optional<Library> library = decode_library(stored);
    if (!library.has_value()) {
      return base::fail(base::ErrorCode::corruption, "a library of functions");
    }
    stored = std::move(library->code);
  }
  return libraries;
}

base::Result<std::vector<std::string>> scripts_in(kv::Dump& dump) {
  return dump.strings(kScriptKeyspace, {});
}

}  // namespace ostraka::gateway::resp
