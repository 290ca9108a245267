"""Imitates as much of GitHub's and GitLab's runners as the recipes use.

Scripts run in bash. The actions `actions/*`, and GitLab's cache and artifacts, are stand-ins that
copy directories.
"""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

ROOT = Path(__file__).resolve().parents[3]
ACTION = ".github/actions/faultline"
HANG_SECONDS = 300


def parse(text: str) -> Any:
    """Keeps scalars as strings, which inputs and variables are."""
    return yaml.load(text, yaml.BaseLoader)


def extend(template: Any, own: Any) -> Any:
    """Merges mappings key by key, as GitLab's `extends` does. Lists are replaced."""
    if not isinstance(template, dict):
        return own
    return template | {key: extend(template.get(key), value) for key, value in own.items()}


def copy(source: Path, target: Path) -> bool:
    if source.exists():
        shutil.copytree(source, target, symlinks=True, dirs_exist_ok=True)
    return source.exists()


class Job:
    """A job on a new machine. Jobs share `site`: its project, PATH, server, cache and artifacts."""

    def __init__(self, site: Path, cancel: bool = False, number: int = 7) -> None:
        self.site, self.cancel, self.number = site, cancel, str(number)
        self.home = Path(tempfile.mkdtemp(dir=site))
        self.work = self.home / "work"
        self.work.mkdir()
        self.env = {"PATH": str(site / "bin"), "HOME": str(self.home), "CI": "true"}
        self.status, self.code, self.log = "success", 0, ""
        self.junit: list[str] = []  # the reports that the runner has collected

    def checkout(self) -> None:
        copy(self.site / "project", self.work)

    def bash(self, script: str, env: dict[str, str]) -> None:
        file = self.home / "script"  # not `bash -c`, which adds an `exec` of its own
        file.write_text(script)
        process = subprocess.Popen(
            ["bash", "--noprofile", "--norc", "-eo", "pipefail", file],
            cwd=self.work,
            env=self.env | env,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        try:
            self.log += self.wait(process)
        except BaseException:
            os.killpg(process.pid, signal.SIGKILL)
            raise
        self.code = self.code or process.returncode
        if self.code and self.status == "success":
            self.status = "failure"

    def is_serving(self) -> bool:
        """Looks for the file that the server writes. Unlike `glob`, `walk` skips what vanishes."""
        return any("serving" in files for _, _, files in os.walk(self.work))

    def wait(self, process: subprocess.Popen[str]) -> str:
        deadline = time.monotonic() + HANG_SECONDS
        while time.monotonic() < deadline:
            with suppress(subprocess.TimeoutExpired):
                return process.communicate(timeout=0.1)[0]
            if self.cancel and self.is_serving():
                self.cancel, self.status = False, "cancelled"
                self.interrupt(process.pid)
        raise TimeoutError(f"this script hangs:\n{(self.home / 'script').read_text()}")

    def interrupt(self, shell: int) -> None:
        """Sends the first signal of a cancellation. The later ones would be timing assertions."""
        raise NotImplementedError


class GitHub(Job):
    def interrupt(self, shell: int) -> None:
        os.kill(shell, signal.SIGINT)

    def run(self, job: Any, part: str = "") -> Job:
        self.env |= {
            "GITHUB_ACTIONS": "true",
            "GITHUB_RUN_NUMBER": self.number,
            "GITHUB_SHA": f"commit-{self.number}",
            "GITHUB_SERVER_URL": (self.site / "server").as_uri(),
            "GITHUB_STEP_SUMMARY": str(self.home / "summary"),
            "GITHUB_WORKSPACE": str(self.work),
            "RUNNER_TEMP": str(self.home),
        }
        self.steps(job["steps"], {"matrix.part": part, "github.run_id": self.number}, {})
        return self

    def steps(self, steps: Any, context: dict[str, str], env: dict[str, str]) -> None:
        def expand(text: str) -> str:
            return re.sub(r"\$\{\{ (\S+) }}", lambda match: context[match[1]], text)

        for step in steps:
            if not self.holds(step.get("if", "success()"), context):
                continue
            given = step.get("env" if "run" in step else "with", {})
            values = {key: expand(value) for key, value in given.items()}
            if "run" in step:
                outputs = self.script(expand(step["run"]), env | values)
            else:
                outputs = self.use(step["uses"], values)
            context |= {f"steps.{step.get('id')}.outputs.{key}": outputs[key] for key in outputs}

    def holds(self, condition: str, context: dict[str, str]) -> bool:
        text = condition if "()" in condition else f"success() && ({condition})"
        text = re.sub(r"(\w+)\(\)", lambda match: str(match[1] in ("always", self.status)), text)
        text = re.sub(r"\w+\.[\w.-]+", lambda match: repr(context.get(match[0], "")), text)
        return bool(eval(text.replace("&&", "and").replace("||", "or"), {}))

    def script(self, script: str, env: dict[str, str]) -> dict[str, str]:
        output, path = self.home / "output", self.home / "path"
        output.write_text("")
        path.write_text("")
        self.bash(script, env | {"GITHUB_OUTPUT": str(output), "GITHUB_PATH": str(path)})
        self.env["PATH"] = ":".join([*path.read_text().splitlines(), self.env["PATH"]])
        return dict(line.split("=", 1) for line in output.read_text().splitlines())

    def use(self, action: str, inputs: dict[str, str]) -> dict[str, str]:
        name, ref = action.split("@")
        cache, artifacts = self.site / "cache", self.site / "artifacts"
        match name:
            case "actions/checkout":
                self.checkout()
            case "actions/cache/restore":
                if copy(cache / inputs["key"], self.work / inputs["path"]):
                    return {"cache-hit": "true"}
                if "restore-keys" in inputs:
                    for latest in sorted(cache.glob(inputs["restore-keys"] + "*"))[-1:]:
                        copy(latest, self.work / inputs["path"])
            case "actions/cache/save":
                copy(self.work / inputs["path"], cache / inputs["key"])
            case "actions/upload-artifact":
                shutil.rmtree(artifacts / inputs["name"], ignore_errors=True)
                copy(self.work / inputs["path"].splitlines()[0], artifacts / inputs["name"])
            case "actions/download-artifact":
                for artifact in artifacts.glob(inputs["pattern"]):
                    copy(artifact, self.work / artifact.name)
            case _:
                assert name == f"OWNER/faultline/{ACTION}", f"no stand-in for {name}"
                self.composite(ref, inputs)
        return {}

    def composite(self, ref: str, inputs: dict[str, str]) -> None:
        action = parse((ROOT / ACTION / "action.yml").read_text())
        defaults = {key: value["default"] for key, value in action["inputs"].items()}
        assert inputs.keys() <= defaults.keys(), inputs
        context = {f"inputs.{key}": value for key, value in (defaults | inputs).items()} | {
            "github.action_repository": "OWNER/faultline",
            "github.action_ref": ref,
            "runner.temp": str(self.home),
        }
        path = self.site / "server/OWNER/faultline.git" / ACTION
        self.steps(action["runs"]["steps"], context, {"GITHUB_ACTION_PATH": str(path)})


class GitLab(Job):
    def interrupt(self, shell: int) -> None:
        os.killpg(shell, signal.SIGTERM)  # as the shell executor does

    def run(self, pipeline: Any, name: str, part: int = 1) -> Job:
        own = pipeline[name]
        template = parse((ROOT / "docs" / pipeline["include"]["local"]).read_text())[own["extends"]]
        job = extend(template, own)
        env = job["variables"] | {
            "CI_COMMIT_SHORT_SHA": f"commit-{self.number}",
            "CI_PIPELINE_IID": self.number,
            "CI_PROJECT_DIR": str(self.work),
        }
        if "parallel" in job:
            env |= {"CI_NODE_INDEX": str(part), "CI_NODE_TOTAL": job["parallel"]}
        self.checkout()
        for needed in job.get("needs", []):
            for artifact in self.site.glob(f"artifacts/{needed}-*"):
                copy(artifact, self.work)
        cache = self.site / "cache" / job["cache"]["key"].replace("$CI_JOB_NAME_SLUG", name)
        copy(cache, self.work)
        self.bash("\n".join(job["before_script"] + job["script"]), env)
        if self.saves(job["cache"]):
            shutil.rmtree(cache, ignore_errors=True)
            for path in job["cache"]["paths"]:
                copy(self.work / path, cache / path)
        if self.saves(job["artifacts"]):
            self.upload(job["artifacts"], self.site / f"artifacts/{name}-{part}")
        return self

    def saves(self, section: Any) -> bool:
        return self.status == "success" or section.get("when") == "always"

    def upload(self, artifacts: Any, target: Path) -> None:
        def matches(patterns: list[str]) -> list[Path]:
            patterns = [pattern.replace("$CI_PIPELINE_IID", self.number) for pattern in patterns]
            return [path for pattern in patterns for path in self.work.glob(pattern)]

        shutil.rmtree(target, ignore_errors=True)
        for path in matches(artifacts["paths"]):
            copy(path, target / path.name)
        self.junit = [path.read_text() for path in matches(artifacts["reports"]["junit"])]
