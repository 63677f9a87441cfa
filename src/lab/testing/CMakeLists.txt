# Test helpers shared by several modules; not part of the program.
ostraka_module(
  NAME lab/testing
  LAYER 5b
  SOURCES record_rules.cc
  HEADERS record_rules.h
  DEPS base
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  TESTS record_rules_test.cc)
