"""Executes the CI recipes of the manual, with the GitHub action and the GitLab template.

    python3 harness/tests/recipes/recipes.py FAULTLINE [ARGUMENTS OF UNITTEST]

Needs PyYAML, curl and git. Faultline is real. `cargo`, `sudo`, `sysctl` and `uname` are stand-ins,
releases are file URLs, gate.yaml is a few echoes, and campaigns have one seed for each job.
"""

import hashlib
import json
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

from runners import ACTION, ROOT, GitHub, GitLab, Job, parse

PAGES = (ROOT / "docs/ci.md").read_text() + (ROOT / "docs/search.md").read_text()
BLOCKS = re.findall(r"```(?:sh|yaml foreign)\n(.*?)```", PAGES, re.DOTALL)
# A new block needs a test.
COMMAND, GITHUB, GITLAB, SPLIT_ON_GITHUB, SPLIT_ON_GITLAB, NIGHTLY, PARALLEL, SEARCH = BLOCKS
FAULTLINE = f'#!/bin/sh\nexec "{Path(sys.argv[1]).resolve()}" "$@"\n'
FIXED = r"\d (gone|not seen)"  # which one depends on how many runs had each failure
SITES = tempfile.mkdtemp()
TOOLS = "bash cat curl find getconf git grep install mkdir mktemp rm sh sha256sum sort xargs"


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def replace(text: str, old: str, new: str) -> str:
    assert old in text, f"no {old} in:\n{text}"
    return text.replace(old, new)


class Site(unittest.TestCase):
    """A project with a passing workload, and a repository of Faultline without releases."""

    def setUp(self) -> None:
        self.site = Path(tempfile.mkdtemp(dir=SITES))
        write(self.site / "built", FAULTLINE)
        self.stand_in(
            "cargo",
            '[ "$*" = "install --locked --path harness --root $6" ]; [ -d harness ]\n'
            f'echo cargo builds; install -D "{self.site}/built" "$6/bin/faultline"',
        )
        self.stand_in("uname", "echo x86_64")
        for tool in TOOLS.split():
            (self.site / "bin" / tool).symlink_to(shutil.which(tool) or self.fail(f"no {tool}"))
        self.commit("first")
        self.workload("../gate.yaml")
        write(self.site / "project/known.txt", "")

    def stand_in(self, name: str, script: str) -> None:
        write(self.site / "bin" / name, f"#!/bin/sh -e\n{script}\n")

    def commit(self, text: str) -> None:
        sources = self.site / "server/OWNER/faultline.git"
        files = [f"{name}/file" for name in (ACTION, "checker", "harness", "node", "workloads")]
        for name in ["Cargo.toml", "rust-toolchain.toml", *files]:
            write(sources / name, text)
        script = "git init -b main; git add .; git -c user.name=a -c user.email=a commit -m a"
        env = {"PATH": str(self.site / "bin")}
        subprocess.run(["sh", "-ec", script], cwd=sources, env=env, check=True, capture_output=True)

    def release(self, ref: str, machine: str) -> Path:
        name = f"faultline-{machine}-linux"
        file = self.site / "server/OWNER/faultline/releases/download" / ref / name
        write(file, FAULTLINE)
        digest = hashlib.sha256(file.read_bytes()).hexdigest()
        write(file.with_suffix(".sha256"), f"{digest}  {name}\n")
        return file

    def workload(self, name: str, bug: str = "", duration: str = "1ms") -> None:
        """After `duration`, clients go on until they succeed, so a busy machine only delays it."""
        node = {"program": sys.executable, "arguments": [f"{sys.path[0]}/echo.py", bug]}
        workload = {
            "system": {"kind": "maelstrom", "nodes": 1, **node},
            "clients": {"count": 1, "rate": "50/s", "timeout": "30s"},
            "workload": {"kind": "echo", "keys": 1},
            "duration": duration,
            "expect": {"recovers_within": "2m"},
        }
        write((self.site / "project/workloads" / name).resolve(), json.dumps(workload))

    def pipeline(self, text: str) -> Any:
        return parse(replace(text, "https://github.com", (self.site / "server").as_uri()))

    def expect(self, code: int, job: Job, builds: bool | None = None) -> Job:
        self.assertEqual(job.code, code, f"{job.log}\nin {self.site}")
        if builds is not None:
            self.assertEqual("cargo builds" in job.log, builds, job.log)
        return job


