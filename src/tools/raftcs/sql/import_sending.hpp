// import_sending.hpp: sends imported data to the service in as few commands as possible, and
// resumes after an interruption.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "raftcs/sql/sql_service.hpp"

namespace tools {

// What is sent, one after another.
struct ImportSource {
  std::string into;  // the table; empty for a dump
  size_t count = 0;
  size_t unread = 0;                                   // see ImportProgress
  std::function<std::string(size_t, bool)> statement;  // see SqlBatches::Source
  std::function<std::string(size_t)> place;            // where it is in the file: "line 12"
  std::function<void(size_t, size_t)> on_done = {};    // gets the finished range [first, end)
  std::function<void()> check = {};                    // before anything is sent
  std::function<bool(size_t)> shorten = {};            // see SqlBatches::Source
  std::function<std::string(size_t)> meaning = {};     // of one that may become shorter
  bool keeps_last_id = false;                          // last_insert_rowid() spans commands
};

// A failure says what was imported, and what to do.
void send_import(SqlService& service, const ImportSource& source);

// Notes are for people, on stderr.
void print_import_note(const std::string& note);

}  // namespace tools
