ostraka_module(
  NAME cli/lab
  LAYER 5c
  SOURCES
    check_command.cc
    check_sessions.cc
    check_transactions.cc
    commands.cc
    history_jsonl.cc
    output_files.cc
    lab_command.cc
    placement_sim.cc
    sim_command.cc
    transactions_jsonl.cc
  HEADERS check_command.h check_sessions.h check_transactions.h commands.h history_jsonl.h
          placement_sim.h
          sim_command.h transactions_jsonl.h
  INTERNAL_HEADERS output_files.h
  DEPS base sim/check cli gateway/http lab/core lab/protocols lab/web platform/net
       cluster/placement protocol/engines sim
  TESTS commands_test.cc history_jsonl_test.cc transactions_jsonl_test.cc
  FUZZ history_fuzz.cc transactions_fuzz.cc
  EXTERNAL fmt::fmt CLI11::CLI11 nlohmann_json::nlohmann_json)

ostraka_binary(NAME ostraka-lab MODULE cli/lab SOURCES main.cc EXTERNAL ostraka_allocator)
