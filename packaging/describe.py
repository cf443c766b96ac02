#!/usr/bin/env python3
"""describe.py: generates manual pages and shell completions from the programs' --help output.

    describe.py FOLDER VERSION PROGRAM...

Writes man/PROGRAM.1.gz (.8.gz for a daemon), bash/PROGRAM, zsh/_PROGRAM and
fish/PROGRAM.fish below FOLDER.
"""
from __future__ import annotations

import dataclasses
import gzip
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator

ENTRY = re.compile(r'  (\S.*?\(Env:\w+\)|\S.*?)(?: (?<=\) )|  +|$)(.*)')
LONG = re.compile(r'--[a-z][a-z-]*')
SHORT = re.compile(r'(?<![\w-])-\w\b')
GROUP = re.compile(r'\n+Commands to .*:\n')
CHOICES = re.compile(r'\{(.*)\}')


@dataclasses.dataclass
class Entry:
    """One line of the help: a flag, a positional or a command."""
    name: str
    text: str

    @property
    def flags(self) -> list[str]:
        first = self.name.split(' ')[0]
        return SHORT.findall(first) + LONG.findall(first)

    @property
    def takes_value(self) -> bool:
        return ' ' in re.sub(r' \(Env:.*', '', self.name)

    @property
    def choices(self) -> str:
        found = CHOICES.search(self.name)
        return found.group(1).replace(',', ' ') if found else ''


@dataclasses.dataclass
class Command:
    """A program or one of its commands; `path` is "raftcs kv get"."""
    path: str
    about: str
    usage: str
    sections: dict[str, list[Entry]]
    end: str

    def entries(self, section: str) -> list[Entry]:
        return self.sections.get(section, [])


def in_old_layout(program: str, text: str) -> str:
    """Joins the groups of commands. CLI11 2.5 also dropped the label of the usage line, and
    changed headings and columns."""
    text = GROUP.sub('\n', GROUP.sub('\n\nSubcommands:\n', text, count=1))
    if '\nOPTIONS:\n' not in text:
        return text
    text = re.sub(rf'\n+(?={re.escape(program)} )', '\nUsage: ', text, count=1)
    text = re.sub(r'^[A-Z]+:$', lambda heading: heading[0].title(), text, flags=re.M)
    return re.sub(r'^  (-\w,)? {1,8}--', r'  \1--', text, flags=re.M)


def parse(path: str, text: str) -> Command:
    about, _, rest = text.strip().partition('\nUsage: ')
    if not rest:  # the program prints its own usage format
        return Command(path, path + ': its usage', '', {}, text.strip())
    usage, _, rest = rest.partition('\n')
    # Show the program's name rather than its current path.
    usage = path + usage.split(path.split(' ')[-1], 1)[-1]
    sections: dict[str, list[Entry]] = {}
    entries: list[Entry] = []
    end = ''
    for line in rest.splitlines():
        if line in ('Positionals:', 'Options:', 'Subcommands:'):
            entries = sections[line[:-1]] = []
        elif line.startswith(' ' * 20) and entries:
            entries[-1].text += (' ' if entries[-1].text else '') + line.strip()
        elif (found := ENTRY.match(line)) and not end:
            entries.append(Entry(found.group(1), found.group(2).strip()))
        elif line or end:
            end += line + '\n'
    return Command(path, about.split(': ', 1)[-1], usage, sections, end.strip())


def read(program: str, words: tuple[str, ...] = ()) -> Iterator[Command]:
    """Yields the program and then all its commands, each before its subcommands."""
    name = os.path.basename(program)
    said = subprocess.run([program, *words, '--help'], capture_output=True, text=True, check=False)
    command = parse(' '.join((name, *words)), in_old_layout(program, said.stdout or said.stderr))
    yield command
    for entry in command.entries('Subcommands'):
        yield from read(program, (*words, entry.name))


def roff(text: str) -> str:
    text = text.replace('\\', '\\e').replace('-', '\\-')
    return re.sub(r"^([.'])", r'\\&\1', text, flags=re.M)


def manual(commands: list[Command], version: str) -> str:
    program, *others = commands
    section = section_of(program.path)
    out = [f'.TH {program.path.upper()} {section} "" "raftcs {version}"', '.SH NAME',
           f'{roff(program.path)} \\- {roff(program.about)}']
    if program.usage:
        out += ['.SH SYNOPSIS', roff(program.usage)]
    for heading in ('Positionals', 'Options'):
        if program.entries(heading):
            out.append('.SH ' + ('ARGUMENTS' if heading == 'Positionals' else 'OPTIONS'))
            out += listed(program.entries(heading))
    if others:
        out.append('.SH COMMANDS')
    for command in others:
        if command.entries('Positionals') or not command.entries('Subcommands'):
            own = [e for e in command.entries('Options') if '--help' not in e.flags]
            arguments = [e for e in command.entries('Positionals') if e.text]
            out += [f'.SS "{roff(command.usage)}"', roff(command.about), *listed(arguments + own)]
    if program.end:
        out += ['.SH NOTES', '.nf', roff(program.end), '.fi']
    return '\n'.join(out) + '\n'


