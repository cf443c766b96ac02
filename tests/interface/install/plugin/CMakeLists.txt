# A user's project that builds a plugin.
cmake_minimum_required(VERSION 4.4)
project(sum LANGUAGES C CXX)
set(CMAKE_C_STANDARD 99)
find_package(raftcs 0.1 REQUIRED)  # the first release: every later one is found, too
raftcs_add_plugin(sum sum.c)
target_link_libraries(sum PRIVATE raftcs::raftcs)
