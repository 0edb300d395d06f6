# Generates the parser of scripts, and adds it to the library core_script.
find_package(BISON 3.8)
if(NOT BISON_FOUND)
  message(FATAL_ERROR "The parser of scripts needs bison 3.8 or later. Install the package bison.")
endif()

set(script_grammar ${PROJECT_SOURCE_DIR}/core/script/grammar.y)
set(script_parser ${PROJECT_BINARY_DIR}/script_parser.cpp)
add_custom_command(OUTPUT ${script_parser}
  COMMAND ${BISON_EXECUTABLE} -Wall --output=${script_parser} ${script_grammar}
  DEPENDS ${script_grammar} VERBATIM)
# Its macros and global names must not reach other files.
set_source_files_properties(${script_parser} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(kahuna_core_script PRIVATE ${script_parser})
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  target_sources(kahuna_planted_core_script PRIVATE ${script_parser})
  # With make, both libraries would otherwise write the file at the same time.
  add_custom_target(script_parser DEPENDS ${script_parser})
  add_dependencies(kahuna_core_script script_parser)
  add_dependencies(kahuna_planted_core_script script_parser)
endif()
