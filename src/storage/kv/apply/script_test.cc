// Tests how a script's effects are applied from the log.
#include "codec/types/collection.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

namespace ostraka::kv::testing {
namespace {

Operation numbered(OpCode code, base::ByteView key, std::int64_t number) {
  Operation operation = op(code, key);
  operation.number = number;
  return operation;
}

std::string list_of(std::initializer_list<std::string> commands) {
  std::string list;
  for (const std::string& one : commands) {
    codec::append_item(list, one);
  }
  return list;
}

class ScriptDone : public ::testing::Test {
 protected:
  World world;
  Replica replica{world, model::ShardId(1)};
};

TEST_F(ScriptDone, DoesEachCommandByItselfAndGivesTheAnswer) {
  replica.run(op(OpCode::set, "a", "1"));
  const std::string effects = list_of({
      command({numbered(OpCode::increment, "a", 4)}),
      // A failed read-set check stops only its own command.
      command({numbered(OpCode::check_version, "a", 999), op(OpCode::set, "b", "no")}),
      command({op(OpCode::set, "c", "x"), op(OpCode::append, "c", "y")}),
  });
  EXPECT_EQ(replica.run(op(OpCode::script_done, "answer", effects)), "\"answer\"");
  EXPECT_EQ(replica.read(op(OpCode::get, "a")), "\"5\"");
  EXPECT_EQ(replica.read(op(OpCode::get, "b")), "nil");
  EXPECT_EQ(replica.read(op(OpCode::get, "c")), "\"xy\"");
}

TEST_F(ScriptDone, MayHaveDoneNothing) { EXPECT_EQ(replica.run(op(OpCode::script_done)), "\"\""); }

TEST_F(ScriptDone, ReportsWhyAScriptWasEnded) {
  Operation ended = op(OpCode::script_done, "it was killed");
  ended.flags = codec::kScriptEnded;
  EXPECT_EQ(replica.run(ended), "!script_ended");
}

TEST_F(ScriptDone, WhatNoLeaderWritesIsRefused) {
  EXPECT_EQ(replica.run(op(OpCode::run_script, "k", "text")), "!bad_arguments");
  EXPECT_EQ(replica.run(op(OpCode::script_done, "answer", "\x7f")), "!bad_arguments");
  EXPECT_EQ(replica.run(op(OpCode::script_done, "answer", list_of({"\x01\x01"}))),
            "!bad_arguments");
  // Nested scripts would allow unbounded recursion.
  const std::string inner = command({op(OpCode::script_done, "answer")});
  EXPECT_EQ(replica.run(op(OpCode::script_done, "answer", list_of({inner}))), "\"answer\"");
  EXPECT_EQ(replica.run(op(OpCode::set, "a", "1")), "ok");
}

}  // namespace
}  // namespace ostraka::kv::testing
