ostraka_module(
  NAME gateway/auth
  LAYER 4a
  SOURCES acl_log.cc permissions.cc users.cc
  HEADERS acl_log.h command_catalog.h permissions.h users.h
  DEPS base
  EXTERNAL fmt::fmt
  TESTS permissions_test.cc)
