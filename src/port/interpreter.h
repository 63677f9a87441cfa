// The language that scripts are written in. A gateway knows commands, and who asked; whoever
// implements this knows the language, and keeps what scripts do within bounds.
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

// Versions of the Redis protocol, which is how replies reach a script and its answer leaves it.
enum class ReplyForm : std::uint8_t { resp2 = 2, resp3 = 3 };

// What a script that runs can ask for.
class ScriptHost {
 public:
  ScriptHost() = default;
  ScriptHost(const ScriptHost&) = delete;
  ScriptHost& operator=(const ScriptHost&) = delete;
  virtual ~ScriptHost() = default;
  // Carries a command out and appends its reply; an error begins with '-'. The words live during
  // the call only.
  virtual void call(std::span<const base::ByteView> words, ReplyForm form, std::string& reply) = 0;
  // The last call has no reply yet. The script pauses, and makes it again when it goes on.
  [[nodiscard]] virtual bool is_waiting() const { return false; }
  [[nodiscard]] virtual bool knows(std::span<const base::ByteView> words) = 0;
  // Of a command that it knows: whether the user of the script has the rights for it.
  [[nodiscard]] virtual bool may_call(std::span<const base::ByteView> words) = 0;
};

struct ScriptProgram {
  base::ByteView text;
  base::ByteView digest;         // SHA-1 of what the client sent: 40 hexadecimal digits
  base::ByteView function = {};  // not empty: the text is a library, and this one of it is called
  std::span<const base::ByteView> keys;
  std::span<const base::ByteView> arguments;
  ReplyForm form = ReplyForm::resp2;  // of the answer
};

// What a library registers.
struct ScriptFunction {
  std::string name;
  std::string description;
  std::vector<std::string> flags;
};
struct ScriptLibrary {
  std::string error;  // empty: it can be used
  std::vector<ScriptFunction> functions;
};

class Interpreter {
 public:
  Interpreter() = default;
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;
  virtual ~Interpreter() = default;
  // Why the text is no program; empty: it is one.
  [[nodiscard]] virtual std::string check(base::ByteView text) = 0;
  // Runs what the text of a library does when it is loaded.
  [[nodiscard]] virtual ScriptLibrary inspect(base::ByteView text) = 0;
  // The program's views and the host outlive the run. The answer is a reply to the client.
  [[nodiscard]] virtual std::unique_ptr<ScriptRun> begin(const ScriptProgram& program,
                                                         ScriptHost& host) = 0;
};

}  // namespace ostraka::port
