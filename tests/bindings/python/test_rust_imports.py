"""The top-level modules of the Rust binding import each other without a cycle."""
import graphlib
import pathlib
import re
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[3] / "bindings/rust/src"


class Imports(unittest.TestCase):
    def test_no_cycle(self) -> None:
        owners = {path.stem: path.stem for path in SOURCE.iterdir()}
        for module, names in re.findall(r"pub use (\w+)::(.+);", (SOURCE / "lib.rs").read_text()):
            owners.update(dict.fromkeys(re.findall(r"\w+", names), module))
        graph: dict[str, set[str]] = {}
        for path in SOURCE.rglob("*.rs"):
            module = path.relative_to(SOURCE).parts[0].removesuffix(".rs")
            imports = " ".join(re.findall(r"use crate::(\w+|\{[^;]+)", path.read_text()))
            used = {owners.get(name, module) for name in re.findall(r"\w+", imports)}
            graph.setdefault(module, set()).update(used - {module})
        self.assertIn("client", graph["kv"])
        graphlib.TopologicalSorter(graph).prepare()


if __name__ == "__main__":
    unittest.main()
