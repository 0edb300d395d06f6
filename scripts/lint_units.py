#!/usr/bin/env python3
"""Runs clang-tidy over many sources at once: scripts/lint_units.py COMPILE_COMMANDS.json FILE…

Nearly all of clang-tidy's time goes into headers, above all CAF's, and again for each source. So many sources are checked as one: a
unit that includes them. Sources that define the same name in their unnamed namespaces come into different units. Tests, which belong
to no namespace, each get one of their own. A source that does not compile in its unit all the same is checked alone.
"""
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

ROOT = os.getcwd()
FOLDER = 'build/lint'
CORES = os.cpu_count() or 1


def options_of(commands_path):
    """Every definition and include path that some source is compiled with."""
    found = {}
    for entry in json.load(open(commands_path)):
        words = shlex.split(entry['command'])
        for word, following in zip(words, words[1:] + ['']):
            if word == '-isystem':
                found.setdefault(following, [word, following])
            elif word.startswith(('-D', '-I')) and not word.startswith('-DKAHUNA_PLANTED'):
                found.setdefault(word.split('=')[0], [word])
    return [word for words in found.values() for word in words]


def is_in_namespace(text):
    return re.search(r'^namespace kahuna', text, re.M) is not None


def names_in(text):
    """What a source defines at the start of a line, roughly. Members have their class in front, and do not count."""
    found = set()
    for line in text.splitlines():
        match = re.match(r'(?!template|using namespace|namespace|return)[a-z][^(=;{]*?(?<!:)\b(\w+)\s*[(=;{]', line)
        if match:
            found.add(match[1])
    return found


def side_of(file):
    """Files of different sides do not compile together."""
    # They include copies of the library's headers.
    if re.search(r'^#include [<"]kahuna/', open(file).read(), re.M):
        return 'users'
    # Their support and that of the simulations name different things alike.
    return 'system tests' if file.startswith('tests/system/') or os.path.dirname(file) == 'tests/support' else 'rest'


def units_of(texts):
    """Lists of sources of about the same size."""
    units = []
    for source, text in sorted(texts.items(), key=lambda item: -len(item[1])):
        names = names_in(text) if is_in_namespace(text) else set()
        side = side_of(source)
        fitting = [unit for unit in units if unit['side'] == side and not unit['names'] & names]
        # One unit is enough for each of the smaller sides.
        if not fitting or (side == 'rest' and len(fitting) < CORES):
            fitting = [{'side': side, 'names': set(), 'sources': [], 'bytes': 0}]
            units += fitting
        unit = min(fitting, key=lambda u: u['bytes'])
        unit['names'] |= names
        unit['sources'].append(source)
        unit['bytes'] += len(text)
    return [sorted(unit['sources']) for unit in units]


def unit_text(sources, headers, texts):
    lines = ['#define CAF_SUITE all'] + [f'#include "{ROOT}/{header}"' for header in headers]
    for number, source in enumerate(sources):
        include = f'#include "{ROOT}/{source}"'
        if not is_in_namespace(texts[source]):
            # Its includes come first, so that they are not repeated inside its namespace.
            lines += re.findall(r'^#include .*', texts[source], re.M)
            include = f'namespace source_{number} {{\n{include}\n}}'
        lines += ['#undef CAF_SUITE', include]
    return '\n'.join(lines) + '\n'


def check(path, files, options):
    """What clang-tidy says of these files, each message with its excerpt."""
    done = subprocess.run(['clang-tidy-14', '--quiet', '--config-file=.clang-tidy', path,
                           '--line-filter=' + json.dumps([{'name': file} for file in files]),
                           '--', '-std=c++20', '-Wno-macro-redefined'] + options, capture_output=True, text=True)
    messages = re.split(r'(?m)^(?=\S+:\d+:\d+: (?:warning|error|fatal error):)', done.stdout.replace(ROOT + '/', ''))[1:]
    if done.returncode and not messages:
        messages = [done.stderr or 'clang-tidy failed\n']
    return messages


def main():
    options = options_of(sys.argv[1])
    files = sys.argv[2:]
    texts = {file: open(file).read() for file in files if file.endswith('.cpp')}
    headers = [file for file in files if file.endswith('.hpp')]
    os.makedirs(FOLDER, exist_ok=True)

    def run(job):
        number, sources = job
        path = f'{FOLDER}/unit_{number}.cpp'
        side = side_of(sources[0])
        with open(path, 'w') as unit:
            unit.write(unit_text(sources, [header for header in headers if side_of(header) == side], texts))
        messages = check(path, files, options)
        errors = [message for message in messages if 'clang-diagnostic-error' in message.splitlines()[0]]
        if not errors:
            return messages
        alone = [source for source in sources if any(error.startswith(source + ':') for error in errors)] or sources
        print(f'checked one by one, since they do not compile with others: {" ".join(alone)}\n{"".join(errors[:3])}', file=sys.stderr)
        messages = [message for message in messages if message not in errors and not message.startswith(tuple(alone))]
        return messages + [message for source in alone for message in check(source, files, options)]

    with ThreadPoolExecutor(CORES) as pool:
        found = {message: None for messages in pool.map(run, enumerate(units_of(texts))) for message in messages}
    print(''.join(found), end='')
    sys.exit(1 if found else 0)


if __name__ == '__main__':
    main()