def listed(entries: list[Entry]) -> Iterator[str]:
    for entry in entries:
        yield from ('.TP', f'\\fB{roff(entry.name)}\\fR', roff(entry.text) or '\\&')


def quoted(text: str) -> str:
    """Quotes the text for sh, zsh and fish."""
    return "'" + text.replace("'", "'\\''") + "'"


def known(commands: list[Command]) -> str:
    return '|'.join(quoted(c.path) for c in commands[1:]) or "''"


def valued(commands: list[Command]) -> dict[str, str]:
    """Maps each flag that takes a value to its choices. With '', file names are completed."""
    return {flag: entry.choices for c in commands for entry in c.entries('Options')
            if entry.takes_value for flag in entry.flags}


def bash(commands: list[Command], _: str) -> str:
    name = commands[0].path
    function = '_' + name.replace('-', '_')
    cases = [f'    {quoted(c.path)}) words={quoted(" ".join(offered(c)))} ;;' for c in commands]
    values = [f'    {flag}) words={quoted(choices)} ;;' if choices else f'    {flag}) return ;;'
              for flag, choices in valued(commands).items()]
    return f'''# Completion of {name}: made from its --help.
{function}() {{
  local at={name} i words=
  for ((i = 1; i < COMP_CWORD; ++i)); do
    case "$at ${{COMP_WORDS[i]}}" in {known(commands)}) at+=" ${{COMP_WORDS[i]}}" ;; esac
  done
  case "$at" in
{chr(10).join(cases)}
  esac
  case "${{COMP_WORDS[COMP_CWORD - 1]}}" in
{chr(10).join(values)}
  esac
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "${{COMP_WORDS[COMP_CWORD]}}")
}}
complete -o default -F {function} {name}
'''


def offered(command: Command) -> Iterator[str]:
    yield from (entry.name for entry in command.entries('Subcommands'))
    yield from (flag for entry in command.entries('Options') for flag in entry.flags)


def zsh(commands: list[Command], _: str) -> str:
    name = commands[0].path
    cases = []
    for command in commands:
        below = [quoted(e.name + ':' + e.text) for e in command.entries('Subcommands')]
        flags = [quoted(f + ':' + e.text) for e in command.entries('Options') for f in e.flags]
        cases.append(f'  {quoted(command.path)})\n    below=({" ".join(below)})\n'
                     f'    flags=({" ".join(flags)}) ;;')
    values = [f'  {flag}) compadd -- {choices}; return ;;' if choices else
              f'  {flag}) _files; return ;;' for flag, choices in valued(commands).items()]
    return f'''#compdef {name}
# Made from its --help.
local at={name} word
local -a below flags
for word in "${{(@)words[2,CURRENT-1]}}"; do
  case "$at $word" in ({known(commands)}) at+=" $word" ;; esac
done
case "$words[CURRENT-1]" in
{chr(10).join(values)}
esac
case "$at" in
{chr(10).join(cases)}
esac
(( $#below )) && _describe command below
if [[ $PREFIX == -* ]]; then _describe -o option flags; elif (( ! $#below )); then _files; fi
'''


def fish(commands: list[Command], _: str) -> str:
    name = commands[0].path
    function = '__at_' + name.replace('-', '_')
    paths = ' '.join(quoted(c.path) for c in commands[1:])
    lines = [f'''# Completion of {name}: made from its --help.
function {function}
    set -l at {name}
    for word in (commandline -opc)[2..-1]
        if contains -- "$at $word" {paths}
            set at "$at $word"
        end
    end
    test "$at" = "$argv"
end''']
    for command in commands:
        begin = f'complete -c {name} -n {quoted(function + " " + command.path)}'
        if command.entries('Subcommands'):
            lines.append(begin + ' -f')
        for entry in command.entries('Subcommands'):
            lines.append(f'{begin} -a {entry.name} -d {quoted(entry.text)}')
        for entry in command.entries('Options'):
            flags = ' '.join(('-l ' + f[2:]) if f.startswith('--') else ('-s ' + f[1:])
                             for f in entry.flags)
            value = ''
            if entry.takes_value:
                value = f' -x -a {quoted(entry.choices)}' if entry.choices else ' -r'
            lines.append(f'{begin} {flags}{value} -d {quoted(entry.text)}')
    return '\n'.join(lines) + '\n'


def section_of(name: str) -> int:
    return 8 if name.endswith(('-server', '-gateway')) else 1


def main(folder: str, version: str, *programs: str) -> None:
    writers: dict[str, Callable[[list[Command], str], str]] = {
        'man/{name}.{section}.gz': manual, 'bash/{name}': bash, 'zsh/_{name}': zsh,
        'fish/{name}.fish': fish}
    for program in programs:
        commands = list(read(program))
        name = os.path.basename(program)
        for pattern, write in writers.items():
            path = os.path.join(folder, pattern.format(name=name, section=section_of(name)))
            os.makedirs(os.path.dirname(path), exist_ok=True)
            text = write(commands, version).encode()
            with open(path, 'wb') as file:
                file.write(gzip.compress(text, mtime=0) if path.endswith('.gz') else text)


if __name__ == '__main__':
    main(*sys.argv[1:])
