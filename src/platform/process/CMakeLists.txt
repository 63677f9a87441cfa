ostraka_module(
  NAME platform/process
  LAYER 2
  SOURCES spawn.cc
  HEADERS spawn.h)
