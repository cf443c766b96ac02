"""native_tasks.py: runs the work queue and the lookup of the C page, and the C++ page."""
import os
import subprocess
import unittest

from pages import BUILD, CC, CXX, ROOT, Page, blocks, run

C_PAGE, CPP_PAGE = 'docs/extend/tables-c.md', 'docs/extend/tables-cpp.md'
FLAGS = ['-Wall', '-Wextra', '-Wpedantic', *os.environ.get('RAFTCS_WERROR_FLAG', '-Werror').split(),
         '-DMSGPACK_NO_BOOST', f'-I{ROOT}/include', f'-I{ROOT}/bindings/cpp']
# call() prints a string result, the code of a refusal, the text of a failure, or else "ok".
DRIVER = '''#include <raftcs_call.h>
#include <raftcs_harness.h>
#include <raftcs_method.h>
#include <stdio.h>
%s
static raftcs_harness_t* harness;
static void call(uint64_t session, const char* method, const char* name, const char* gpu) {
  static const char* const capabilities[] = {"zone=eu", "gpu=a100", "gpu=t4", "zone=eu,gpu=a100"};
  raftcs_harness_use_session(harness, session, "", NULL);
  raftcs_harness_use_capabilities(harness, capabilities[session - 1], NULL);
  raftcs_call_t* made = raftcs_call_prepare_in_harness(harness, method);
  if (name) raftcs_set_str(raftcs_call_arguments(made), "name", name);
  if (gpu) raftcs_set_str(raftcs_call_arguments(made), "gpu", gpu);
  const raftcs_status_t status = raftcs_call_invoke(made, NULL);
  if (status == RAFTCS_ERR_APPLY_REJECTED) printf("refused %%d\\n", raftcs_call_app_code(made));
  else if (status != RAFTCS_OK) puts(raftcs_call_text(made));
  else if (name || !raftcs_exists(raftcs_call_result(made), NULL)) puts("ok");
  else puts(raftcs_get_str(raftcs_call_result(made), NULL));
  raftcs_call_destroy(made);
}
#define CHECK(status) puts((status) == RAFTCS_OK ? "ok" : "failed")
int main(void) {
  if (raftcs_harness_open(raftcs_plugin_entry_v1()->type_at(0), &harness, NULL)) return 1;
  %s;
  raftcs_harness_close(harness);
  return 0;
}
'''
JOBS = '''static raftcs_status_t add(raftcs_txn_t* txn) {
  raftcs_value_t* job = raftcs_at_int(raftcs_table(txn, "jobs"), 1);
  raftcs_set_str(job, "name", raftcs_get_str(raftcs_arguments(txn), "name"));
  raftcs_set_str(job, "state", "ready");
  return raftcs_set_int(job, "due", 0);
}
static const raftcs_table_method_t methods[] = {
    {"command add(name: str)", add}, {"query due(before: int) -> list[int]", due_jobs},
    {"query id(name: str) -> int", job_id}, {NULL, NULL}};
RAFTCS_TABLE_PLUGIN("jobs", "1", "org.test.jobs", .tables = tables, .methods = methods)
'''
CPP_CLIENT = '''#include <iostream>
#include <raftcs_proxy.hpp>
%s
void follow(raftcs::Client& client) {
%s%s}
'''
MISTAKES = '''#include <raftcs_harness.hpp>
struct Sum {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.sum"};
  int total = 0;
  RAFTCS_FIELDS(total)
  void reset(raftcs::Context&) { total = 0; }
  static constexpr std::tuple kMethods{raftcs::TaskMethod<&Sum::reset>("reset")};
};
void mistakes(raftcs::Context& ctx, raftcs::Proxy<Seats>& seats) {
  ctx.schedule<&Seats::hold>(1s, "A1");
  ctx.schedule<&Seats::release>(1s);
  seats.call<&Seats::release>("A1");
}
auto size_of_query = sizeof(raftcs::TaskMethod<&Seats::zone>);
auto size_of_deterministic = sizeof(raftcs::Service<Sum>);
'''


