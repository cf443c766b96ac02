# Links an installed raftcs in both ways.
cmake_minimum_required(VERSION 4.4)
project(consumer C)
find_package(raftcs REQUIRED)
add_executable(shared main.c)
target_link_libraries(shared PRIVATE raftcs::raftcs)
add_executable(static main.c)
target_link_libraries(static PRIVATE raftcs::raftcs_static)
