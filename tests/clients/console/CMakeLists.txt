# Only for scripts/test browser, which installs what it needs.
find_program(CHROMIUM_PROGRAM chromium)
if(CHROMIUM_PROGRAM AND EXISTS ${PROJECT_BINARY_DIR}/browser/node_modules/playwright-core)
  add_test(NAME console COMMAND ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/console_test.mjs ${CHROMIUM_PROGRAM} ${PROJECT_BINARY_DIR}/browser)
  set_tests_properties(console PROPERTIES LABELS browser TIMEOUT 300 PROCESSORS 2)
endif()
