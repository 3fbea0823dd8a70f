"""Python runs this file at the start of each program of a test, also in the child of `process=True`, because its folder is in PYTHONPATH."""
import time_limits

time_limits.stretch()
