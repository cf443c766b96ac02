#!/usr/bin/env python3
"""Runs the shared list of cases with the runner of one binding.

    run_cases.py [--list FILE] RUNNER [ARGUMENT...]

Without --list it runs cases.txt and sql.txt.

The runner reads one request per line from its standard input, and answers each with one line.
runner.py lists the verbs. The runner gets RAFTCS_ENDPOINTS in its environment. This script selects
its library with both RAFTCS_LIBRARY and LD_LIBRARY_PATH, because each binding uses one of them.
RAFTCS_CASES_LIBRARY names the real library, and RAFTCS_CASES_STANDIN the mock for marked cases.

The run fails unless every case runs. It also fails if a kv command (bindings/gen/kv_commands.py)
has no case, so that a binding cannot lack a command unnoticed.
"""
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import time

from rig.cluster import Cluster

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(HERE)))
sys.path.insert(0, os.path.join(ROOT, "bindings/gen"))
from kv_commands import COMMANDS  # noqa: E402

ANSWER_SECONDS = 120
PYTHON = [sys.executable, os.path.join(HERE, "runner.py")]
SIGNALS = {"pause": signal.SIGSTOP, "continue": signal.SIGCONT}


class Failed(Exception):
    """A case did not give the expected replies."""


def read_cases(path):
    """Returns [(title, uses the mock library, [(line number, step), ...]), ...]."""
    cases = []
    with open(path, encoding="utf-8") as file:
        for number, line in enumerate(file, 1):
            line = line.strip()
            if line.startswith("case "):
                title = line[len("case "):]
                cases.append((title, title.endswith("(standin)"), []))
            elif line and not line.startswith("#"):
                cases[-1][2].append((number, line))
    return cases


def unused(cases):
    """Returns the commands of kv that no case covers."""
    used = {re.match(r"(?:\w+: |> )?(\w*)", line).group(1) for _, _, steps in cases
            for _, line in steps}
    return [each.name for each in COMMANDS if (each.verb or each.name) not in used]


class Runner:
    """One process of the binding."""

    def __init__(self, command, environment):
        self.process = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)

    def send(self, request):
        try:
            self.process.stdin.write(request + "\n")
            self.process.stdin.flush()
        except BrokenPipeError:
            raise Failed(f"the runner had ended with {self.process.wait()} before the request, "
                         f"and printed: {self.process.stdout.read()}") from None

    def answer(self):
        timer = threading.Timer(ANSWER_SECONDS, self.process.kill)
        timer.start()
        line = self.process.stdout.readline()
        timer.cancel()
        if not line.endswith("\n"):
            raise Failed(f"the runner ended with {self.process.wait()} instead of an answer")
        return line.split()

    def end(self):
        """The runner must exit by itself when there are no more requests."""
        with contextlib.suppress(BrokenPipeError):  # send() has reported it
            self.process.stdin.close()
        try:
            code = self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.process.kill()
            code = self.process.wait()
        self.process.stdout.close()
        return code


class Run:
    """Runs cases against one library. `cluster` may be None."""

    def __init__(self, command, environment, cluster):
        self.command = command
        self.environment = environment
        self.cluster = cluster
        self.runners = {}
        self.words = {}
        # This socket accepts connections and never replies.
        self.silent = socket.create_server(("127.0.0.1", 0))
        self.words["silent"] = f"tcp://127.0.0.1:{self.silent.getsockname()[1]}"

    def spoken(self, text):
        """Expands repetitions such as {x*3} and variables such as $name."""
        text = re.sub(r"\{(\w+)\*(\d+)\}", lambda m: m.group(1) * int(m.group(2)), text)
        return re.sub(r"\$(\w+)", lambda m: self.words.get(m.group(1), m.group(0)), text)

    def expect(self, runner, wanted):
        found = runner.answer()
        wanted = wanted.split()
        fits = len(found) == len(wanted)
        for one, other in zip(wanted, found):
            if one.startswith("$"):
                name, _, lower = one[1:].partition(">")
                self.words[name] = other
                fits = fits and (not lower or int(other) > int(self.words[lower]))
            elif one != "*" and self.spoken(one) != other:
                fits = False
        if not fits:
            raise Failed(f"answered {' '.join(found)[:300]}, not {' '.join(wanted)[:300]}")

    def step(self, line):
        if line.startswith("!"):
            verb, *rest = self.spoken(line[1:]).split()
            if verb == "kill":
                self.cluster.kill(int(rest[0]))
            elif verb in SIGNALS:
                self.runners[rest[0]].process.send_signal(SIGNALS[verb])
            elif verb == "wait":
                time.sleep(int(rest[0]) / 1000)
            else:
                for node in self.cluster.nodes:
                    if node.process is None:
                        self.cluster.start(node.id)
            return
        name = re.match(r"(\w+): ", line)
        line = line[name.end():] if name else line
        runner = self.runners.get(name and name.group(1))
        if runner is None:
            is_python = name and name.group(1) == "python"
            runner = Runner(PYTHON if is_python else self.command, self.environment)
            self.runners[name and name.group(1)] = runner
        if line.startswith("<"):
            self.expect(runner, line[1:])
        elif line.startswith(">"):
            runner.send(self.spoken(line[1:].strip()))
        else:
            request, wanted = line.split(" => ")
            runner.send(self.spoken(request))
            self.expect(runner, wanted)

    def end(self):
        self.silent.close()
        codes = {name or "the runner": runner.end() for name, runner in self.runners.items()}
        return [f"{name} ended with {code}" for name, code in codes.items() if code != 0]


def run_all(cases, run):
    """Runs the cases in order, and returns how many passed. Stops at the first failure, because
    later cases depend on earlier ones."""
    try:
        for done, (title, _, steps) in enumerate(cases):
            for number, line in steps:
                try:
                    run.step(line)
                except Failed as failure:
                    print(f"FAILED {title}\n  line {number}: {line}\n  {failure}")
                    return done
            print(f"ok {title}", flush=True)
    finally:
        bad = run.end()
        print(*bad, sep="\n", end="\n" if bad else "")
    return len(cases) if not bad else 0


def main(command):
    lists = ["cases.txt", "sql.txt"]
    if command[0] == "--list":
        lists, command = [command[1]], command[2:]
    cases = [case for name in lists for case in read_cases(os.path.join(HERE, name))]
    if "cases.txt" in lists and unused(cases):
        print("no case for:", *unused(cases))
        return 1
    real = os.environ["RAFTCS_CASES_LIBRARY"]
    standin = os.environ["RAFTCS_CASES_STANDIN"]
    passed = 0
    with Cluster(3) as cluster:
        for library, is_standin in ((real, False), (standin, True)):
            environment = {**os.environ, "RAFTCS_ENDPOINTS": cluster.endpoints,
                           "RAFTCS_LIBRARY": library, "LD_LIBRARY_PATH": os.path.dirname(library)}
            chosen = [case for case in cases if case[1] == is_standin]
            passed += run_all(chosen, Run(command, environment, cluster))
    print(f"{passed} of {len(cases)} cases passed")
    return 0 if passed == len(cases) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
