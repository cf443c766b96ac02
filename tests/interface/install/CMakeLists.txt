# Builds programs and plugins outside this tree against an installation. Sanitized builds skip this,
# because a plain program does not load the sanitizer runtime first.
find_package(Python3 COMPONENTS Interpreter REQUIRED)

# rcs_install_test(NAME FILE)
function(rcs_install_test name file)
  add_test(NAME ${name}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${PROJECT_BINARY_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS install)
endfunction()

add_test(NAME install_shipped_settings
  COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_shipped_settings.py)
if(TARGET raftcs-server AND NOT RAFTCS_SANITIZE)
  rcs_install_test(install test_install.py)
  rcs_install_test(install_from_source test_from_source.py)
  rcs_install_test(install_client_alone test_client_alone.py)
  rcs_install_test(install_configure_twice test_configure_twice.py)
  rcs_install_test(install_dependencies test_dependencies.py)
  rcs_install_test(install_build_systems test_build_systems.py)
  rcs_install_test(install_package_contents test_package_contents.py)
  # Builds with the flags that a user might choose. With -O3 the compiler gives false warnings.
  add_test(NAME install_other_flags COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test
    ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/other_flags --build-generator Ninja
    --build-target rcs_config --build-options -DCMAKE_BUILD_TYPE=Release -DRAFTCS_TESTS=OFF)
  set_tests_properties(install_other_flags PROPERTIES TIMEOUT 600 LABELS install)
  execute_process(COMMAND unshare --mount true RESULT_VARIABLE no_mounts ERROR_QUIET)
  find_program(DPKG_SHLIBDEPS dpkg-shlibdeps)
  find_program(SYSTEMD_NSPAWN systemd-nspawn)
  if(no_mounts OR NOT DPKG_SHLIBDEPS OR NOT SYSTEMD_NSPAWN)
    rcs_skip(install_debian "needs root, dpkg-dev and systemd-container")
  else()
    rcs_install_test(install_debian test_debian.py)
  endif()
endif()
