foreach(name text remedies)
  kahuna_add_test(console_${name} unit 300 COMMAND ${NODE_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.mjs)
endforeach()

client_test(console_command_lines system 600 ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/command_lines_test.mjs ${PROJECT_BINARY_DIR}/bin)

# Only for scripts/test browser, which installs what it needs.
find_program(CHROMIUM_PROGRAM chromium)
if(CHROMIUM_PROGRAM AND EXISTS ${PROJECT_BINARY_DIR}/browser/node_modules/playwright-core)
  client_test(console browser 1200 ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/console_test.mjs ${CHROMIUM_PROGRAM} ${PROJECT_BINARY_DIR}/browser)
endif()
