# kahuna_copy_public_headers(SOURCE DESTINATION [FOUND]): copies the client library's headers to DESTINATION/kahuna.
#
# These are the headers below and all that they include, so there is no list to maintain. The copies have `#include
# <kahuna/core/…>` instead of `#include "core/…"`, so that a program's own folders `core` or `client` are never used. Removes
# other files there. Sets FOUND to the names.
cmake_policy(VERSION 3.25)

function(kahuna_copy_public_headers source destination)
  set(left client/client.hpp client/client_actor.hpp client/access.hpp client/sequence.hpp client/election.hpp client/password_source.hpp)
  set(found ${left})
  while(left)
    list(POP_FRONT left header)
    file(READ ${source}/${header} text)
    string(REGEX MATCHALL "#include \"[^\"\n]+\"" includes "${text}")
    foreach(include ${includes})
      string(REGEX REPLACE "#include \"(.+)\"" "\\1" included "${include}")
      if(NOT included IN_LIST found)
        list(APPEND found ${included})
        list(APPEND left ${included})
      endif()
    endforeach()
    string(REGEX REPLACE "#include \"([^\"\n]+)\"" "#include <kahuna/\\1>" text "${text}")
    # Unchanged files keep their time, to avoid recompilation.
    set(copied "")
    if(EXISTS ${destination}/kahuna/${header})
      file(READ ${destination}/kahuna/${header} copied)
    endif()
    if(NOT copied STREQUAL text)
      file(WRITE ${destination}/kahuna/${header} "${text}")
    endif()
  endwhile()
  file(GLOB_RECURSE copies RELATIVE ${destination}/kahuna ${destination}/kahuna/*)
  list(REMOVE_ITEM copies ${found})
  foreach(header ${copies})
    file(REMOVE ${destination}/kahuna/${header})
  endforeach()
  if(ARGC GREATER 2)
    set(${ARGV2} ${found} PARENT_SCOPE)
  endif()
endfunction()

# cmake -D SOURCE=… -D DESTINATION=… -P public_headers.cmake
if(CMAKE_SCRIPT_MODE_FILE STREQUAL CMAKE_CURRENT_LIST_FILE)
  kahuna_copy_public_headers(${SOURCE} ${DESTINATION})
endif()
