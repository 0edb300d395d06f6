add_test(NAME console_text COMMAND ${NODE_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/text_test.mjs)
set_tests_properties(console_text PROPERTIES LABELS unit TIMEOUT 60)

add_test(NAME console_command_lines COMMAND ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/command_lines_test.mjs ${PROJECT_BINARY_DIR}/bin)
set_tests_properties(console_command_lines PROPERTIES LABELS system TIMEOUT 300 PROCESSORS 2)

# Only for scripts/test browser, which installs what it needs.
find_program(CHROMIUM_PROGRAM chromium)
if(CHROMIUM_PROGRAM AND EXISTS ${PROJECT_BINARY_DIR}/browser/node_modules/playwright-core)
  add_test(NAME console COMMAND ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/console_test.mjs ${CHROMIUM_PROGRAM} ${PROJECT_BINARY_DIR}/browser)
  set_tests_properties(console PROPERTIES LABELS browser TIMEOUT 600 PROCESSORS 2)
endif()
