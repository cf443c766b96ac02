// test_cluster.c: the settings of the nodes of a TestCluster.
#include "exports.h"
#include "library.h"
#include "values.h"

// newCluster(size)
static napi_value cluster_create(napi_env env, napi_value* in) {
  raftcs_test_cluster_t* cluster = NULL;
  raftcs_error_t* error = NULL;
  const raftcs_status_t status =
      api.raftcs_test_cluster_create((uint32_t)double_of(env, in[0]), &cluster, &error);
  return outcome(env, status, error, cluster);
}

// configureNode(cluster, i, config)
static napi_value cluster_configure(napi_env env, napi_value* in) {
  const raftcs_status_t status = api.raftcs_test_cluster_configure(
      pointer_of(env, in[0]), (uint32_t)double_of(env, in[1]), pointer_of(env, in[2]));
  return outcome(env, status, NULL, NULL);
}

static napi_value cluster_destroy(napi_env env, napi_value* in) {
  api.raftcs_test_cluster_destroy(pointer_of(env, in[0]));
  return NULL;
}

const export_t test_cluster_exports[] = {
    {.name = "newCluster", .run = cluster_create},
    {.name = "configureNode", .run = cluster_configure},
    {.name = "destroyCluster", .run = cluster_destroy},
    {.name = NULL},
};
