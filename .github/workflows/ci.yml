name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # Tests create network namespaces and mounts, and run programs that they have written to /dev/shm, which Docker forbids by default.
      options: --privileged --init --tmpfs /dev/shm:exec,size=4g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tools/lint reads the commit of an earlier release
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the checkout belongs to a user outside the container
      - run: apt-get update -q && apt-get upgrade -qy && apt-get install -qy --no-install-recommends iproute2 procps python3
        env:
          DEBIAN_FRONTEND: noninteractive
      - run: .ci/run
