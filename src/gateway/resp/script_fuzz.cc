// Fuzzes the script inputs that come from clients and other nodes: requests, answers, headers,
// function dumps and ACL files. Whatever decodes must encode again.
#include "base/assert.h"
#include "base/testing/one_of_test.h"
#include "gateway/auth/user_changes.h"
#include "gateway/auth/users.h"
#include "gateway/resp/acl/command_catalog.h"
#include "gateway/resp/script/function_dump.h"
#include "gateway/resp/script/function_store.h"
#include "gateway/resp/script/script_answer.h"
#include "gateway/resp/script/script_header.h"
#include "gateway/resp/script/script_request.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace {

using namespace ostraka;
using namespace ostraka::gateway::resp;

void request(base::ByteView input) {
  const auto read = decode_script_request(input);
  if (read.has_value()) {
    const std::string encoded = encode_script_request(*read);
    const auto again = decode_script_request(encoded);
    OSTRAKA_ASSERT(again.has_value() && encode_script_request(*again) == encoded,
                   "a request has one form");
  }
}

void answer(base::ByteView input) {
  const auto read = read_transaction_answer(input);
  OSTRAKA_ASSERT(!read || read->replies.size() <= input.size(), "a reply takes a byte at least");
}

void header(base::ByteView input) {
  const ScriptHeader read = read_script_header(input);
  OSTRAKA_ASSERT(!read.error.empty() || input.ends_with(read.body), "the body is what is left");
}

void library(base::ByteView input) {
  if (const auto read = decode_library(input)) {
    OSTRAKA_ASSERT(decode_library(encode_library(*read)) == read, "a library has one form");
  }
}

// The checksum rejects almost all random input, so the input is also used as the dump's content.
void dump(base::ByteView input) {
  static_cast<void>(read_function_dump(input));
  const std::vector<std::string> codes = {std::string(input)};
  OSTRAKA_ASSERT(read_function_dump(dump_functions({input})) == codes, "a dump has all of it");
}

std::string lines_of(const gateway::auth::Users& users) {
  std::string lines;
  for (const auto& [name, user] : users.all()) {
    lines.append(gateway::auth::describe_user(*user)).append("\n");
  }
  return lines;
}

void users(base::ByteView input) {
  gateway::auth::Users read(command_catalog());
  if (read.load(input).has_value()) {
    const std::string lines = lines_of(read);
    gateway::auth::Users again(command_catalog());
    OSTRAKA_ASSERT(again.load(lines).has_value() && lines_of(again) == lines,
                   "what is shown of users gives the same ones");
  }
  gateway::auth::UserRules stored;
  if (gateway::auth::apply_changes(command_catalog(), input, stored).has_value()) {
    gateway::auth::Users followed(command_catalog());
    followed.follow(stored, /*closes_changed=*/false);
    for (const auto& [name, rules] : stored) {
      OSTRAKA_ASSERT(followed.find(name)->is_on == rules.starts_with("on"),
                     "stored rules can be read");
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size, {request, answer, header, library, dump, users});
}
