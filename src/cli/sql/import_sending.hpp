// import_sending.hpp: sends imported data to the service in as few commands as possible, and
// resumes after an interruption.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "cli/sql/sql_service.hpp"

namespace tools {

// The numbered statements of an import, which are sent in order.
struct ImportSource {
  std::string into;  // the table; empty for a dump
  size_t count = 0;
  size_t unread = 0;                                   // see ImportProgress
  std::function<std::string(size_t, bool)> statement;  // see SqlBatches::Source
  std::function<std::string(size_t)> place;            // a statement's position, such as "line 12"
  std::function<void(size_t, size_t)> on_done = {};    // gets the finished range [first, end)
  std::function<void()> check = {};                    // runs before anything is sent
  std::function<bool(size_t)> shorten = {};            // see SqlBatches::Source
  std::function<std::string(size_t)> meaning = {};     // a statement's form before any shortening
  bool keeps_last_id = false;                          // last_insert_rowid() spans commands
};

// On failure, the error says how much was imported and what to do next.
void send_import(SqlService& service, const ImportSource& source);

// Prints a remark for the user on stderr.
void print_import_note(const std::string& note);

}  // namespace tools
