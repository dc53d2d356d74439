# Checks what the gate cannot, because it runs as root in a Linux container: the container image under Docker, and
# `npm test` on macOS and for an ordinary user.
#
# These jobs have not been run yet. They were written without Docker or macOS, and only checked with actionlint.
name: Platforms

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: platforms-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Build the image
        run: docker build -f packaging/docker/Dockerfile -t torc .
      - name: Write a key, restart the container, and read the key
        run: |
          await_health() {
            timeout 120 sh -c 'until docker inspect -f "{{.State.Health.Status}}" torc | grep -qx healthy; do
              sleep 1
            done'
          }
          docker run --detach --name torc torc
          await_health
          docker exec torc torc put greeting hello
          docker stop torc
          test "$(docker inspect -f '{{.State.ExitCode}}' torc)" = 0
          docker start torc
          await_health
          test "$(docker exec torc torc get greeting)" = hello
      - name: Show the node's log
        if: failure()
        run: docker logs torc

  # As in a newcomer's clone: no root, no git history, and none of the programs that `.ci/run` installs.
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Run npm test without root
        # With CI=true, a test that is skipped for a missing program would fail the run.
        run: |
          test "$(id -u)" -ne 0
          CI=false npm test
