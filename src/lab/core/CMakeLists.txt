ostraka_module(
  NAME lab/core
  LAYER 5b
  SOURCES
    catalogue.cc
    causality.cc
    declaration.cc
    export_animation.cc
    export_json.cc
    export_listing.cc
    export_shiviz.cc
    export_svg.cc
    export_thumbnail.cc
    internal/host.cc
    internal/markup.cc
    internal/network.cc
    internal/sketch.cc
    intervention.cc
    parameters.cc
    record.cc
    value.cc
    world.cc
  HEADERS
    catalogue.h
    causality.h
    declaration.h
    export.h
    intervention.h
    parameters.h
    process.h
    record.h
    value.h
    world.h
  INTERNAL_HEADERS
    internal/host.h
    internal/markup.h
    internal/network.h
    internal/sketch.h
  DEPS base
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  TESTS
    causality_test.cc
    intervention_test.cc
    small_pictures_test.cc
    world_test.cc)
