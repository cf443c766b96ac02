#!/usr/bin/env python3
"""Installs a binding outside the source tree, and runs its example there on a real server: once
from a package made here, once from a git URL of this repository. The library is an installed one.

    test_packages.py python|node|go|rust BUILD_DIRECTORY

Nothing is fetched from elsewhere: the repository is a snapshot of the tree with a file:// URL.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

from rig.cluster import Cluster

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(HERE)))

PIP = (sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check")
PIP_OPTIONS = ("--no-deps", "--no-build-isolation", "--no-index")
# Go identifies modules by host name, and git's configuration maps this one to the snapshot.
GO_HOST = "git.example"


def run(*command, folder, **environment):
    result = subprocess.run(command, cwd=folder, env={**os.environ, **environment}, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=250)
    if result.returncode != 0:
        sys.exit(f'{" ".join(command)} ended with {result.returncode}:\n{result.stdout}')
    return result.stdout


def snapshot(folder):
    """Creates a git repository from the current source tree."""
    git = ("git", "-c", "user.name=test", "-c", "user.email=test@localhost",
           "--git-dir", os.path.join(folder, ".git"))
    run("git", "init", "--quiet", "--initial-branch", "main", folder, folder=ROOT)
    run(*git, "--work-tree", ROOT, "add", "--all", folder=ROOT)
    run(*git, "commit", "--quiet", "--message", "Snapshot", folder=ROOT)
    run("git", "reset", "--quiet", "--hard", folder=folder)


# Each function installs the binding and the example into `app`, from the source folder or from the
# URL, and returns the command that runs the example.

def python(source, url, app):
    wanted = f"git+{url}"
    if source:
        made = {}
        for name, place in (("top", ""), ("folder", "#subdirectory=bindings/python")):
            wheels = os.path.join(app, name)
            run(*PIP, "wheel", *PIP_OPTIONS, "--wheel-dir", wheels, wanted + place, folder=app)
            made[name], = os.listdir(wheels)
        if made["top"] != made["folder"]:
            sys.exit(f"pyproject.toml and that of bindings/python do not make the same: {made}")
        wanted = os.path.join(app, "folder", made["folder"])
    run(*PIP, "install", *PIP_OPTIONS, "--target", app, wanted, folder=app)
    shutil.copy(os.path.join(ROOT, "bindings/python/example.py"), app)
    return sys.executable, "example.py"


def node(source, url, app):
    run("npm", "init", "--yes", folder=app)
    with open(os.path.join(ROOT, "bindings/node/README.md"), encoding="utf-8") as page:
        options, = re.findall(r"^npm install (.*)git\+URL", page.read(), re.M)
    wanted = [*options.split(), f"git+{url}"]
    if source:
        tarball = run("npm", "pack", "--silent", source, folder=app).split()[-1]
        wanted = ["--ignore-scripts", f"./{tarball}"]
    # By default, npm 12 refuses git URLs and runs no script of a dependency.
    run("npm", "install", "--offline", "--no-audit", *wanted, folder=app,
        npm_config_allow_git="none")
    shutil.copy(os.path.join(ROOT, "bindings/node/example.js"), app)
    return "node", "example.js"


def go(source, url, app):
    wanted = f"{GO_HOST}/raftcs.git/bindings/go@main"
    if source:
        wanted = "./raftcs"
        shutil.copytree(os.path.join(source, "bindings/go"), os.path.join(app, "raftcs"))
    shutil.copy(os.path.join(ROOT, "bindings/go/example/main.go"), app)
    environment = {
        "GOPATH": os.path.join(app, "gopath"), "GOCACHE": os.path.join(app, "gocache"),
        "GOPROXY": "direct", "GOSUMDB": "off", "GOFLAGS": "-modcacherw",
        "GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.{url}.insteadOf",
        "GIT_CONFIG_VALUE_0": f"https://{GO_HOST}/raftcs",
    }
    for arguments in (("mod", "init", "app"), ("mod", "edit", "-require", "raftcs@v0.4.0"),
                      ("mod", "edit", "-replace", f"raftcs={wanted}"), ("mod", "tidy"),
                      ("build", "-o", "example", "main.go")):
        run("go", *arguments, folder=app, **environment)
    return (os.path.join(app, "example"),)


def rust(source, url, app):
    wanted = f'git = "{url}"'
    if source:
        package = os.path.join(source, "bindings/rust")
        # Packaging looks up the optional dependency; the build below must not.
        crates = os.path.join(ROOT, "tests/cluster/tables/rust/debian-crates.toml")
        run("cargo", "package", "--offline", "--no-verify", "--config", crates, folder=package)
        made = glob.glob(os.path.join(package, "target/package/*.crate"))[0]
        run("tar", "-xf", made, folder=app)
        wanted = f'path = "{os.path.basename(made)[:-len(".crate")]}"'
    os.mkdir(os.path.join(app, "src"))
    shutil.copy(os.path.join(ROOT, "bindings/rust/examples/visits.rs"),
                os.path.join(app, "src/main.rs"))
    with open(os.path.join(app, "Cargo.toml"), "w", encoding="utf-8") as file:
        file.write('[package]\nname = "app"\nversion = "0.1.0"\nedition = "2021"\n'
                   f'[dependencies]\nraftcs = {{ {wanted} }}\n')
    run("cargo", "build", "--quiet", folder=app, CARGO_HOME=os.path.join(app, "cargo"))
    return (os.path.join(app, "target/debug/app"),)


def main(language, build):
    install = {"python": python, "node": node, "go": go, "rust": rust}[language]
    with tempfile.TemporaryDirectory(prefix="raftcs-packages-") as folder, Cluster(1) as cluster:
        prefix = os.path.join(folder, "prefix")
        run("cmake", "--install", build, "--prefix", prefix, folder=ROOT)
        library = os.path.dirname(glob.glob(prefix + "/**/libraftcs.so", recursive=True)[0])
        os.environ["PKG_CONFIG_PATH"] = os.path.join(library, "pkgconfig")
        os.environ["LD_LIBRARY_PATH"] = library
        repository = os.path.join(folder, "repository")
        snapshot(repository)
        for name, source in (("package", repository), ("git", None)):
            app = os.path.join(folder, name)
            os.mkdir(app)
            command = install(source, "file://" + repository, app)
            said = run(*command, cluster.endpoints, folder=app)
            if "1000 visits counted\n" not in said or "colour is blue\n" not in said:
                sys.exit(f"installed from {name}, the example said:\n{said}")
            print(f"{language}: installed from {name}, and the example ran")


if __name__ == "__main__":
    main(*sys.argv[1:])
