"""The modules of the Rust binding import each other without a cycle, at every level."""
from __future__ import annotations

import graphlib
import pathlib
import re
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[3] / "bindings/rust/src"


def code_of(path: pathlib.Path) -> str:
    return re.sub(r"//.*", "", path.read_text().split("#[cfg(test)]\nmod tests")[0])


def import_graph(root: pathlib.Path) -> dict[str, set[str]]:
    """Maps `root` (lib.rs or a mod.rs) and each of its modules to the others that it uses."""
    folder = root.parent
    owners = {path.stem: path.stem for path in folder.iterdir()}
    graph = {root.stem: set(owners) - {root.stem}}
    for module, names in re.findall(r"pub use (\w+)::([^;]+)", code_of(root)):
        owners.update(dict.fromkeys(re.findall(r"\w+", names), module))
    for path in folder.glob("*/*.rs"):  # exported macros are imported from the crate's root
        macros = re.findall(r"#\[macro_export\]\s+macro_rules! (\w+)", code_of(path))
        owners.update(dict.fromkeys(macros, path.parent.name))
    absolute = "::".join(("crate", *folder.relative_to(SOURCE).parts))
    for path in set(folder.rglob("*.rs")) - {root}:
        parts = path.relative_to(folder).with_suffix("").parts
        relative = "::".join("super" for part in parts if part != "mod")
        # A macro's $crate paths are resolved in the user's code.
        pattern = rf"(?<![$:])(?:{absolute}|{relative})::(\w+|\{{[^;]+)"
        names = re.findall(r"(?<!:)\b\w+", " ".join(re.findall(pattern, code_of(path))))
        used = {owners.get(name, root.stem) for name in names}
        graph.setdefault(parts[0], set()).update(used - {parts[0]})
    return graph


class Imports(unittest.TestCase):
    def test_imports_are_found(self) -> None:
        self.assertIn("client", import_graph(SOURCE / "lib.rs")["kv"])
        self.assertIn("error", import_graph(SOURCE / "sql/mod.rs")["values"])
        self.assertIn("wire", import_graph(SOURCE / "service/mod.rs")["data"])

    def test_no_cycle(self) -> None:
        for root in (SOURCE / "lib.rs", *SOURCE.rglob("mod.rs")):
            with self.subTest(root.parent.name):
                graphlib.TopologicalSorter(import_graph(root)).prepare()


if __name__ == "__main__":
    unittest.main()