class NativeTasks(Page):
    def output_of(self, compiler: list[str], name: str, source: str) -> list[str]:
        program = f'{self.folder}/program'
        subprocess.run([*compiler, *FLAGS, self.write(name, source), '-o', program, f'-L{BUILD}',
                        '-lraftcs', '-pthread'], check=True)
        return run([program], env=self.environment()).splitlines()

    def check_steps(self, service: str, steps: list[tuple[str, str]]) -> None:
        statements, expected = zip(*steps)
        source = DRIVER % (service, ';\n  '.join(statements))
        self.assertEqual(self.output_of([CC, '-std=c99'], 'main.c', source), list(expected))

    def test_the_queue_dispatches_by_capabilities(self) -> None:
        self.check_steps(blocks(C_PAGE, 'A work queue', 'c')[0], [
            ('call(1, "submit", "train", "a100")', 'ok'),
            ('call(1, "submit", "train", "t4")', 'refused 1'),
            ('call(1, "submit", "embed", "a100")', 'ok'),
            ('call(1, "submit", "render", "t4")', 'ok'),
            ('call(1, "take", NULL, NULL)', 'refused 2'),
            ('call(3, "take", NULL, NULL)', 'render'),
            ('call(3, "take", NULL, NULL)', 'ok'),
            ('call(2, "take", NULL, NULL)', 'train'),
            ('call(4, "take", NULL, NULL)', 'embed'),
            ('call(4, "finish", "embed", NULL)', 'ok'),
            ('CHECK(raftcs_harness_advance(harness, 59999, NULL))', 'ok'),
            ('call(4, "take", NULL, NULL)', 'ok'),
            ('CHECK(raftcs_harness_advance(harness, 1, NULL))', 'ok'),
            ('call(4, "take", NULL, NULL)', 'train'),
            ('call(2, "finish", "train", NULL)', 'refused 3'),
            ('call(4, "finish", "train", NULL)', 'ok'),
            ('call(4, "finish", "train", NULL)', 'refused 3'),
            ('call(2, "take", NULL, NULL)', 'ok'),
            ('CHECK(raftcs_harness_end_session(harness, 1, NULL))', 'ok'),
            ('CHECK(raftcs_harness_end_session(harness, 2, NULL))', 'ok')])

    def test_the_lookup_refuses_an_unknown_name(self) -> None:
        self.check_steps(''.join(blocks(C_PAGE, 'Indexes', 'c')) + JOBS, [
            ('call(1, "add", "backup", NULL)', 'ok'),
            ('call(1, "id", "backup", NULL)', 'ok'),
            ('call(1, "id", "other", NULL)', 'refused 1')])

    def test_the_harness_runs_the_seats(self) -> None:
        source = ''.join(blocks(CPP_PAGE, 'Tasks and capabilities', 'cpp'))
        self.assertEqual(self.output_of([CXX, '-std=c++20'], 'main.cpp', source), [])

    def test_the_jobs_and_their_client_compile(self) -> None:
        source = CPP_CLIENT % tuple(blocks(CPP_PAGE, heading, 'cpp')[0] for heading in (
            'Table services in C++', 'Call it', 'Live queries'))
        subprocess.run([CXX, '-std=c++20', '-fsyntax-only', *FLAGS, self.write('jobs.cpp', source)],
                       check=True)

    def test_the_compiler_explains_mistakes(self) -> None:
        source = blocks(CPP_PAGE, 'Tasks and capabilities', 'cpp')[0] + MISTAKES
        errors = subprocess.run(
            [CXX, '-std=c++20', '-fsyntax-only', *FLAGS, self.write('wrong.cpp', source)],
            capture_output=True, text=True).stderr
        for advice in ('only a task can be scheduled', 'wrong number of arguments',
                       'clients cannot call a task', 'returns void and is not const',
                       'only a table service has tasks'):
            self.assertRegex(errors, f'error: .*{advice}')


if __name__ == '__main__':
    unittest.main()
