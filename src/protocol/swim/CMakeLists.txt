ostraka_module(
  NAME protocol/swim
  LAYER 1a
  SOURCES phi_accrual.cc swim.cc view.cc wire.cc
  HEADERS phi_accrual.h swim.h types.h view.h wire.h
  DEPS base model
  TESTS faults_test.cc group_test.h paper_test.cc wire_test.cc
  FUZZ packet_fuzz.cc)
