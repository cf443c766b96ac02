/* backup_program.c: takes a backup with the C API. Arguments: an endpoint and a file. */
#include <stdio.h>

#include "raftcs_backup.h"

static const char* path;
static FILE* file;

static raftcs_status_t on_step(uint64_t user_data, int32_t step, const void* data, size_t len,
                               uint64_t total_bytes) {
  (void)user_data;
  (void)total_bytes;
  if (step == RAFTCS_BACKUP_DATA && (fwrite(data, 1, len, file) != len || fflush(file) != 0))
    return RAFTCS_ERR_IO;
  if (step == RAFTCS_BACKUP_RESTART && !(file = freopen(path, "wb", file))) return RAFTCS_ERR_IO;
  if (step == RAFTCS_BACKUP_DONE) printf("%.*s\n", (int)len, (const char*)data);
  return RAFTCS_OK;
}

int main(int argc, char** argv) {
  raftcs_config_t* config = NULL;
  raftcs_client_t* client = NULL;
  if (argc != 3 || !(file = fopen(path = argv[2], "wb"))) return 2;
  raftcs_status_t status = raftcs_config_create(&config);
  if (status == RAFTCS_OK) status = raftcs_config_set(config, "client.endpoints", argv[1], NULL);
  if (status == RAFTCS_OK) /* which limits only the program's own calls */
    status = raftcs_config_set(config, "client.request.outstanding_max", "1", NULL);
  if (status == RAFTCS_OK) status = raftcs_client_create(config, NULL, 0, &client, NULL);
  if (status == RAFTCS_OK) status = raftcs_client_backup(client, NULL, on_step, 0, NULL);
  raftcs_client_destroy(client);
  raftcs_config_destroy(config);
  if (status != RAFTCS_OK) puts(raftcs_status_name(status));
  return status == RAFTCS_OK ? 0 : 1;
}
