ostraka_module(
  NAME crdt
  LAYER 1b
  SOURCES cell.cc edit.cc view.cc
  HEADERS cell.h edit.h view.h
  DEPS base model codec
  TESTS cell_test.cc
  FUZZ cell_fuzz.cc)
