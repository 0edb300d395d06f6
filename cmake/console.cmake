# Builds the console into kahuna-node: ports/console, the JavaScript client, and three libraries from Debian packages.
find_file(MITHRIL_FILE mithril.js PATHS /usr/lib/nodejs/mithril /usr/share/nodejs/mithril NO_DEFAULT_PATH)
find_file(DIFF_FILE index.mjs PATHS /usr/share/nodejs/diff/lib NO_DEFAULT_PATH)
find_file(CHART_FILE chart.min.js PATHS /usr/share/javascript/chart.js NO_DEFAULT_PATH)
if(NOT MITHRIL_FILE OR NOT DIFF_FILE OR NOT CHART_FILE)
  message(FATAL_ERROR "The console needs three of Debian's packages: apt-get install node-mithril node-diff libjs-chart.js")
endif()

# PATH=FILE: the served path and its file.
set(console_entries lib/mithril.js=${MITHRIL_FILE} lib/diff.js=${DIFF_FILE} lib/chart.js=${CHART_FILE})
set(console_files ${MITHRIL_FILE} ${DIFF_FILE} ${CHART_FILE})
foreach(folder ports/console client/javascript)
  file(GLOB files CONFIGURE_DEPENDS ${folder}/*.js ${folder}/*.html ${folder}/*.css ${folder}/*.svg)
  foreach(file ${files})
    get_filename_component(name ${file} NAME)
    if(folder STREQUAL "client/javascript")
      set(name client/${name})
    endif()
    list(APPEND console_entries ${name}=${file})
    list(APPEND console_files ${file})
  endforeach()
endforeach()
add_custom_command(OUTPUT ${PROJECT_BINARY_DIR}/console_files.cpp
  COMMAND ${CMAKE_COMMAND} -D "ENTRIES=${console_entries}" -D OUTPUT=${PROJECT_BINARY_DIR}/console_files.cpp
    -P ${kahuna_cmake}/embed_files.cmake
  DEPENDS ${console_files} ${kahuna_cmake}/embed_files.cmake VERBATIM)
# Borrowed objects have the files already.
kahuna_borrows(is_borrowed ports)
if(NOT is_borrowed)
  target_sources(kahuna_ports PRIVATE ${PROJECT_BINARY_DIR}/console_files.cpp)
endif()
