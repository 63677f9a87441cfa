ostraka_module(
  NAME gateway/http
  LAYER 4b
  SOURCES
    internal/connection.cc
    server.cc
  HEADERS
    server.h
  INTERNAL_HEADERS
    internal/connection.h
  DEPS base model port codec gateway/memory
  TESTS
    server_test.cc
  TEST_DEPS platform/net)
