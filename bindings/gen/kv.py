"""Generates each binding's kv code from the list in kv_commands.py: an encoder for each command,
and the refusal codes with their messages.

The public signatures and the decoding of replies are written by hand in each binding.
"""
from typing import Iterator, List, Tuple

from kv_commands import COMMANDS, REFUSALS, Command

MADE = "Made by bindings/gen/generate.py from kv_commands.py: do not edit."
CODES = {each.name: each.code for each in REFUSALS}


def arguments(command: Command) -> Iterator[Tuple[str, str, str]]:
    """Yields the name, type and default of each argument."""
    for each in filter(None, command.arguments.split(", ")):
        name, kind = each.split(": ")
        kind, _, default = kind.partition(" = ")
        yield name, kind, default


def words(command: Command) -> str:
    """The command as the README of the service writes it."""
    values = [kind if kind == "true" else name for name, kind, _ in arguments(command)]
    reply = f"[{command.reply}]" if command.reply else "nothing"
    return f'{", ".join([quoted(command), *values])}: {reply}'


def quoted(command: Command) -> str:
    return f'"{command.word or command.name}"'


def camel(name: str) -> str:
    first, *others = name.split("_")
    return first + "".join(each.capitalize() for each in others)


def pascal(name: str) -> str:
    return camel("_" + name)


def given(command: Command) -> List[Tuple[str, str, str]]:
    """Returns the arguments that are not constants."""
    return [each for each in arguments(command) if each[1] != "true"]


# ---- Node.js

def make_node() -> str:
    lines = [f"// {MADE}", "'use strict';", "",
             "const { bytesOf, pack } = require('./msgpack.js');", "",
             "/** What the service answers when it refuses: the appCode of an error. */",
             "const kvCode = Object.freeze({"]
    lines += [f"  {each.name.upper()}: {each.code}," for each in REFUSALS]
    lines += ["});", "", "const sentences = {"]
    for each in REFUSALS:
        text = each.sentence.replace("'", "\\'")
        lines.append(f"  {each.code}: '{text}',")
    lines += ["};", "",
              "/** `since`: version of the service; `results`: refusals that are no errors. */",
              "const command = (items, since = 1, ...results) => ({ payload: pack(items), since, "
              "results });", "", "const commands = {"]
    for each in COMMANDS:
        items = [quoted(each).replace('"', "'")]
        for name, kind, _ in arguments(each):
            name = camel(name)
            items.append(f"bytesOf({name})" if kind.startswith("bytes") else
                         "true" if kind == "true" else name)
        names = [camel(name) + (f" = {default}" if default else "")
                 for name, _, default in given(each)]
        tail = [str(each.since)] if each.since > 1 or each.results else []
        tail += [str(CODES[result]) for result in each.results]
        call = f"command([{', '.join(items)}]{''.join(', ' + one for one in tail)})"
        lines.append(f"  // {words(each)}")
        line = f"  {camel(each.name)}: ({', '.join(names)}) => {call},"
        if len(line) > 100:
            line = f"  {camel(each.name)}: ({', '.join(names)}) =>\n    {call},"
        lines.append(line)
    lines += ["};", "", "module.exports = { commands, kvCode, sentences };"]
    return "\n".join(lines) + "\n"


# ---- Go

GO = {"bytes": "[]byte", "bytes?": "[]byte", "bool": "bool", "int": "int64", "list": "[]any"}


def make_go() -> str:
    lines = [f"// {MADE}", "", "//go:build cgo", "", "package raftcs", "",
             "// What the kv service answers when it refuses: the AppCode of an Error.", "const ("]
    widest = max(len(pascal(each.name)) for each in REFUSALS)
    lines += [f"\tKv{pascal(each.name):{widest}} = {each.code}" for each in REFUSALS]
    lines += [")", "", "var kvSentences = map[int]string{"]
    for each in REFUSALS:
        name = f"Kv{pascal(each.name)}:"
        lines.append(f'\t{name:{widest + 3}} "{each.sentence}",')
    lines += ["}", "", "// kvCommand has the version of the service that knows it, and the "
              "refusals that are no errors.", "type kvCommand struct {", "\tpayload []byte",
              "\tsince   int", "\tresults []int", "}"]
    for each in COMMANDS:
        items = [quoted(each)]
        for name, kind, _ in arguments(each):
            items.append("true" if kind == "true" else
                         f"orNil({camel(name)})" if kind == "bytes?" else camel(name))
        names = ", ".join(f"{camel(name)} {GO[kind]}" for name, kind, _ in given(each))
        results = ", ".join("Kv" + pascal(result) for result in each.results)
        results = f"[]int{{{results}}}" if results else "nil"
        lines += ["", f"// {words(each)}", f"func kv{pascal(each.name)}({names}) kvCommand {{",
                  f"\treturn kvCommand{{pack({', '.join(items)}), {each.since}, {results}}}", "}"]
    return "\n".join(lines) + "\n"


