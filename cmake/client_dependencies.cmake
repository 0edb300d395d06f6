# Finds the Debian packages that the client library needs besides OpenSSL and threads. Installed with it, for
# find_package(kahuna). May be included several times. Sets kahuna_missing to what is missing and how to install it, or to "".
set(kahuna_missing "")

# Debian's libcaf-dev has neither a CMake package nor a pkg-config file.
find_path(CAF_INCLUDE_DIR caf/all.hpp)
find_library(CAF_LIBRARY_core caf_core)
find_library(CAF_LIBRARY_io caf_io)
set(caf_version_line "none")
if(EXISTS "${CAF_INCLUDE_DIR}/caf/config.hpp" AND CAF_LIBRARY_core AND CAF_LIBRARY_io)
  file(STRINGS "${CAF_INCLUDE_DIR}/caf/config.hpp" caf_version_line REGEX "#define CAF_VERSION [0-9]+")
endif()
if(NOT caf_version_line MATCHES "CAF_VERSION 1706")
  set(kahuna_missing "CAF 0.17.6 is needed: apt install libcaf-dev on Debian 12 or 13. Found: ${caf_version_line}")
elseif(NOT TARGET CAF::core)
  foreach(component core io)
    add_library(CAF::${component} UNKNOWN IMPORTED)
    set_target_properties(CAF::${component} PROPERTIES
      IMPORTED_LOCATION "${CAF_LIBRARY_${component}}"
      INTERFACE_INCLUDE_DIRECTORIES "${CAF_INCLUDE_DIR}")
  endforeach()
  set_property(TARGET CAF::core PROPERTY INTERFACE_LINK_LIBRARIES Threads::Threads)
  set_property(TARGET CAF::io PROPERTY INTERFACE_LINK_LIBRARIES CAF::core)
endif()

# Clang builds with GCC's standard library, so the library's version covers both compilers.
include(CheckSourceCompiles)
check_source_compiles(CXX "#include <cstddef>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}" KAHUNA_HAS_GCC_16)
if(NOT KAHUNA_HAS_GCC_16)
  string(CONCAT kahuna_missing "${CMAKE_CXX_COMPILER} is older than GCC 16, or uses an older GCC's standard library. "
    "Put GCC 16 or later first in the PATH, unset CXX if it names another compiler, and delete ${CMAKE_BINARY_DIR}.")
endif()

# Imports a library without a CMake package: finds its header, and links it by name. The header may be in the subfolder FOLDER.
function(kahuna_import name header)
  cmake_parse_arguments(arg "" "FOLDER" "LIBRARIES;DEFINITIONS" ${ARGN})
  if(TARGET ${name})
    return()
  endif()
  string(MAKE_C_IDENTIFIER ${name}_INCLUDE_DIR directory)
  find_path(${directory} ${header} PATH_SUFFIXES ${arg_FOLDER})
  if(NOT ${directory})
    set(kahuna_missing "${header} is missing; docs/reference/cpp.md names the packages that the client library needs, and scripts/run installs all" PARENT_SCOPE)
    return()
  endif()
  add_library(${name} INTERFACE IMPORTED)
  target_include_directories(${name} SYSTEM INTERFACE ${${directory}})
  target_link_libraries(${name} INTERFACE ${arg_LIBRARIES})
  target_compile_definitions(${name} INTERFACE ${arg_DEFINITIONS})
endfunction()

# Headers only.
kahuna_import(kahuna::boost_serialization boost/serialization/version.hpp)
