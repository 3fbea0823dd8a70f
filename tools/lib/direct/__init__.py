"""tools/bench --direct: what nodes cost that have one TCP connection each."""