# ---- Rust

RUST = {"bytes": "&[u8]", "bytes?": "Option<&[u8]>", "bool": "bool", "int": "i64",
        "list": "Vec<Value>"}


def make_rust_codes() -> str:
    lines = [f"// {MADE}", "",
             "//! What the kv service answers when it refuses: the `app_code` of an error.", ""]
    lines += [f"pub const {each.name.upper()}: i32 = {each.code};" for each in REFUSALS]
    return "\n".join(lines) + "\n"


def make_rust() -> str:
    lines = [f"// {MADE}", "", "use crate::msgpack::{pack, Value};", "",
             f"pub(crate) const SENTENCES: [&str; {len(REFUSALS) + 1}] = [", '    "",']
    lines += [f'    "{each.sentence}",' for each in REFUSALS]
    lines += ["];", "",
              "/// `since` is the version of the service that knows it.",
              "pub(crate) struct Command {",
              "    pub payload: Vec<u8>,", "    pub since: i32,", "}"]
    for each in COMMANDS:
        items = ["true.into()" if kind == "true" else
                 f"Value::Array({name})" if kind == "list" else f"{name}.into()"
                 for name, kind, _ in arguments(each)]
        names = ", ".join(f"{name}: {RUST[kind]}" for name, kind, _ in given(each))
        lines += ["", f"/// {words(each).replace('[', '`[').replace(']', ']`')}",
                  f"pub(crate) fn {each.name}({names}) -> Command {{",
                  f"    let payload = pack({quoted(each)}, &[{', '.join(items)}]);",
                  f"    Command {{ payload, since: {each.since} }}", "}"]
    return "\n".join(lines) + "\n"


# ---- Java

JAVA = {"bytes": "byte[]", "bytes?": "byte[]", "bool": "boolean", "int": "long",
        "list": "List<?>"}


def make_java_codes() -> str:
    lines = [f"// {MADE}", "package org.raftcs;", "", "import java.util.Map;", "",
             "/** What the kv service answers when it refuses: {@link RefusedException#code}. */",
             "public final class KvCode {"]
    for each in REFUSALS:
        lines += [f"    /** {each.sentence[0].upper()}{each.sentence[1:]}. */",
                  f"    public static final int {each.name.upper()} = {each.code};", ""]
    lines += ["    static final Map<Integer, String> SENTENCES =", "            Map.of("]
    lines += [f'                    {each.code}, "{each.sentence}",' for each in REFUSALS]
    lines[-1] = lines[-1].rstrip(",") + ");"
    return "\n".join([*lines, "", "    private KvCode() {}", "}"]) + "\n"


def make_java() -> str:
    lines = [f"// {MADE}", "package org.raftcs;", "", "import java.util.List;",
             "import org.raftcs.internal.Packer;", "", "/**",
             " * A command or query of the kv service.", " *",
             " * @param payload its bytes",
             " * @param since the version of the service that knows it",
             " * @param results the refusals that are no errors", " */",
             "record KvCommand(byte[] payload, int since, List<Integer> results) {"]
    for each in COMMANDS:
        items = [quoted(each), *("true" if kind == "true" else camel(name)
                                 for name, kind, _ in arguments(each))]
        names = ", ".join(f"{JAVA[kind]} {camel(name)}" for name, kind, _ in given(each))
        results = ", ".join("KvCode." + result.upper() for result in each.results)
        made = f"new KvCommand(Packer.pack({', '.join(items)}), {each.since}, List.of({results}))"
        if len(made) > 84:
            made = made.replace(f", {each.since}, List", f",\n                {each.since}, List")
        lines += [f"    /** {words(each)}. */",
                  f"    static KvCommand {camel(each.name)}({names}) {{",
                  f"        return {made};", "    }", ""]
    return "\n".join([*lines[:-1], "}"]) + "\n"


