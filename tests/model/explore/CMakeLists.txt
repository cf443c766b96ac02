# Bounded exhaustive exploration of the real consensus core (README.md).
# A fuzz target uses the model too.
add_library(rcs_explore STATIC model.cpp model_check.cpp model_witness.cpp actions_text.cpp
  messages.cpp process.cpp plans.cpp)
target_include_directories(rcs_explore PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(rcs_explore PUBLIC rcs_flags rcs_raft)
rcs_unity(rcs_explore)
add_executable(raftcs-explore explore_main.cpp search.cpp)
target_link_libraries(raftcs-explore PRIVATE rcs_explore)
foreach(plan A B C D E F G H I J K L M N O)
  set(size "")
  if(RAFTCS_SANITIZE)
    set(size --states 20000)  # fewer states, because each takes many times as long
  endif()
  add_test(NAME explore_${plan} COMMAND raftcs-explore --plan ${plan} ${size})
  set_tests_properties(explore_${plan} PROPERTIES LABELS explore TIMEOUT 600 COST 200
    ENVIRONMENT "${RAFTCS_QUICK_MALLOC}")
endforeach()
