ostraka_module(
  NAME platform/engine_write
  LAYER 2
  SOURCES deferred_write.cc
  HEADERS deferred_write.h
  DEPS base model port
  TESTS deferred_write_test.cc)
