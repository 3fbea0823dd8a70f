"""Where a node and a subscriber connect to. DetectorSearchTests.swift has the same vectors."""
import json
from pathlib import Path

import pytest
from phi_detector._endpoints import addresses, feed_addresses


@pytest.mark.parametrize("vector", json.loads((Path(__file__).parents[2] / "search.json").read_text()))
def test_the_choice_of_a_detector(vector, monkeypatch):
    for name, value in ({"PHI_INVITATION": "none"} | vector["variables"]).items():
        monkeypatch.setenv(name, value)
    assert addresses(vector.get("to"), "PHI_HEARTBEATS") == vector["heartbeats"]
    assert [list(feed) for feed in feed_addresses(vector.get("events"), vector.get("control"))] == vector["feeds"]
