# The examples as a project of their own, with raftcs from where you have it:
#
#   cmake -S examples -B build/examples                          an installed one
#   cmake -S examples -B build/examples -DRAFTCS_SOURCE=..       a folder with its source
#   cmake -S examples -B build/examples -DRAFTCS_GIT=URL         its repository
cmake_minimum_required(VERSION 4.4)
project(raftcs_examples LANGUAGES C CXX)
set(CMAKE_C_STANDARD 23)

if(RAFTCS_SOURCE)
  add_subdirectory(${RAFTCS_SOURCE} raftcs)
elseif(RAFTCS_GIT)
  include(FetchContent)
  FetchContent_Declare(raftcs GIT_REPOSITORY ${RAFTCS_GIT} GIT_TAG main)
  FetchContent_MakeAvailable(raftcs)
else()
  find_package(raftcs REQUIRED)
endif()

add_executable(poll_loop poll_loop.c)
target_link_libraries(poll_loop PRIVATE raftcs::raftcs)

add_executable(embedded_server embedded_server.c tickets.c)
target_link_libraries(embedded_server PRIVATE raftcs::raftcs)

add_executable(mirror mirror/mirror.c)
target_link_libraries(mirror PRIVATE raftcs::raftcs)

raftcs_add_plugin(tickets tickets.c)

raftcs_add_plugin(bank bank.c)
add_executable(bank_client bank_client.c)
target_link_libraries(bank_client PRIVATE raftcs::raftcs)

raftcs_add_plugin(word_count word_count.cpp)
target_compile_features(word_count PRIVATE cxx_std_23)

raftcs_add_plugin(seats seats/seats.cpp)
target_compile_features(seats PRIVATE cxx_std_23)
