"""Prints in hexadecimal the bytes that examples/python/bare_node.py makes from these fields.

    one_heartbeat.py GROUP NAME INTERVAL INCARNATION SEQUENCE SENT
"""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[4] / "examples/python"))
sys.dont_write_bytecode = True
import bare_node

group, name, interval, *numbers = sys.argv[1:]
print(bare_node.heartbeat(group, name, float(interval), *map(int, numbers)).hex())
