ostraka_module(
  NAME storage/crdt
  LAYER 1b
  SOURCES cell.cc edit.cc expiry.cc view.cc
  HEADERS cell.h edit.h expiry.h view.h
  DEPS base model codec
  TESTS cell_test.cc
  FUZZ cell_fuzz.cc)