class Gate(Site):
    """What the action and the template both do."""

    def gate(self, ref: str = "main", cancel: bool = False, **inputs: str) -> Job:
        raise NotImplementedError

    def test_build_of_a_red_job_is_cached_until_the_sources_change(self) -> None:
        self.workload("../gate.yaml", "bug")
        job = self.expect(1, self.gate(), builds=True)
        self.assertIn("<failure", (job.work / "runs/junit.xml").read_text())
        self.workload("../gate.yaml")
        self.expect(0, self.gate(), builds=False)
        self.commit("second")
        self.expect(0, self.gate(arguments="--help"), builds=True)

    def test_every_line_and_pattern_of_the_inputs_counts(self) -> None:
        self.workload("more/red.yaml", "bug")
        self.workload("more/below/green.yaml")  # all that a shell would match
        workloads = "gate.yaml\nworkloads/more/**/*.yaml\n"
        job = self.expect(1, self.gate(workloads=workloads, arguments="--seed 1\n--junit a.xml\n"))
        self.assertEqual((job.work / "a.xml").read_text().count("<testsuite "), 3)

    def test_release_for_the_architecture_is_downloaded(self) -> None:
        for machine in "x86_64", "aarch64":
            self.stand_in("uname", f"echo {machine}")
            file = self.release("v1", machine)
            self.expect(0, self.gate("v1", arguments="--help"), builds=False)
            file.unlink()

    def test_damaged_release_fails_the_job(self) -> None:
        write(self.release("v1", "x86_64"), FAULTLINE + "\n")
        self.assertIn("did NOT match", self.expect(1, self.gate("v1"), builds=False).log)

    def test_login_page_is_not_a_release(self) -> None:
        write(self.release("main", "x86_64").with_suffix(".sha256"), "<html>Sign in</html>")
        self.expect(0, self.gate(arguments="--help"), builds=True)

    def test_failed_build_is_not_cached(self) -> None:
        self.stand_in("cargo", 'mkdir -p "$6"; exit 101')
        for _ in range(2):
            self.expect(101, self.gate())

    def test_installed_binary_is_used(self) -> None:
        write(self.site / "bin/faultline", FAULTLINE)
        self.expect(0, self.gate(arguments="--help"), builds=False)


class Action(Gate):
    def gate(self, ref: str = "main", cancel: bool = False, **inputs: str) -> Job:
        job = parse(replace(GITHUB, "@main", f"@{ref}"))["jobs"]["faults"]
        job["steps"][-1]["with"] |= inputs
        return GitHub(self.site, cancel).run(job)

    def test_red_job_uploads_its_runs(self) -> None:
        self.workload("../gate.yaml", "bug")
        job = self.expect(1, self.gate(artifact="mine"))
        self.assertIn("::error file=gate.yaml", job.log)
        self.assertTrue((self.site / "artifacts/mine/junit.xml").exists())

    def test_cancelled_job_uploads_its_reports(self) -> None:
        self.workload("../gate.yaml", duration="1h")
        job = self.expect(3, self.gate(cancel=True))
        self.assertTrue((job.home / "summary").read_text())
        self.assertTrue(list(self.site.glob("artifacts/faultline-runs/gate-*/report.html")))

    def test_restricted_namespaces_are_a_warning_without_sudo(self) -> None:
        self.stand_in("sysctl", "echo 1")
        self.assertIn("::warning::", self.expect(0, self.gate(arguments="--help")).log)
        self.stand_in("sudo", 'echo sudo "$@"')
        self.assertIn("sudo -n sysctl -w", self.expect(0, self.gate(arguments="--help")).log)


class Template(Gate):
    def gate(self, ref: str = "main", cancel: bool = False, **inputs: str) -> Job:
        pipeline = self.pipeline(GITLAB)
        for name, value in (inputs | {"ref": ref}).items():
            pipeline["faults"]["variables"][f"FAULTLINE_{name.upper()}"] = value
        return GitLab(self.site, cancel).run(pipeline, "faults")

    def test_cancelled_job_writes_its_reports(self) -> None:
        self.workload("../gate.yaml", duration="1h")
        job = self.gate(cancel=True)
        self.assertTrue(list(job.work.glob("runs/gate-*/report.html")), job.log)

    def test_red_job_uploads_its_runs(self) -> None:
        self.workload("../gate.yaml", "bug")
        (report,) = self.expect(1, self.gate()).junit
        self.assertIn("<failure", report)
        self.assertTrue(list(self.site.glob("artifacts/faults-1/runs/gate-*/report.html")))


