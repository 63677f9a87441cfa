# Tests that span several modules.

# Leaves these tests of the calling folder to scripts/test --campaign and --full, so that the
# default run stays within its time limit.
function(ostraka_full_only)
  foreach(name IN LISTS ARGN)
    if(TEST ${name})
      set_property(TEST ${name} APPEND PROPERTY LABELS full)
    endif()
  endforeach()
endfunction()

add_subdirectory(engine_contract)
add_subdirectory(redis)
add_subdirectory(process)
add_subdirectory(sim)
add_subdirectory(browser)
