ostraka_module(
  NAME gateway/auth
  LAYER 4a
  SOURCES acl_log.cc database_rules.cc permissions.cc user_changes.cc users.cc
  HEADERS acl_log.h audit.h command_catalog.h database_rules.h permissions.h user_changes.h
          user_store.h users.h
  DEPS base
  EXTERNAL fmt::fmt
  TESTS permissions_test.cc)
