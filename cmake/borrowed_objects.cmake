# Lets a build of the tests take objects from the build of the preset release, instead of compiling their sources again.
#
# Only the libraries that the simulations run (PLANTED), and the files with test hooks, need a second compilation. Each build lists
# the other objects of each library in lent/NAME.txt. A build with KAHUNA_BORROWED_FROM archives those objects, and brings the
# lending build up to date first.

function(kahuna_borrows variable name)
  if(KAHUNA_BORROWED_FROM AND NOT name IN_LIST KAHUNA_EDITED)
    set(${variable} ON PARENT_SCOPE)
  else()
    set(${variable} OFF PARENT_SCOPE)
  endif()
endfunction()

# A file with hooks has an object of its own, so that another build can replace it.
function(kahuna_lend_or_borrow name)
  get_target_property(sources kahuna_${name} SOURCES)
  set(hooked)
  foreach(source ${sources})
    file(STRINGS ${source} hook REGEX "KAHUNA_(FAULT_POINT|PLANTED|SOMETIMES)" LIMIT_COUNT 1)
    if(hook)
      list(APPEND hooked ${source})
    endif()
  endforeach()

  kahuna_borrows(is_borrowed ${name})
  if(NOT is_borrowed)
    set_source_files_properties(${hooked} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/lent/${name}.txt CONTENT "$<JOIN:$<TARGET_OBJECTS:kahuna_${name}>,\n>\n")
    return()
  endif()

  set(lent ${KAHUNA_BORROWED_FROM}/lent/${name}.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lent})
  file(STRINGS ${lent} objects)
  list(FILTER objects INCLUDE REGEX "\\.o$")
  list(TRANSFORM objects REPLACE "/\\./" "/")
  foreach(source ${hooked})
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE path)
    list(FILTER objects EXCLUDE REGEX "/${path}\\.o$")
  endforeach()
  set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/borrow_object.sh)
  set(copies)
  foreach(object ${objects})
    cmake_path(GET object FILENAME file)
    set(copy ${PROJECT_BINARY_DIR}/borrowed/${name}_${file})
    add_custom_command(OUTPUT ${copy} COMMAND ${script} ${object} ${copy} DEPENDS ${object} ${script} VERBATIM)
    list(APPEND copies ${copy})
  endforeach()
  set_target_properties(kahuna_${name} PROPERTIES SOURCES "${hooked};${copies}" LINKER_LANGUAGE CXX)
  set_property(GLOBAL APPEND PROPERTY KAHUNA_BORROWED_OBJECTS ${objects})
  set_property(GLOBAL APPEND PROPERTY KAHUNA_BORROWED_LIBRARIES kahuna_${name})
endfunction()

# To be called after the last library.
function(kahuna_finish_borrowing)
  get_property(objects GLOBAL PROPERTY KAHUNA_BORROWED_OBJECTS)
  get_property(libraries GLOBAL PROPERTY KAHUNA_BORROWED_LIBRARIES)
  if(libraries)
    add_custom_target(borrowed_objects COMMAND ${CMAKE_COMMAND} --build ${KAHUNA_BORROWED_FROM} --target ${libraries}
      BYPRODUCTS ${objects} VERBATIM)
  endif()
endfunction()
