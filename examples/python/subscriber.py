#!/usr/bin/env python3
"""Prints the events of a detector, one JSON object per line: each event once, in order, none missing.

    pip install ./Sources/Clients/Python
    python3 examples/python/subscriber.py tcp://127.0.0.1:7711 tcp://127.0.0.1:7712               # all events
    python3 examples/python/subscriber.py tcp://127.0.0.1:7711 tcp://127.0.0.1:7712 suspect edge  # one level and group

The first lines are the current state: the last event of each node. PHI_KEY and PHI_SERVER_KEY name its keys, if any.
"""

import json
import signal
import sys

import phi_detector as phi


def main(endpoint: str, control: str, level: str | None = None, group: str | None = None) -> None:
    # It keeps no table of nodes, so after a gap it needs only what has changed.
    for event in phi.events(endpoint=endpoint, control=control, level=level, group=group, start_over=False):
        if event.cursor:
            print(json.dumps(event.data, ensure_ascii=False, separators=(",", ":")), flush=True)
        elif event.kind == "live":
            sys.stderr.write("up to date\n")
        elif event.kind != "silent":  # which the package logs
            sys.stderr.write(f"{event.explanation}\n")


if __name__ == "__main__":
    if not 3 <= len(sys.argv) <= 5:
        sys.exit(__doc__)
    for number in (signal.SIGINT, signal.SIGPIPE):  # end without a traceback
        signal.signal(number, signal.SIG_DFL)
    try:
        main(*sys.argv[1:])
    except ValueError as error:
        sys.exit(str(error))
