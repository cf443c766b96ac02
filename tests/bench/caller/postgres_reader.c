/* postgres_reader.c: reads one account at a time with libpq. See reader.h. */
#include <libpq-fe.h>
#include <string.h>

#include "reader.h"

static PGconn* connection;

static void read_account(const char* kind, long id) {
  require(strcmp(kind, "row") == 0, "the only kind is row");
  char key[24];
  snprintf(key, sizeof key, "%ld", id);
  PGresult* found = PQexecPrepared(connection, "row", 1, (const char*[]){key}, NULL, NULL, 0);
  require(PQntuples(found) == 1, PQresultErrorMessage(found));
  require(atol(PQgetvalue(found, 0, 0)) == id && atol(PQgetvalue(found, 0, 1)) == id % 100 &&
              atol(PQgetvalue(found, 0, 2)) > 0 && atol(PQgetvalue(found, 0, 3)) > 0 &&
              *PQgetvalue(found, 0, 4) == 'x' && *PQgetvalue(found, 0, 5) == 'x',
          "the row is wrong");
  PQclear(found);
}

int main(int argc, char** argv) {
  require(argc == 2, "usage: postgres_reader URL");
  connection = PQconnectdb(argv[1]);
  require(PQstatus(connection) == CONNECTION_OK, PQerrorMessage(connection));
  PQclear(PQprepare(connection, "row", "select * from accounts where id = $1", 0, NULL));
  answer_lines(read_account);
  PQfinish(connection);
  return 0;
}
