# Makes targets from the .cpp files of folders.

if(PROJECT_IS_TOP_LEVEL)
  find_program(CCACHE_PROGRAM ccache)
endif()
if(CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # A profile is bound to the spelling of each path. ccache would shorten the paths of the build that records it, but not
  # those of the build that uses it, which it cannot cache.
  set(ccache_base "")
  if(NOT KAHUNA_PROFILE)
    set(ccache_base ${PROJECT_SOURCE_DIR})
  endif()
  # ccache's manual asks for this sloppiness with precompiled headers. The other settings let all trees on a machine share their objects.
  set(CMAKE_CXX_COMPILER_LAUNCHER
    ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
    CCACHE_BASEDIR=${ccache_base} CCACHE_PCH_EXTSUM=1 ${CCACHE_PROGRAM})
  add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # CMake would also name the header itself, in a way in which ccache keeps its absolute path.
    set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
  endif()
endif()

add_library(kahuna_options INTERFACE)
target_include_directories(kahuna_options INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<INSTALL_INTERFACE:include>)
# Options for warnings are not exported, and stay private if this tree is part of another. Only the presets for developing turn
# warnings into errors.
if(PROJECT_IS_TOP_LEVEL)
  set(options_scope PUBLIC)
  # Debian's Abseil includes <ciso646>, which has a #warning.
  target_compile_options(kahuna_options INTERFACE $<BUILD_INTERFACE:-Wall;-Wextra;-Wconversion;-Wno-sign-conversion;-Wno-cpp>)
else()
  set(options_scope PRIVATE)
endif()
target_compile_features(kahuna_options INTERFACE cxx_std_23)
# See core/base/test_hooks/fault_point.hpp and planted_bug.hpp. Only sources use these, so that programs of other configurations can use the
# library.
target_compile_definitions(kahuna_options INTERFACE
  $<BUILD_INTERFACE:$<$<CONFIG:Debug>:KAHUNA_FAULT_POINTS>> $<BUILD_INTERFACE:$<$<CONFIG:Debug>:KAHUNA_PLANTED_BUGS>>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # An upgraded package may give a header an older time, which Ninja does not notice and clang would refuse.
  target_compile_options(kahuna_options INTERFACE $<BUILD_INTERFACE:-Xclang;-fno-pch-timestamp;-fpch-instantiate-templates>)
else()
  target_compile_options(kahuna_options INTERFACE $<BUILD_INTERFACE:-fpch-preprocess>)
  # By default, GCC collects its garbage from 128 MiB on, which large units reach many times.
  target_compile_options(kahuna_options INTERFACE $<BUILD_INTERFACE:--param=ggc-min-heapsize=1048576>)
  # With -O2, gcc wrongly reports inlined code of std::optional, std::variant and std::string. Debug builds keep these warnings.
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    target_compile_options(kahuna_options INTERFACE $<BUILD_INTERFACE:-Wno-maybe-uninitialized;-Wno-array-bounds;-Wno-stringop-overflow>)
  endif()
endif()
# Half of the programs are tests, which mold links in a quarter of the time.
if(PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL "Debug")
  find_program(MOLD_PROGRAM mold)
  if(MOLD_PROGRAM)
    add_link_options(-fuse-ld=mold)
  endif()
endif()
if(KAHUNA_SANITIZE)
  set(kahuna_sanitizer_flag -fsanitize=address,undefined)
  if(KAHUNA_SANITIZE STREQUAL "THREAD")
    set(kahuna_sanitizer_flag -fsanitize=thread)
  endif()
  target_compile_options(kahuna_options INTERFACE ${kahuna_sanitizer_flag} -fno-sanitize-recover=undefined -fno-omit-frame-pointer)
  target_link_options(kahuna_options INTERFACE ${kahuna_sanitizer_flag})
  target_compile_definitions(kahuna_options INTERFACE $<BUILD_INTERFACE:KAHUNA_SANITIZED>)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # With instrumentation gcc wrongly reports the standard library's functions as uninitialized.
    target_compile_options(kahuna_options INTERFACE -Wno-maybe-uninitialized)
  endif()
endif()
if(KAHUNA_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR NOT KAHUNA_SANITIZE)
    message(FATAL_ERROR "KAHUNA_FUZZ needs clang and KAHUNA_SANITIZE: use the preset fuzz")
  endif()
  # Counts branches for libFuzzer; programs without its main run as usual.
  target_compile_options(kahuna_options INTERFACE -fsanitize=fuzzer-no-link)
  target_link_options(kahuna_options INTERFACE -fsanitize=fuzzer-no-link)
endif()

# Files that are written again are compiled again.
function(kahuna_write_once path content)
  if(NOT EXISTS ${path})
    file(WRITE ${path} "${content}")
  endif()
endfunction()

# The sets of headers that are compiled once. Each has the headers that nearly all of its users include, so that an edit of one of them
# compiles little that it would not compile anyway. The preset lint uses none, and so finds most missing includes.
set(kahuna_headers_std <algorithm> <array> <chrono> <cstdint> <deque> <filesystem> <functional> <future> <map> <memory> <optional> <set>
  <sstream> <string> <string_view> <unordered_map> <unordered_set> <variant> <vector>)
set(kahuna_headers_api ${kahuna_headers_std} ${PROJECT_SOURCE_DIR}/core/api/operation.hpp)
if(PROJECT_IS_TOP_LEVEL)
  list(APPEND kahuna_headers_api <absl/container/flat_hash_map.h>)
endif()
set(kahuna_headers_caf <caf/all.hpp> <caf/io/all.hpp> ${kahuna_headers_api} ${PROJECT_SOURCE_DIR}/messages/client_protocol.hpp)
set(kahuna_headers_client ${kahuna_headers_caf} <nlohmann/json.hpp> ${PROJECT_SOURCE_DIR}/client/client.hpp)

# kahuna_precompile(TARGET SET [OPTIMIZED]): the target uses that set of headers. OPTIMIZED marks code that the simulations run, which the
# preset dev compiles with optimization. A set is compiled once for each kind of its users.
function(kahuna_precompile target set)
  set(pch kahuna_${set}_pch)
  set(options)
  if(ARGV2 STREQUAL "OPTIMIZED" AND KAHUNA_OPTIMIZE_CORES)
    set(pch kahuna_${set}_optimized_pch)
    set(options -O1)
  endif()
  if(NOT TARGET ${pch})
    kahuna_write_once(${PROJECT_BINARY_DIR}/pch.cpp "// Only here to carry a precompiled header.\n")
    add_library(${pch} STATIC ${PROJECT_BINARY_DIR}/pch.cpp)
    target_link_libraries(${pch} PRIVATE kahuna_options)
    if(NOT set MATCHES "^(std|api)$")
      target_link_libraries(${pch} PRIVATE CAF::io)
    endif()
    target_compile_options(${pch} PRIVATE ${options})
    target_precompile_headers(${pch} PRIVATE ${kahuna_headers_${set}})
    if(CCACHE_PROGRAM)
      set_property(TARGET ${pch} PROPERTY CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/precompile.sh)
    endif()
  endif()
  target_compile_options(${target} PRIVATE ${options})
  target_precompile_headers(${target} REUSE_FROM ${pch})
endfunction()

macro(kahuna_read_arguments)
  cmake_parse_arguments(arg "PLANTED" "DIRECTORY;PRECOMPILE" "SUBFOLDERS;DEPENDS;HEADERS_OF;LINK" ${ARGN})
endmacro()

# Sets `layer_sources`, and adds a line to the global property KAHUNA_LAYERS: the layer's folders, the folders that it may include, and
# its packages, separated by |. HEADERS_OF names folders whose headers it includes without linking their library.
function(kahuna_layer name)
  kahuna_read_arguments(${ARGN})
  set(folders ${arg_DIRECTORY})
  foreach(subfolder ${arg_SUBFOLDERS})
    cmake_path(SET folder NORMALIZE ${arg_DIRECTORY}/${subfolder})
    list(APPEND folders ${folder})
  endforeach()
  set(visible ${folders} ${arg_HEADERS_OF})
  foreach(lower ${arg_DEPENDS})
    get_property(more GLOBAL PROPERTY KAHUNA_VISIBLE_FROM_${lower})
    list(APPEND visible ${more})
  endforeach()
  list(REMOVE_DUPLICATES visible)
  set_property(GLOBAL PROPERTY KAHUNA_VISIBLE_FROM_${name} ${visible})
  string(REPLACE ";" " " line "${folders}|${visible}|${arg_LINK}\n")
  set_property(GLOBAL APPEND_STRING PROPERTY KAHUNA_LAYERS "${line}")

  set(layer_sources)
  foreach(folder ${folders})
    file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cpp)
    list(APPEND layer_sources ${sources})
  endforeach()
  set(layer_sources ${layer_sources} PARENT_SCOPE)
endfunction()

function(kahuna_configure_target target)
  kahuna_read_arguments(${ARGN})
  list(TRANSFORM arg_DEPENDS PREPEND kahuna_)
  target_link_libraries(${target} ${options_scope} kahuna_options PUBLIC ${arg_DEPENDS} ${arg_LINK})
  if(NOT arg_PRECOMPILE)
    set(arg_PRECOMPILE api)
  endif()
  if(arg_PLANTED)
    kahuna_precompile(${target} ${arg_PRECOMPILE} OPTIMIZED)
  else()
    kahuna_precompile(${target} ${arg_PRECOMPILE})
  endif()
endfunction()

# Compiles a target in few pieces, in a third of the time. So names in unnamed namespaces must differ within a layer, but for
# `self_pointer`: each actor's file gets a name of its own for it.
set(kahuna_united_names "#undef self_pointer
#define KAHUNA_JOIN_(a, b) a##b
#define KAHUNA_JOIN(a, b) KAHUNA_JOIN_(a, b)
#define self_pointer KAHUNA_JOIN(self_, KAHUNA_UNITY_ID)")
function(kahuna_unite target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 24 UNITY_BUILD_UNIQUE_ID KAHUNA_UNITY_ID)
  set_property(TARGET ${target} PROPERTY UNITY_BUILD_CODE_BEFORE_INCLUDE "${kahuna_united_names}")
endfunction()

include(${CMAKE_CURRENT_LIST_DIR}/borrowed_objects.cmake)

# PLANTED: linked by the simulations; release builds make a second library with planted bugs for them.
# PRECOMPILE: the set of precompiled headers, if it is not `api`.
function(kahuna_library name)
  kahuna_read_arguments(${ARGN})
  kahuna_layer(${name} ${ARGN})
  list(FILTER layer_sources EXCLUDE REGEX "/main\\.cpp$")
  add_library(kahuna_${name} STATIC ${layer_sources})
  kahuna_configure_target(kahuna_${name} ${ARGN})
  if(PROJECT_IS_TOP_LEVEL AND NOT arg_PLANTED)
    kahuna_lend_or_borrow(${name})
  endif()
  if(KAHUNA_UNITY AND NOT name IN_LIST KAHUNA_EDITED)
    kahuna_unite(kahuna_${name})
  endif()
  set(kahuna_libraries ${kahuna_libraries} kahuna_${name} PARENT_SCOPE)
  if(arg_PLANTED AND PROJECT_IS_TOP_LEVEL)
    # Has the defects of core/base/test_hooks/planted_bug.hpp, for tests/sim.
    if(CMAKE_BUILD_TYPE STREQUAL "Debug")
      add_library(kahuna_planted_${name} ALIAS kahuna_${name})
    else()
      list(TRANSFORM arg_DEPENDS PREPEND planted_)
      add_library(kahuna_planted_${name} STATIC EXCLUDE_FROM_ALL ${layer_sources})
      kahuna_configure_target(kahuna_planted_${name} DEPENDS ${arg_DEPENDS} LINK ${arg_LINK} PRECOMPILE ${arg_PRECOMPILE})
      target_compile_definitions(kahuna_planted_${name} PUBLIC KAHUNA_PLANTED_BUGS)
      kahuna_unite(kahuna_planted_${name})
    endif()
  endif()
endfunction()

# Makes the program kahuna-NAME from the folder's main.cpp, and a library from the rest, which tests can link.
function(kahuna_executable name)
  kahuna_read_arguments(${ARGN})
  kahuna_library(${name} ${ARGN})
  add_executable(kahuna-${name} ${arg_DIRECTORY}/main.cpp)
  target_link_libraries(kahuna-${name} PRIVATE kahuna_${name})
  kahuna_precompile(kahuna-${name} ${arg_PRECOMPILE})
  set_target_properties(kahuna-${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  target_compile_definitions(kahuna-${name} PRIVATE KAHUNA_VERSION="${KAHUNA_PROGRAM_VERSION}")
endfunction()
