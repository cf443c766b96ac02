# A user's project that builds plugins.
cmake_minimum_required(VERSION 4.4)
project(sum LANGUAGES C CXX)
set(CMAKE_C_STANDARD 99)
find_package(raftcs 0.1 REQUIRED)  # the first release: every later one is found, too
raftcs_add_plugin(sum sum.c)
target_link_libraries(sum PRIVATE raftcs::raftcs)

add_library(halves_code OBJECT halves.cpp)
set_target_properties(halves_code PROPERTIES CXX_STANDARD 23 POSITION_INDEPENDENT_CODE ON)
target_link_libraries(halves_code PRIVATE raftcs::raftcs)
raftcs_add_plugin(halves $<TARGET_OBJECTS:halves_code>)
target_link_libraries(halves m)  # the signature without a keyword
raftcs_add_plugin(halves_shared SHARED_RUNTIME $<TARGET_OBJECTS:halves_code>)
raftcs_add_plugin(halves_sanitized $<TARGET_OBJECTS:halves_code>)
target_compile_options(halves_sanitized PRIVATE -fsanitize=undefined)
