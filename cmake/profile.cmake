# Profile-guided optimization. scripts/optimize builds with RECORD, runs a training load, and builds again with USE.
set(KAHUNA_PROFILE OFF CACHE STRING "OFF; RECORD: the programs count their branches; USE: the compiler optimizes by those counts")
if(NOT KAHUNA_PROFILE)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "KAHUNA_PROFILE needs gcc. Set it to OFF, or build with gcc.")
endif()

add_compile_options(-fno-plt)
if(KAHUNA_PROFILE STREQUAL "RECORD")
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate)
elseif(KAHUNA_PROFILE STREQUAL "USE")
  # Threads lose some counts, which the correction makes up for. Code that the training has not reached, such as recovery, is optimized
  # as usual, and not for size.
  add_compile_options(-fprofile-use -fprofile-correction -fprofile-partial-training -Wno-missing-profile -flto=auto)
  add_link_options(-flto=auto)
  # The training has mostly short values, so gcc would copy all values with inline code, which is slower for long ones.
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_compile_options(-mstringop-strategy=libcall)
    add_link_options(-mstringop-strategy=libcall)
  endif()
else()
  message(FATAL_ERROR "KAHUNA_PROFILE is '${KAHUNA_PROFILE}'. Set it to OFF, RECORD or USE.")
endif()
