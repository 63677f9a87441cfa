# Tests that span several modules.
add_subdirectory(engine_contract)
add_subdirectory(redis)
add_subdirectory(process)
add_subdirectory(sim)
add_subdirectory(browser)
