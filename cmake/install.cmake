# Installs the components `library` (the client library) and `programs`.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(exported kahuna_options ${client_libraries})
foreach(target ${exported})
  string(REGEX REPLACE "^kahuna_" "" name ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
endforeach()
install(TARGETS ${exported} EXPORT kahunaTargets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library)
install(EXPORT kahunaTargets NAMESPACE kahuna:: DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/kahuna COMPONENT library)

# The changelog names what a later version asks of a program.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/kahunaConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES cmake/kahunaConfig.cmake cmake/client_dependencies.cmake ${PROJECT_BINARY_DIR}/kahunaConfigVersion.cmake
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/kahuna COMPONENT library)

# For programs built without CMake: pkg-config kahuna. Libraries precede those that they need.
set(link_flags "")
foreach(target ${client_libraries})
  string(PREPEND link_flags "-l${target} ")
endforeach()
file(RELATIVE_PATH prefix_from_here /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(cmake/kahuna.pc.in ${PROJECT_BINARY_DIR}/kahuna.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/kahuna.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT library)

install(CODE "
  include(\"${PROJECT_SOURCE_DIR}/cmake/public_headers.cmake\")
  kahuna_copy_public_headers(\"${PROJECT_SOURCE_DIR}\" \"${PROJECT_BINARY_DIR}/public_headers\")" COMPONENT library)
install(DIRECTORY ${PROJECT_BINARY_DIR}/public_headers/kahuna DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT library)
install(DIRECTORY client/examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT library)

install(TARGETS kahuna-node kahuna-cli kahuna-bench RUNTIME COMPONENT programs)
install(FILES config/kahuna-node.conf DESTINATION ${CMAKE_INSTALL_SYSCONFDIR}/kahuna COMPONENT programs)
