"""The parts of tools/compat. Each part observes facts about a build; those of a release must hold for every later build."""
