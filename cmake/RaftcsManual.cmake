# Installs the manual, with every file that its pages link to. The files keep their paths, so that
# the same links work in the repository, and because the headers cite those paths.
get_filename_component(manual_source ${CMAKE_CURRENT_LIST_DIR} DIRECTORY)
set(manual ${CMAKE_INSTALL_DATADIR}/doc/raftcs)
install(DIRECTORY ${manual_source}/docs ${manual_source}/examples ${manual_source}/include
  DESTINATION ${manual} COMPONENT development
  PATTERN reference EXCLUDE PATTERN build EXCLUDE PATTERN __pycache__ EXCLUDE)
file(GLOB linked RELATIVE ${manual_source} ${manual_source}/bindings/*/README.md
  ${manual_source}/plugins/*/README.md ${manual_source}/src/*/README.md
  ${manual_source}/tests/*/README.md ${manual_source}/tests/*/*/README.md)
foreach(path ${linked} README.md CHANGELOG.md CONTRIBUTING.md bindings/README.md
    packaging/Containerfile packaging/compose.yaml packaging/kubernetes.yaml
    src/tables/deploy/deployment_record.hpp
    tests/bench/costs/caller_recorded.txt
    tests/lint/requirements/declined.md tests/lint/requirements/requirements.md
    tests/cluster/sqlsuites/differences.txt tests/cluster/tables/rust/debian-crates.toml)
  get_filename_component(folder ${path} DIRECTORY)
  install(FILES ${manual_source}/${path} DESTINATION ${manual}/${folder} COMPONENT development)
endforeach()
