# The links of all pages, and the examples of those that pages.py lists (README.md).
find_package(Python3 3.9 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  return()
endif()
set(in_python ${Python3_EXECUTABLE} -B)

add_test(NAME manual_links COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/links.py ${PROJECT_SOURCE_DIR})
add_test(NAME manual_site COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/site_test.py)
add_test(NAME manual_chart COMMAND ${in_python} ${PROJECT_SOURCE_DIR}/cli/bench/chart.py --check)
add_test(NAME manual_scale_out COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/scale_out_test.py)
set_tests_properties(manual_links manual_chart manual_scale_out PROPERTIES LABELS unit TIMEOUT 60)
set_tests_properties(manual_site PROPERTIES LABELS unit TIMEOUT 300)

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
  client_test(${name} long 900 2
    ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py --bin ${PROJECT_BINARY_DIR}/bin --cpp $<TARGET_FILE:manual_programs>)
  add_dependencies(${name} manual_programs)
endforeach()

# Recipes of docs/operate. Each script names its interpreter, because only Debian's finds python3-yaml.
foreach(name addresses backup_trial compose kubernetes operators zones)
  add_custom_target(manual_${name})
  add_dependencies(manual_${name} kahuna-node kahuna-cli)
  add_test(NAME manual_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(manual_${name} PROPERTIES LABELS long TIMEOUT 600 PROCESSORS 2 SKIP_RETURN_CODE 77
    ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endforeach()
add_dependencies(manual_operators conformance_check conformance_driver)