class Examples(Site):
    def nightly(self, number: int, parts: str = "1234", cancel: bool = False) -> Job:
        """Runs these shards of a night on GitHub, and returns the job that merges them."""
        jobs = parse(replace(NIGHTLY, "}99", "}03"))["jobs"]
        shutil.rmtree(self.site / "artifacts", ignore_errors=True)
        for part in parts:
            GitHub(self.site, cancel, number).run(jobs["part"], part)
        return GitHub(self.site, number=number).run(jobs["whole"])

    def test_shards_of_a_gate_play_each_guarantee_once(self) -> None:
        """Their cluster cannot start, which saves their faults and still says which was tried."""
        system = {"kind": "maelstrom", "nodes": 1, "program": "/bin/false"}
        guarantees = ["survives-pause", "survives-crash"]
        gate = {"system": system, "workload": "register", "guarantees": guarantees}
        write(self.site / "project/gate.yaml", json.dumps(gate))
        on_github = parse(SPLIT_ON_GITHUB)["jobs"]["faults"]
        on_gitlab = self.pipeline(SPLIT_ON_GITLAB)
        for jobs in (
            [GitHub(self.site).run(on_github, part) for part in "123"],
            [GitLab(self.site).run(on_gitlab, "faults", part) for part in (1, 2, 3)],
        ):
            played = [re.findall(r"(?m)^ [A-Z]+ +(survives-\w+)", job.log) for job in jobs]
            self.assertEqual(played, [["survives-pause"], ["survives-crash"], []])
            self.assertEqual([job.code == 0 for job in jobs], [False, False, True])

    def test_first_command_has_the_exit_code_of_the_verdict(self) -> None:
        write(self.site / "bin/faultline", FAULTLINE)
        new = ["bin/faultline", "new", "--client", "http", "--port", "8000", "--", "true"]
        subprocess.run(new, cwd=self.site, check=True, capture_output=True)
        gate = COMMAND.split()[2]
        self.assertTrue((self.site / gate).is_file())
        for code, bug in enumerate(["", "bug"]):
            self.workload(f"../{gate}", bug)
            job = Job(self.site)
            job.checkout()
            job.bash(COMMAND, {})
            self.expect(code, job)

    def test_each_night_on_github_is_compared_with_the_earlier_ones(self) -> None:
        def summary(code: int, job: Job) -> str:
            return (self.expect(code, job).home / "summary").read_text()

        self.assertIn("No results of shard 4/4", summary(3, self.nightly(1, parts="123")))
        self.workload("../gate.yaml", "bug")
        self.assertRegex(summary(1, self.nightly(2)), r"(?s)1 earlier result: \d new.*--seed=20")
        self.workload("../gate.yaml")
        self.assertRegex(summary(0, self.nightly(3)), f"2 earlier results: {FIXED}")
        page = self.site / "artifacts/nights/3/report.html"
        link, *_ = re.findall(r'href="(\.\./2/[^"]*)"', page.read_text())
        self.assertTrue((page.parent / link).is_file())

    def test_cancelled_night_has_a_summary(self) -> None:
        self.workload("../gate.yaml", duration="1h")
        job = self.expect(3, self.nightly(1, parts="1", cancel=True))
        self.assertIn("UNKNOWN", (job.home / "summary").read_text())

    def test_each_search_on_github_is_compared_with_the_earlier_ones(self) -> None:
        """No scenario ends within a second, so the verdict is unknown on every machine."""
        workflow = parse(replace(SEARCH, "system.yaml --time 4h", "raft --time 1s"))
        for number in 1, 2:
            job = self.expect(3, GitHub(self.site, number=number).run(workflow["jobs"]["search"]))
            self.assertTrue((self.site / f"artifacts/nights/{number}/report.html").is_file())
        self.assertIn("1 earlier result", (job.home / "summary").read_text())

    def test_each_night_on_gitlab_is_compared_with_the_earlier_ones(self) -> None:
        pipeline = self.pipeline(replace(PARALLEL, "}99", "}03"))
        for number, (bug, change) in enumerate([("bug", r"\d new"), ("", FIXED)], 1):
            self.workload("../gate.yaml", bug)
            for part in range(1, 5):
                job = GitLab(self.site, number=number).run(pipeline, "part", part)
                self.assertFalse(self.expect(bool(bug), job).junit)
            job = GitLab(self.site, number=number).run(pipeline, "whole")
            (report,) = self.expect(bool(bug), job).junit
            self.assertEqual("<failure" in report, bool(bug))
            page = self.site / f"artifacts/whole-1/nights/{number}/report.html"
            self.assertRegex(page.read_text(), change)


if __name__ == "__main__":
    # In the background SIGINT is ignored, which the jobs would inherit.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    classes = ["Action", "Template", "Examples"]
    tests = unittest.main(argv=sys.argv[:1] + sys.argv[2:], defaultTest=classes, exit=False)
    if not tests.result.wasSuccessful():
        sys.exit(f"the files of the tests are kept in {SITES}")
    shutil.rmtree(SITES)
