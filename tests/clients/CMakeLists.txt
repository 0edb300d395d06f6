# Clients in other languages and the console. Each test starts a cluster, and kills its nodes.
find_package(Python3 3.9 COMPONENTS Interpreter)
find_program(NODE_PROGRAM NAMES node nodejs)
if(NOT Python3_FOUND)
  return()
endif()
# Runs a Python program that may import the modules of this folder.
set(in_python ${CMAKE_COMMAND} -E env PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR} PYTHONDONTWRITEBYTECODE=1 ${Python3_EXECUTABLE})
add_subdirectory(python)
add_subdirectory(conformance)
if(NOT NODE_PROGRAM)
  return()
endif()
set(in_node ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/in_node.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin ${NODE_PROGRAM})
add_subdirectory(javascript)
add_subdirectory(console)
add_test(NAME client_examples
  COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin ${NODE_PROGRAM})
set_tests_properties(client_examples PROPERTIES LABELS system TIMEOUT 300 COST 300 PROCESSORS 3)
