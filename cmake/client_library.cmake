# Provides the client library to other programs: the target kahuna::client, and #include <kahuna/client/client.hpp>.
include(${CMAKE_CURRENT_LIST_DIR}/public_headers.cmake)
add_library(kahuna::client ALIAS kahuna_client)

set(public_headers ${PROJECT_BINARY_DIR}/public_headers)
kahuna_copy_public_headers(${PROJECT_SOURCE_DIR} ${public_headers} headers)
list(TRANSFORM headers PREPEND ${PROJECT_SOURCE_DIR}/)
if(PROJECT_IS_TOP_LEVEL)
  # The examples use the library like other programs.
  add_custom_command(OUTPUT ${public_headers}.stamp
    COMMAND ${CMAKE_COMMAND} -D SOURCE=${PROJECT_SOURCE_DIR} -D DESTINATION=${public_headers} -P ${CMAKE_CURRENT_LIST_DIR}/public_headers.cmake
    COMMAND ${CMAKE_COMMAND} -E touch ${public_headers}.stamp
    DEPENDS ${headers} VERBATIM)
  add_custom_target(public_headers DEPENDS ${public_headers}.stamp)
else()
  # For FetchContent or add_subdirectory; install.cmake is for find_package.
  set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL ON)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${headers})
  target_include_directories(kahuna_client SYSTEM INTERFACE ${public_headers})
  target_compile_features(kahuna_client INTERFACE cxx_std_23)
endif()

# Installed files.
set(client_libraries ${kahuna_libraries})
# Other compilers cannot read gcc's intermediate code, so these libraries also need machine code.
if(KAHUNA_PROFILE STREQUAL "USE")
  set_property(TARGET ${client_libraries} APPEND PROPERTY COMPILE_OPTIONS -ffat-lto-objects)
endif()
