// The interface between a gateway and a script language. The gateway (ScriptHost) knows the
// commands and the calling user. The Interpreter knows the language and enforces the limits on
// scripts.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "port/script.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace ostraka::port {

// The RESP version in which a script receives replies or returns its result.
enum class ReplyForm : std::uint8_t { resp2 = 2, resp3 = 3 };

// The services available to a running script.
class ScriptHost {
 public:
  ScriptHost() = default;
  ScriptHost(const ScriptHost&) = delete;
  ScriptHost& operator=(const ScriptHost&) = delete;
  virtual ~ScriptHost() = default;
  // Executes a command and appends its reply; an error reply begins with '-'. The arguments are
  // valid only during the call.
  virtual void call(std::span<const base::ByteView> words, ReplyForm form, std::string& reply) = 0;
  // The last call has no reply yet. The script pauses, and repeats the call when it resumes.
  [[nodiscard]] virtual bool is_waiting() const { return false; }
  [[nodiscard]] virtual bool knows(std::span<const base::ByteView> words) = 0;
  // Whether the script's user has permission to run the command, which must be known.
  [[nodiscard]] virtual bool may_call(std::span<const base::ByteView> words) = 0;
};

struct ScriptProgram {
  base::ByteView text;
  base::ByteView digest;         // SHA-1 of the client's text: 40 hexadecimal digits
  base::ByteView function = {};  // if set, `text` is a library and this function is called
  std::span<const base::ByteView> keys;
  std::span<const base::ByteView> arguments;
  ReplyForm form = ReplyForm::resp2;  // for the script's result
};

// A function that a library registers.
struct ScriptFunction {
  std::string name;
  std::string description;
  std::vector<std::string> flags;
};
struct ScriptLibrary {
  std::string error;  // empty: the library is valid
  std::vector<ScriptFunction> functions;
};

class Interpreter {
 public:
  Interpreter() = default;
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;
  virtual ~Interpreter() = default;
  // Returns the compilation error, or an empty string if the text is valid.
  [[nodiscard]] virtual std::string check(base::ByteView text) = 0;
  // Runs the top-level code of a library and returns the functions that it registers.
  [[nodiscard]] virtual ScriptLibrary inspect(base::ByteView text) = 0;
  // The program's views and the host must outlive the run. The run's result is a reply to the
  // client.
  [[nodiscard]] virtual std::unique_ptr<ScriptRun> begin(const ScriptProgram& program,
                                                         ScriptHost& host) = 0;
};

}  // namespace ostraka::port
