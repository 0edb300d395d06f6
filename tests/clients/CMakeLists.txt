# Clients in other languages and the console. Each test starts a cluster, and kills its nodes.
find_package(Python3 3.9 COMPONENTS Interpreter)
find_program(NODE_PROGRAM NAMES node nodejs)
if(NOT Python3_FOUND)
  return()
endif()
# Runs a Python program that may import the modules of this folder.
set(in_python ${CMAKE_COMMAND} -E env PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR} PYTHONDONTWRITEBYTECODE=1 ${Python3_EXECUTABLE})

# client_test(NAME LABEL TIMEOUT COMMAND… [SOURCES…]): a test, and the target of that name, which builds the programs for it. SOURCES are
# patterns for the files with its cases, besides those in COMMAND. Tests of the default run and of the client libraries get slow
# elections, so that a busy machine changes no leader. A test whose name ends with _five_nodes runs on five nodes.
# The label `scripted` says that the test needs no compiled program but those in KAHUNA_BIN.
function(client_test name label timeout)
  cmake_parse_arguments(PARSE_ARGV 3 arg "" "" "SOURCES")
  set(scripts ${arg_UNPARSED_ARGUMENTS})
  list(FILTER scripts INCLUDE REGEX "^/.*\\.(py|mjs)$")
  if(arg_SOURCES)
    file(GLOB cases ${arg_SOURCES})
    list(APPEND scripts ${cases})
  endif()
  add_custom_target(${name})
  add_dependencies(${name} kahuna-node kahuna-cli)
  kahuna_add_test(${name} "${label};scripted" ${timeout} SOURCES ${scripts} COMMAND ${arg_UNPARSED_ARGUMENTS})
  set_property(TEST ${name} PROPERTY ENVIRONMENT KAHUNA_BIN_WITH_HOOKS=undeclared)
  if(label STREQUAL "system" OR name MATCHES "^client_(python|javascript)")
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT TEST_ELECTION_TIMEOUT_MS=3000)
  endif()
  if(name MATCHES "_five_nodes$")
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT KAHUNA_TEST_NODES=5)
  endif()
endfunction()

# client_test_runs(NAME TARGET…): the test also runs these programs, or those with test hooks.
function(client_test_runs name)
  add_dependencies(${name} ${ARGN})
  get_property(labels TEST ${name} PROPERTY LABELS)
  list(REMOVE_ITEM labels scripted)
  set_property(TEST ${name} PROPERTY LABELS ${labels})
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT_MODIFICATION KAHUNA_BIN_WITH_HOOKS=set:$<$<CONFIG:Debug>:${PROJECT_BINARY_DIR}/bin>)
endfunction()

client_test(client_temporary system 600 ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/temporary_test.py ${PROJECT_BINARY_DIR}/bin)
client_test(client_safe_defaults system 600 ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/safe_defaults_test.py ${PROJECT_BINARY_DIR}/bin)
client_test(client_one_moment_five_nodes long 900 ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/one_moment_test.py ${PROJECT_BINARY_DIR}/bin)
foreach(name client_recipes client_recipes_five_nodes)
  client_test(${name} long 1200 ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/recipes_test.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin)
endforeach()

add_subdirectory(python)
add_subdirectory(jobs)
add_subdirectory(conformance)
if(NOT NODE_PROGRAM)
  return()
endif()
set(in_node ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/in_node.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin ${NODE_PROGRAM})
add_subdirectory(javascript)
add_subdirectory(console)
client_test(client_examples long 600
  ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin ${NODE_PROGRAM})
