# The links of all pages, and the examples of those that pages.py lists (README.md).
find_package(Python3 3.9 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  return()
endif()
set(in_python ${Python3_EXECUTABLE} -B)

kahuna_add_test(manual_links unit 300 COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/links.py ${PROJECT_SOURCE_DIR})
kahuna_add_test(manual_site unit 300 COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/site_test.py)
kahuna_add_test(manual_chart unit 300 COMMAND ${in_python} ${PROJECT_SOURCE_DIR}/tests/measurements/chart.py --check)
kahuna_add_test(manual_scale_out unit 300 COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/scale_out_test.py)

# Only for scripts/test browser, which installs what it needs.
find_program(CHROMIUM_PROGRAM chromium)
if(CHROMIUM_PROGRAM AND EXISTS ${PROJECT_BINARY_DIR}/browser/node_modules/playwright-core)
  kahuna_add_test(manual_browser browser 600
    COMMAND ${NODE_PROGRAM} ${CMAKE_CURRENT_SOURCE_DIR}/site_browser_test.mjs ${CHROMIUM_PROGRAM} ${PROJECT_BINARY_DIR}/browser)
endif()

file(GLOB pages CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/start/*.md ${PROJECT_SOURCE_DIR}/docs/guides/*.md
  ${PROJECT_SOURCE_DIR}/docs/reference/errors.md)
set(programs ${CMAKE_CURRENT_BINARY_DIR}/manual_programs.cpp)
add_custom_command(OUTPUT ${programs}
  COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/unite_programs.py ${PROJECT_SOURCE_DIR} ${programs}
  DEPENDS ${pages} ${PROJECT_SOURCE_DIR}/README.md unite_programs.py markdown.py pages.py VERBATIM)
# Like the programs of client/examples, it sees only the installed headers.
add_executable(manual_programs EXCLUDE_FROM_ALL ${programs})
target_link_libraries(manual_programs PRIVATE kahuna_client)
target_include_directories(manual_programs SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/public_headers)
add_dependencies(manual_programs public_headers)
set_target_properties(manual_programs PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

foreach(name manual manual_five_nodes)
  client_test(${name} long 1200
    ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py --bin ${PROJECT_BINARY_DIR}/bin --cpp $<TARGET_FILE:manual_programs>)
  client_test_runs(${name} manual_programs)
endforeach()

# Recipes of docs/operate. Each script names its interpreter, because only Debian's finds python3-yaml.
foreach(name addresses backup_trial compose first_run kubernetes operators zones)
  client_test(manual_${name} long 900 ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${PROJECT_BINARY_DIR}/bin)
endforeach()
client_test_runs(manual_operators conformance_check conformance_driver)