# ---- Python

PYTHON = {"bytes": "bytes", "bytes?": "Optional[bytes]", "bool": "bool", "int": "int",
          "list": "List[Any]"}


def make_python() -> str:
    lines = ['"""The commands of the kv service as bytes, and what it answers when it refuses.', "",
             MADE, '"""', "from __future__ import annotations", "",
             "from typing import Any, List, Optional", "", "from .msgpack import pack", "",
             "OK = 0"]
    lines += [f"{each.name.upper()} = {each.code}" for each in REFUSALS]
    lines += ["", "SENTENCES = {"]
    lines += [f'    {each.name.upper()}: "{each.sentence}",' for each in REFUSALS]
    lines += ["}", "", "# Commands that not every version of the service has.", "SINCE = {"]
    lines += [f'    "{each.name}": {each.since},' for each in COMMANDS if each.since > 1]
    lines.append("}")
    for each in COMMANDS:
        items = [quoted(each), *(name if kind != "true" else "True" for name, kind, _ in
                                 arguments(each))]
        names = ", ".join(f"{name}: {PYTHON[kind]}" for name, kind, _ in given(each))
        lines += ["", "", f"def {each.name}({names}) -> bytes:", f"    # {words(each)}",
                  f"    return pack([{', '.join(items)}])"]
    return "\n".join(lines) + "\n"


# ---- C and C++

def make_c() -> str:
    lines = ["/* kv_codes.h: what the kv service answers when it refuses: `code` of",
             " * raftcs_kv_t.", " *", f" * {MADE} */", "#ifndef RAFTCS_KV_CODES_H",
             "#define RAFTCS_KV_CODES_H", "", "enum raftcs_kv_code {"]
    lines += [f"  RAFTCS_KV_CODE_{each.name.upper()} = {each.code}," for each in REFUSALS]
    lines[-1] = lines[-1].rstrip(",")
    lines += ["};", "", "/* A sentence; \"\" for a code that is not known here. */",
              "static inline const char* raftcs_kv_code_text(int code) {", "  switch (code) {"]
    for each in REFUSALS:
        lines += [f"    case RAFTCS_KV_CODE_{each.name.upper()}:",
                  f'      return "{each.sentence}";']
    lines += ["    default:", '      return "";', "  }", "}", "", "#endif"]
    return "\n".join(lines) + "\n"


# Encoders only, for programs that send the commands themselves.
CPP = {"bytes": "Bytes", "bytes?": "std::optional<Bytes>", "bool": "bool", "int": "int64_t",
       "list": "const auto&"}
CPP_NAMES = {"delete": "erase"}  # a keyword


def make_cpp() -> str:
    lines = ["// kv_commands.hpp: the commands and queries of the kv service as bytes.", "//",
             f"// {MADE}", "#pragma once", "", "#include <cstdint>", "#include <optional>",
             "#include <string>", "#include <string_view>", "", '#include "raftcs_msgpack.hpp"', "",
             "namespace gateway::kv {", "", "using Bytes = std::string_view;"]
    for each in COMMANDS:
        items = ", ".join([quoted(each), *(kind if kind == "true" else name
                                           for name, kind, _ in arguments(each))])
        names = ", ".join(f"{CPP[kind]} {name}" for name, kind, _ in given(each))
        head = f"inline std::string {CPP_NAMES.get(each.name, each.name)}({names}) {{"
        body = f"return raftcs::pack({items});"
        line = f"{head} {body} }}"
        lines += ["", f"// {words(each)}"]
        lines += [line] if len(line) <= 100 else [head, "  " + body, "}"]
    return "\n".join(lines + ["", "}  // namespace gateway::kv"]) + "\n"


OUTPUTS = (
    ("bindings/node/kv_commands.js", make_node),
    ("bindings/go/kv_commands.go", make_go),
    ("bindings/rust/src/kv_code.rs", make_rust_codes),
    ("bindings/rust/src/kv_commands.rs", make_rust),
    ("bindings/java/src/org/raftcs/KvCode.java", make_java_codes),
    ("bindings/java/src/org/raftcs/KvCommand.java", make_java),
    ("bindings/python/raftcs/_kv_commands.py", make_python),
    ("include/raftcs_detail/kv_codes.h", make_c),
    ("src/gateway/kv_commands.hpp", make_cpp),
)
