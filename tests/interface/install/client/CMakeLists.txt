# A user's project that builds only the client, from the raftcs repository.
cmake_minimum_required(VERSION 4.4)
project(client LANGUAGES CXX)
include(FetchContent)
FetchContent_Declare(raftcs GIT_REPOSITORY ${RAFTCS_GIT} GIT_TAG main)
FetchContent_MakeAvailable(raftcs)
add_executable(program ../program.cpp)
target_link_libraries(program PRIVATE raftcs::client)
