# The viewer is compiled into the program, so every file of web/lab that the page needs is listed
# here. index.html comes first, and a module comes after its imports (web/lab/README.md).
set(files
    index.html
    lab.css
    diagram.css
    types.js
    dom.js
    link.js
    words.js
    logs.js
    run.js
    folds.js
    opening.js
    site.js
    playback.js
    layout.js
    cells.js
    diagram.js
    plots.js
    markdown.js
    menu.js
    forks.js
    panels.js
    tour.js
    exports.js
    start.js
    keys.js
    controls.js
    stage.js
    main.js)
set(entries "")
foreach(name IN LISTS files)
  set(file ${CMAKE_SOURCE_DIR}/web/lab/${name})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  string(APPEND entries "      {\"${name}\", R\"lab_asset(${text})lab_asset\"},\n")
endforeach()
set(generated ${CMAKE_CURRENT_BINARY_DIR}/web_assets.cc)
file(CONFIGURE OUTPUT ${generated} @ONLY CONTENT "// Generated from web/lab.
#include \"lab/web/assets.h\"

#include <array>

namespace ostraka::lab {

std::span<const Asset> all_assets() {
  static const auto kAll = std::to_array<Asset>({
@entries@  });
  return kAll;
}

}  // namespace ostraka::lab
")

ostraka_module(
  NAME lab/web
  LAYER 5b
  SOURCES
    api.cc
    assets.cc
    site.cc
    static_site.cc
  HEADERS
    api.h
    assets.h
    site.h
    static_site.h
  DEPS base gateway/http lab/core
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  TESTS
    api_test.cc
    site_test.cc
    static_site_test.cc
  TEST_DEPS platform/net lab/protocols port)
target_sources(ostraka_lab_web PRIVATE ${generated})
