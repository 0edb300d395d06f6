# The broker and the result backend for Celery. Debian's Python has Debian's Celery.
find_program(CELERY_TESTS_PYTHON python3 HINTS /usr/bin)
client_test(client_celery long 1200
  ${CELERY_TESTS_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin SOURCES *.py)
