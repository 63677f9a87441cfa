ostraka_module(
  NAME protocol/engines
  LAYER 1b
  SOURCES engines.cc
  HEADERS engines.h
  DEPS protocol/primary_backup protocol/core protocol/multi_paxos protocol/raft protocol/zab
  TESTS engines_test.cc)
