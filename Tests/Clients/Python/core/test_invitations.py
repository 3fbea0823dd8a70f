"""Which token of a file the node web/a sends with, and which one it reads with. InvitationTests.swift has the same vectors."""
import json
from pathlib import Path

import pytest
from phi_detector._host import invitation


@pytest.mark.parametrize("vector", json.loads((Path(__file__).parents[2] / "invitations.json").read_text()))
def test_the_choice_of_a_token(vector, tmp_path, monkeypatch):
    file = tmp_path / "invitation"
    file.touch(0o600)
    file.write_text(vector["file"])
    monkeypatch.setenv("PHI_INVITATION", str(file))
    found = [invitation.find(True, "web/a"), invitation.find(False)]
    assert [each and each.purpose for each in found] == [vector["sends"], vector["reads"]]
