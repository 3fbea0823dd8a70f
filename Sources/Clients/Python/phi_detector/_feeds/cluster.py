"""The common verdicts of a cluster, through any of its detectors."""
import itertools
import time
from collections.abc import Iterator, Sequence

from .._client import Client
from .._core.event import Cursor, Event, published_event
from .._core.messages import JSONObject, as_object
from .._endpoints import addresses
from .._errors import NoAnswer, Refused
from .._keys import KeyPath

_PREFIX = "cluster/"


def cluster_events(
    control: str | Sequence[str] | None = None, *, cursor: Cursor | None = None,
    key: KeyPath | None = None, server_key: KeyPath | None = None, insecure: bool | None = None,
) -> Iterator[Event]:
    """Yields the state of all nodes of a cluster, then `live`, and then each change. It needs no access to etcd.

    `control` names the endpoints for requests of one or more detectors, and has the default of `Client`. If a detector does not answer,
    it yields `silent`, and turns to the next one. Each detector numbers the events itself, so `gap` and the state follow there.
    """
    names = addresses(control, "PHI_CONTROL")
    reader = _Reader(cursor)
    for name in itertools.cycle(names):
        try:
            yield from reader.follow(Client(name, key=key, server_key=server_key, insecure=insecure))
        except (NoAnswer, Refused) as error:
            if isinstance(error, Refused) and error.code not in ("busy", "refused"):
                raise
            yield Event("silent", str(error))
            time.sleep(1)


class _Reader:
    def __init__(self, cursor: Cursor | None) -> None:
        self._cursor = cursor

    def follow(self, client: Client) -> Iterator[Event]:
        while True:
            try:
                yield from self._read(client)
            except Refused as error:
                if error.code not in ("gone", "other-epoch"):
                    raise
                self._cursor = None
                yield Event("gap", "This detector does not have the next event. The state of each node follows.")

    def _read(self, client: Client) -> Iterator[Event]:
        _check_membership(client)
        if self._cursor is None:
            page = client.request("wait", prefix=_PREFIX)
            end = Cursor(page["epoch"], page["through"])
            page = {"more": True, "through": 0}
            while page["more"]:
                page = client.request("snapshot", prefix=_PREFIX, epoch=end.epoch, since=page["through"])
                yield from (event for event in _events(page) if event.data["sequence"] <= end.sequence)
            self._cursor = end
        is_live = False
        while True:
            page = client.request("events", prefix=_PREFIX, epoch=self._cursor.epoch, since=self._cursor.sequence)
            yield from _events(page)
            self._cursor = Cursor(page["epoch"], page["through"])
            if page["more"]:
                continue
            if not is_live:
                is_live = True
                yield Event("live", "All events so far were delivered.")
            _check_membership(client)
            client.request("wait", prefix=_PREFIX, epoch=page["epoch"], since=page["through"])


def _check_membership(client: Client) -> None:
    cluster = as_object(client.request("status").get("cluster"))
    if not cluster:
        raise Refused("no-match", "this detector is in no cluster: use events() for its own verdicts")
    if problem := cluster.get("problem") or (None if cluster.get("id") else "it has not joined yet"):
        raise Refused("busy", f"this detector does not have the verdicts of its cluster: {problem}")


def _events(page: JSONObject) -> Iterator[Event]:
    return (published_event(Cursor(page["epoch"], data["sequence"]), data) for data in page["events"])
