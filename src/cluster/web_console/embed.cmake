# Writes the files in FILES to the C++ source OUTPUT, as the table that pages.h declares.
set(entries "")
foreach(path IN LISTS FILES)
  get_filename_component(name ${path} NAME)
  file(READ ${path} text)
  string(APPEND entries "      {\"${name}\", R\"console_asset(${text})console_asset\"},\n")
endforeach()
file(WRITE ${OUTPUT} "// Generated from web/console.
#include \"cluster/web_console/pages.h\"

#include <array>

namespace ostraka::web_console {

std::span<const Asset> all_assets() {
  static const auto kAll = std::to_array<Asset>({
${entries}  });
  return kAll;
}

}  // namespace ostraka::web_console
")
