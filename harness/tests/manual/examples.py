#!/usr/bin/env python3
"""Validates the YAML blocks of the manual, and runs its console examples.

    examples.py FAULTLINE [--no-run] [PAGE...]

Each page is followed from top to bottom, in an empty directory with a link to the `workloads`
of its manual.

A YAML block begins with a comment that says what it is:

    # redis.yaml          a whole file, which is written and validated
    # in redis.yaml       keys that replace those of that earlier file, only to validate them
    # in a workload       the same for WORKLOAD below
    # in a system file    the same for SYSTEM_FILE below

The commands of a `console` block are run. The output on the page says what to expect: a line that
begins with PASS, FAIL or UNKNOWN gives the exit code, and the check that it names must be printed.

Words after the language of a block, which readers do not see:

    file=NAME             write this block to a file, for languages other than YAML
    exit=N                the exit code of the last command, if the page shows no verdict
    needs=PROGRAM,...     skip the block, visibly, if one is absent
    norun=REASON          do not run the commands; only check that their options exist
    foreign               YAML of another tool, such as Compose, which only has to parse
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]
REPEAT_UNKNOWN = ROOT / "harness/tests/support/repeat-unknown"
TESTED_ELSEWHERE = ["commands.md"]
LEAVES_DIRECTORY = r"\b(sudo|docker|kubectl|ssh|cargo|install) |https://"
EXIT_CODES = {"PASS": 0, "FAIL": 1, "UNKNOWN": 3}
WORKLOAD = """\
system: { kind: raft, nodes: 5 }
clients: { count: 4, rate: 50/s }
workload: { kind: register, keys: 3 }
duration: 60s
"""
SYSTEM_FILE = """\
node: { program: sleep, arguments: ["60"] }
ready: { tcp: { port: 6379 } }
leader: none
clients: { register: { redis: { port: 6379 } } }
"""


class WrongExample(Exception):
    pass


class SlowHost(Exception):
    pass


def blocks(page):
    """Yields the line, language, options and text of each code block."""
    text = page.read_text()
    for found in re.finditer(r"^ *```(\w*)([^\n]*)\n(.*?)^ *```$", text, re.MULTILINE | re.DOTALL):
        options = dict(word.partition("=")[::2] for word in found[2].split())
        yield text.count("\n", 0, found.start()) + 1, found[1], options, textwrap.dedent(found[3])


def commands(block):
    """Returns each command of a console block with the output that the page shows."""
    return re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", block, re.MULTILINE)


def sections(text):
    """Splits YAML at its top-level keys. Parsing and printing it would turn `on` into `true`."""
    return {part.split(":")[0]: part for part in re.split(r"^(?=[a-z_]+:)", text, flags=re.MULTILINE)}


class Reader:
    """Follows one page."""

    def __init__(self, directory, runs_commands):
        self.directory, self.runs_commands = directory, runs_commands
        self.files = {"a workload": WORKLOAD, "a system file": SYSTEM_FILE}

    def follow(self, language, options, text):
        if "file" in options:
            self.write(options["file"], text)
        if language == "yaml":
            self.read_yaml(text, is_foreign="foreign" in options)
        elif language == "console":
            self.check_options(text)
            if "norun" in options:
                return
            if any(re.search(LEAVES_DIRECTORY, command) for command, _ in commands(text)):
                raise WrongExample("this could change the machine or reach another: add `norun=`")
            if self.runs_commands:
                self.run_all(commands(text), options.get("exit"))

    def write(self, name, text):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        if text.startswith("#!"):
            path.chmod(0o755)
        self.files[name] = text

    def read_yaml(self, text, is_foreign):
        list(yaml.load_all(text, yaml.BaseLoader))
        whole, part = re.match(r"# (\S+\.ya?ml)\b", text), re.match(r"# in ([^:,\n]+)", text)
        if whole:
            self.write(whole[1], text)
        if is_foreign:
            return
        if whole:
            self.validate(whole[1])
        elif part and part[1] in self.files:
            merged = sections(self.files[part[1]]) | sections(text)
            self.write("fragment.yaml", "".join(merged.values()))
            self.validate("fragment.yaml")
        else:
            raise WrongExample("begin the block with `# NAME.yaml`, or `# in` and an earlier file")

    def validate(self, name):
        """`validate` reads no maps, so `check` gets those, and may only miss its history."""
        if "op" not in sections(self.files[name]):
            self.expect(f"faultline validate {name}", 0)
            return
        _, output = self.shell(f"faultline check absent.jsonl --map {name}")
        if "absent.jsonl" not in output:
            raise WrongExample(output)

    def check_options(self, block):
        for command, _ in commands(block):
            for name, rest in re.findall(r"(?:^|[ /(])faultline ([a-z]+)([^|;&#]*)", command):
                usage = self.expect(f"faultline help {name}", 0)
                for option in re.findall(r" (--[a-z][\w-]*)", rest.split(" -- ")[0]):
                    if option not in usage and "Commands:" not in usage:
                        raise WrongExample(f"`faultline {name}` has no option {option}")

    def run_all(self, examples, last_code):
        for number, (command, shown) in enumerate(examples, 1):
            verdicts = re.findall(r"^(PASS|FAIL|UNKNOWN) +([\w-]+:)?", shown, re.MULTILINE)
            verdict, check = verdicts[-1] if verdicts else ("PASS", "")
            code = int(last_code) if last_code and number == len(examples) else EXIT_CODES[verdict]
            output = self.expect(command, code)
            if check and not re.search(f"^{verdict} .*{check[:-1]}", output, re.MULTILINE):
                raise WrongExample(f"no `{verdict}  {check}` from {command}\n{output}")

    def expect(self, command, expected):
        may_repeat = expected != EXIT_CODES["UNKNOWN"]
        code, output = self.shell(command, [REPEAT_UNKNOWN] if may_repeat else [])
        if code == expected:
            return output
        if code == EXIT_CODES["UNKNOWN"] and "the host was too slow" in output:
            raise SlowHost
        raise WrongExample(f"exit code {code} instead of {expected} from {command}\n{output}")

    def shell(self, command, wrapper=()):
        result = subprocess.run(
            [*wrapper, "timeout", "300", "bash", "-c", command],
            cwd=self.directory, text=True, check=False,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env=os.environ | {"XDG_STATE_HOME": str(self.directory / ".state")},
        )
        return result.returncode, result.stdout


def test_page(page, runs_commands):
    """Prints a report, and returns whether every example is right."""
    start, notes, is_right = time.monotonic(), [], True
    name = tempfile.mkdtemp()
    os.chmod(name, 0o755)  # PostgreSQL runs as a user of its own
    top = next(path for path in page.resolve().parents if (path / "workloads").is_dir())
    Path(name, "workloads").symlink_to(top / "workloads")
    reader = Reader(Path(name), runs_commands)
    for line, language, options, text in blocks(page):
        absent = [p for p in options.get("needs", "").split(",") if p and not shutil.which(p)]
        if absent:
            notes.append(f"{page.name}:{line}: skipped: no {absent[0]}")
            continue
        try:
            reader.follow(language, options, text)
        except SlowHost:
            notes.append(f"{page.name}:{line}: skipped the runs from here on: the host is slow")
            reader.runs_commands = False
        except (WrongExample, yaml.YAMLError) as error:
            notes.append(f"{page.name}:{line}: {error}")
            is_right = False
    was_cut_short = runs_commands and not reader.runs_commands
    if is_right and not was_cut_short:
        shutil.rmtree(name)
    else:
        notes.append(f"{page.name}: its files are kept in {name}")
    summary = f"{page.name}: {'ok' if is_right else 'WRONG'} ({time.monotonic() - start:.0f} s)"
    print("\n".join([*notes, summary]), flush=True)
    return is_right


def main(faultline, *arguments):
    os.environ["PATH"] = f"{Path(faultline).resolve().parent}:{os.environ['PATH']}"
    pages = [Path(argument) for argument in arguments if argument != "--no-run"]
    manual = [page for page in ROOT.glob("docs/*.md") if page.name not in TESTED_ELSEWHERE]
    pages = sorted(pages or [ROOT / "README.md", *manual], key=lambda page: -page.stat().st_size)
    with ThreadPoolExecutor(6) as pool:
        results = list(pool.map(lambda page: test_page(page, "--no-run" not in arguments), pages))
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main(*sys.argv[1:])
