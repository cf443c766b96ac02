// main.cpp: a replicated server for Redis's clients. ../README.md shows how to run it.
#include "member.hpp"

int main(int argc, char** argv) try {
  Member(*raftcs_sm::type_of<Keyspace>(), std::span(argv + 1, argv + argc)).run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
