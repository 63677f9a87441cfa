// Test scripts written in C++. "add KEY N" adds to a number and returns the sum. "touch KEY" writes
// and then loops forever. "spin" loops without writing. "fill KEY" writes forever. "look KEY"
// returns a value and writes nothing.
#pragma once

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "port/script.h"

#include <charconv>
#include <cstdint>
#include <functional>
#include <memory>
#include <sstream>
#include <string>
#include <utility>

namespace ostraka::replica::testing {

[[nodiscard]] inline std::string script_command(base::ByteView script,
                                                model::KeyspaceId keyspace = model::KeyspaceId(1),
                                                base::ByteView key = {}) {
  codec::CommandBuilder builder;
  builder.add(
      {.code = codec::OpCode::run_script, .keyspace = keyspace, .key = key, .value = script});
  return builder.take();
}

class TestScript final : public port::ScriptRun {
 public:
  TestScript(model::KeyspaceId keyspace, const std::string& text, port::ScriptState& state)
      : keyspace_(keyspace), state_(state) {
    std::istringstream(text) >> verb_ >> key_ >> number_;
  }

  [[nodiscard]] bool advance() override {
    if (verb_ == "add") {
      std::int64_t sum = number_;
      const std::string old = get();
      std::int64_t before = 0;
      std::from_chars(old.data(), old.data() + old.size(), before);
      sum += before;
      answer_ = std::to_string(sum);
      return set(answer_) || true;
    }
    if (verb_ == "look") {
      answer_ = get();
      return true;
    }
    if (verb_ == "fill") {
      return !set(std::string(std::size_t{1} << 20, 'x'));
    }
    if (verb_ == "touch" && !state_.has_written()) {
      static_cast<void>(set("touched"));
    }
    return false;
  }
  [[nodiscard]] std::string take_answer() override { return std::move(answer_); }

 private:
  std::string get() {
    const std::string results =
        run({.code = codec::OpCode::get, .keyspace = keyspace_, .key = key_});
    codec::ResultReader reader(results);
    codec::ResultValue value;
    return reader.next(value).value_or(false) ? std::string(value.bytes) : std::string();
  }
  bool set(const std::string& value) {
    return !run({.code = codec::OpCode::set, .keyspace = keyspace_, .key = key_, .value = value})
                .empty();
  }
  std::string run(const codec::Operation& operation) {
    codec::CommandBuilder builder;
    builder.add(operation);
    std::string results;
    return state_.execute(builder.take(), results).has_value() ? results : std::string();
  }

  model::KeyspaceId keyspace_;
  port::ScriptState& state_;
  std::string verb_;
  std::string key_;
  std::int64_t number_ = 0;
  std::string answer_;
};

class TestScriptRunner final : public port::ScriptRunner {
 public:
  [[nodiscard]] std::unique_ptr<port::ScriptRun> begin(model::KeyspaceId keyspace,
                                                       base::ByteView script,
                                                       port::ScriptState& state) override {
    ++begun;
    return std::make_unique<TestScript>(keyspace, std::string(script), state);
  }

  int begun = 0;
};

}  // namespace ostraka::replica::testing
