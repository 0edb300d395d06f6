# The system's C++ libraries may be older than the compiler, so the programs look for them in the compiler's folders first. The
# packages give another run path, and carry their own copies.
separate_arguments(toolchain_flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
foreach(library libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${toolchain_flags} -print-file-name=${library}
    OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${path} path)
  cmake_path(GET path PARENT_PATH folder)
  list(APPEND CMAKE_BUILD_RPATH ${folder})
endforeach()
list(REMOVE_DUPLICATES CMAKE_BUILD_RPATH)
if(NOT DEFINED CMAKE_INSTALL_RPATH)
  set(CMAKE_INSTALL_RPATH ${CMAKE_BUILD_RPATH})
  # CMake would otherwise pad the path with an empty entry, which stands for the working directory.
  set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
endif()
# Unlike the older kind of run path, this one yields to LD_LIBRARY_PATH, and to the loader of the archive.
add_link_options(LINKER:--enable-new-dtags)
