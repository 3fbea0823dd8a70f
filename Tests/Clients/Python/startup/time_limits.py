"""Takes the package's own time limits out of the tests.

A program that ends gives its last frames only a second or two to leave. On a busy machine it rightly gives up, and a test would wait in
vain for the goodbye. So the tests stretch these limits beyond their own bounds. A run that judges real time leaves them as they are.

Each module is changed just after its import, because some programs must let gevent patch Python before they import the package.
"""
import importlib.machinery
import os
import sys

LIMITS = {
    "phi_detector._client": ["_RESUME_TIME"],
    "phi_detector._detectors": ["LINGER", "STARTING_TIME"],
    "phi_detector._feeds.subscriber": ["_TIME_TO_CONNECT"],
    "phi_detector._runner": ["_LOG_TIME"],
    "phi_detector._sigterm": ["_STUCK_TIME", "_GOODBYE_TIME", "LATEST_END"],
}
FACTOR = 200
#: This variable names a limit that stays as it is, because the test waits for it to expire.
KEPT_LIMIT = "TESTS_KEPT_LIMIT"


class StretchingLoader(importlib.machinery.SourceFileLoader):
    def exec_module(self, module):
        super().exec_module(module)
        for name in LIMITS[module.__name__]:
            if name != os.environ.get(KEPT_LIMIT):
                setattr(module, name, FACTOR * getattr(module, name))


class StretchingFinder:
    @staticmethod
    def find_spec(name, path, _target=None):
        if name not in LIMITS:
            return None
        spec = importlib.machinery.PathFinder.find_spec(name, path)
        spec.loader = StretchingLoader(name, spec.origin)
        return spec


def stretch():
    """Call it before the package is imported."""
    if "TESTS_JUDGE_REAL_TIME" not in os.environ:
        sys.meta_path.insert(0, StretchingFinder)
