# The killed clusters and the backups that tests/golden/record.py has recorded.
find_package(Python3 3.9 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  return()
endif()
client_test(migration long 900
  ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/clients PYTHONDONTWRITEBYTECODE=1
  ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/migration_test.py ${PROJECT_BINARY_DIR}/bin)
