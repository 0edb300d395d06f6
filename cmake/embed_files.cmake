# Writes files into the C++ source OUTPUT, which defines console_files() of ports/files_door.hpp. ENTRIES: PATH=FILE each. Run by
# `cmake -P`.
set(entries "")
foreach(entry ${ENTRIES})
  string(REGEX MATCH "^([^=]*)=(.*)$" matched "${entry}")
  set(path ${CMAKE_MATCH_1})
  set(file ${CMAKE_MATCH_2})
  file(READ ${file} bytes HEX)
  file(SIZE ${file} size)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND entries "    {\"${path}\", {\"${bytes}\", ${size}}},\n")
endforeach()
file(WRITE ${OUTPUT} "// Made by cmake/embed_files.cmake.\n#include \"ports/files_door.hpp\"\n\n"
  "std::vector<kahuna::ports::embedded_file> kahuna::ports::console_files() {\n  return {\n${entries}  };\n}\n")
