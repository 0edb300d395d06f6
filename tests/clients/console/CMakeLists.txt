add_test(NAME console_text COMMAND ${NODE_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/text_test.mjs)
add_test(NAME console_remedies COMMAND ${NODE_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/remedies_test.mjs)
set_tests_properties(console_text console_remedies PROPERTIES LABELS unit TIMEOUT 60)

client_test(console_command_lines system 300 2 ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/command_lines_test.mjs ${PROJECT_BINARY_DIR}/bin)

# Only for scripts/test browser, which installs what it needs.
find_program(CHROMIUM_PROGRAM chromium)
if(CHROMIUM_PROGRAM AND EXISTS ${PROJECT_BINARY_DIR}/browser/node_modules/playwright-core)
  client_test(console browser 900 2 ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/console_test.mjs ${CHROMIUM_PROGRAM} ${PROJECT_BINARY_DIR}/browser)
endif()
