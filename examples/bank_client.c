/* bank_client.c: moves 250 cents from ann to bob in bank.c, and prints what she has left. */
#include <raftcs_call.h>
#include <stdio.h>

int main(void) {
  raftcs_client_t* client = NULL;
  raftcs_status_t status = raftcs_connect("127.0.0.1:7001", NULL, &client, NULL);
  if (status != RAFTCS_OK) return fprintf(stderr, "%s\n", raftcs_status_text(status)), 1;
  raftcs_call_t* call = raftcs_call_prepare(client, "bank", "transfer");
  raftcs_set_str(raftcs_call_arguments(call), "source", "ann");
  raftcs_set_str(raftcs_call_arguments(call), "target", "bob");
  raftcs_set_int(raftcs_call_arguments(call), "cents", 250);
  raftcs_call_invoke(call, NULL);
  const long long left = raftcs_get_int(raftcs_call_result(call), NULL);
  status = raftcs_call_status(call);
  status == RAFTCS_OK ? printf("%lld\n", left) : fprintf(stderr, "%s\n", raftcs_call_text(call));
  raftcs_call_destroy(call);
  raftcs_disconnect(client);
  return status != RAFTCS_OK;
}
