ostraka_module(
  NAME storage/versioned
  LAYER 3a
  SOURCES terminated.cc
  HEADERS key.h record.h terminated.h version.h
  DEPS base model port
  TESTS key_test.cc
  FUZZ stored_fuzz.cc)
