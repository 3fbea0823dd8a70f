name: Draft a release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    container:
      image: swift:6.3-bookworm
      # As in ci.yml. The trial of the packages needs mounts too.
      options: --privileged --init --tmpfs /dev/shm:exec,size=4g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tools/lint reads the commit of an earlier release
          persist-credentials: false
      - run: git config --system --add safe.directory '*' # the checkout belongs to a user outside the container
      # The wheel bundles this system's libraries, and Debian offers the sources only of their present versions.
      - run: apt-get update -q && apt-get upgrade -qy && apt-get install -qy --no-install-recommends iproute2 procps python3
        env:
          DEBIAN_FRONTEND: noninteractive
      # The release must link the versions of the Swift packages on which the tests run.
      - run: swift package resolve && cp Package.resolved "$RUNNER_TEMP/tested.resolved"
      - run: .ci/run
      - run: tools/draft build "$GITHUB_REF_NAME" --tested "$RUNNER_TEMP/tested.resolved"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: dist
          if-no-files-found: error

  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          path: builds
      - run: tools/draft attach "$GITHUB_REF_NAME" builds/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
