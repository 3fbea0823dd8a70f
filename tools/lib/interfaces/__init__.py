"""What each interface of Phi costs at two sizes: `tools/bench --interfaces`."""
