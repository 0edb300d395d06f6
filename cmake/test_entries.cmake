# Makes the entries of CTest. scripts/test builds the targets that have the names of the tests that it runs.

# The tests that the table of guarantees.md names. It omits their prefix `system_`.
set(guarantees ${PROJECT_SOURCE_DIR}/docs/start/guarantees.md)
set(costs ${PROJECT_SOURCE_DIR}/tests/costs.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${guarantees} ${costs})
file(READ ${guarantees} text)
string(REGEX MATCH "\\| Promise \\|.*" text "${text}")
string(REGEX MATCHALL "`[a-z0-9_]+`" kahuna_promised_tests "${text}")
list(TRANSFORM kahuna_promised_tests REPLACE "`" "")

file(STRINGS ${costs} lines REGEX "^[a-z]")
foreach(line ${lines})
  string(REGEX MATCHALL "[^ ]+" fields ${line})
  list(POP_FRONT fields name)
  set(kahuna_cost_of_${name} ${fields})
endforeach()

# kahuna_add_test(NAME LABEL TIMEOUT [SOURCES…] COMMAND…). TIMEOUT is in seconds, and only ends a test that hangs.
#
# The test also gets the label `promise` if guarantees.md names it, and `timing` if one of its SOURCES can assert times. It counts as
# one of CTest's processors for each tenth of a core that it uses. Long tests begin first, so that none of them is left at the end.
function(kahuna_add_test name labels timeout)
  cmake_parse_arguments(PARSE_ARGV 3 arg "" "" "SOURCES;COMMAND")
  string(REGEX REPLACE "^system_" "" short_name ${name})
  if(short_name IN_LIST kahuna_promised_tests)
    list(APPEND labels promise)
  endif()
  foreach(source ${arg_SOURCES})
    file(STRINGS ${source} found REGEX "time_limit|timeLimit|asserts_times|ASSERTS_TIMES")
    if(found)
      list(APPEND labels timing)
      break()
    endif()
  endforeach()

  # A test that has not been weighed counts as a whole core.
  set(seconds 60)
  set(tenths 10)
  if(DEFINED kahuna_cost_of_${name})
    list(GET kahuna_cost_of_${name} 0 seconds)
    list(GET kahuna_cost_of_${name} 1 tenths)
  endif()
  add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/run_test.py ${PROJECT_BINARY_DIR}/results ${name} ${arg_COMMAND})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${timeout} COST ${seconds} PROCESSORS ${tenths}
    SKIP_RETURN_CODE 77 SKIP_REGULAR_EXPRESSION "\nOK \\(skipped=")
endfunction()
