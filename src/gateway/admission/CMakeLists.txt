ostraka_module(
  NAME gateway/admission
  LAYER 4a
  SOURCES admission.cc concurrency_limit.cc keyspace_account.cc usage.cc
  HEADERS admission.h concurrency_limit.h keyspace_account.h token_bucket.h usage.h
  DEPS base model port
  TESTS admission_test.cc
  TEST_DEPS platform/sim_ports)
