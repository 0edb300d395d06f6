include(${kahuna_cmake}/test_entries.cmake)

# Each group of suites is a program, because a CAF filter that matches nothing passes.
add_library(test_main OBJECT support/test_main.cpp)
target_link_libraries(test_main PRIVATE kahuna_options CAF::core)

# Two more sets of precompiled headers (cmake/targets.cmake).
set(kahuna_headers_test ${kahuna_headers_api} ${CMAKE_CURRENT_SOURCE_DIR}/support/precompiled_test.hpp)
set(kahuna_headers_client_test ${kahuna_headers_client} ${CMAKE_CURRENT_SOURCE_DIR}/support/precompiled_test.hpp)

# unite_tests(VARIABLE PROGRAM): replaces the tests in the list VARIABLE by united files, which compile in half the time.
# cmake/unite_tests.cmake writes them.
function(unite_tests variable program)
  set(sources)
  set(piece)
  set(size 0)
  set(count 0)
  foreach(source ${${variable}} END)
    get_source_file_property(is_alone ${source} SKIP_UNITY_BUILD_INCLUSION)
    if(source MATCHES "_test\\.cpp$" AND NOT is_alone)
      get_filename_component(source ${source} ABSOLUTE)
      file(SIZE ${source} source_size)
      math(EXPR size "${size} + ${source_size}")
      list(APPEND piece ${source})
    elseif(NOT source STREQUAL END)
      list(APPEND sources ${source})
    endif()
    # Some 30 s of compiling.
    if(piece AND (size GREATER 100000 OR source STREQUAL END))
      set(united ${CMAKE_CURRENT_BINARY_DIR}/united/${program}_${count}.cpp)
      list(JOIN piece "|" files)
      add_custom_command(OUTPUT ${united}
        COMMAND ${CMAKE_COMMAND} -DOUTPUT=${united} "-DFILES=${files}" -P ${PROJECT_SOURCE_DIR}/cmake/unite_tests.cmake
        DEPENDS ${piece} ${PROJECT_SOURCE_DIR}/cmake/unite_tests.cmake VERBATIM)
      list(APPEND sources ${united})
      math(EXPR count "${count} + 1")
      set(piece)
      set(size 0)
    endif()
  endforeach()
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# kahuna_test(NAME SOURCES… DEPENDS… [LABELS…] [TIMEOUT s] [PRECOMPILE set]): a program of suites and its CTest entry. TIMEOUT is ample
# for two idle cores; the program is ended after five times that, or fifteen times under a sanitizer.
function(kahuna_test name)
  cmake_parse_arguments(arg "" "TIMEOUT;PRECOMPILE" "SOURCES;DEPENDS;LINK;LABELS" ${ARGN})
  kahuna_test_program(${name} ${ARGN})
  kahuna_test_entry(${name} "${arg_TIMEOUT}" "${arg_LABELS}")
endfunction()

# The program alone.
function(kahuna_test_program name)
  cmake_parse_arguments(arg "" "TIMEOUT;PRECOMPILE" "SOURCES;DEPENDS;LINK;LABELS" ${ARGN})
  if(KAHUNA_UNITY STREQUAL "ALL")
    unite_tests(arg_SOURCES ${name})
  endif()
  add_executable(${name} ${arg_SOURCES} $<TARGET_OBJECTS:test_main>)
  list(TRANSFORM arg_DEPENDS PREPEND kahuna_)
  target_link_libraries(${name} PRIVATE kahuna_options CAF::core ${arg_DEPENDS} ${arg_LINK})
  if(NOT arg_PRECOMPILE)
    set(arg_PRECOMPILE test)
  endif()
  kahuna_precompile(${name} ${arg_PRECOMPILE})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endfunction()

# The CTest entry alone, for the program of the same name or PROGRAM, with further ARGUMENTS. SOURCES go to kahuna_add_test().
function(kahuna_test_entry name timeout labels)
  cmake_parse_arguments(arg "" "PROGRAM" "ARGUMENTS;SOURCES" ${ARGN})
  if(NOT arg_PROGRAM)
    set(arg_PROGRAM ${name})
  endif()
  if(NOT timeout)
    set(timeout 60)
  endif()
  math(EXPR timeout "5 * ${timeout}")
  if(KAHUNA_SANITIZE)
    math(EXPR timeout "3 * ${timeout}")
  endif()
  math(EXPR ctest_timeout "${timeout} + 10")
  kahuna_add_test(${name} "${labels}" ${ctest_timeout} SOURCES ${arg_SOURCES}
    COMMAND ${CMAKE_SOURCE_DIR}/tests/run_suite.sh ${CMAKE_BINARY_DIR}/tests/${arg_PROGRAM} -r ${timeout} ${arg_ARGUMENTS})
endfunction()

# The checkers of histories, compiled once. A program that uses a checker links the libraries that this checker needs.
file(GLOB checker_sources CONFIGURE_DEPENDS checkers/*.cpp)
add_library(kahuna_checkers STATIC ${checker_sources})
target_link_libraries(kahuna_checkers PUBLIC kahuna_options)
kahuna_precompile(kahuna_checkers api OPTIMIZED)

foreach(folder fuzz unit scenario sim actor system clients manual limits migration redis)
  add_subdirectory(${folder})
endforeach()

kahuna_add_test(version unit 60 COMMAND ${PROJECT_SOURCE_DIR}/scripts/version)
kahuna_add_test(checks unit 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/checks_test.py)

# scripts/test unpacks promtool there.
kahuna_add_test(monitoring_rules long 900
  COMMAND ${PROJECT_SOURCE_DIR}/tests/package/check_monitoring.py ${PROJECT_SOURCE_DIR}/build/prometheus/usr/bin/promtool)
