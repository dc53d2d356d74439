# Runs `.ci/run` for the other workflows. The tests compare Torc with Debian 12's Redis 7.0 and client libraries, so
# they run in that distribution. They create network namespaces and mount file systems, so the container is privileged.
name: CI

on:
  workflow_call:
    inputs:
      arguments:
        description: Arguments of .ci/run
        type: string
        default: ""
      timeout-minutes:
        type: number
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes }}
    container:
      image: node:26-bookworm
      options: --privileged --init
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/setup-go@v5
        with:
          go-version-file: tests/process/clients/go/go.mod
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      # The builds of actions/setup-python need a newer glibc than the container has.
      - name: Install Python
        run: |
          micromamba create -y -q -p /opt/python --override-channels -c conda-forge "python=$(cat .python-version)"
          echo /opt/python/bin >>"$GITHUB_PATH"
      - name: Install Maven
        env:
          VERSION: 3.10.3
        run: |
          releases=https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven
          curl -fsSL "$releases/$VERSION/apache-maven-$VERSION-bin.tar.gz" | tar -xz -C /opt
          echo "/opt/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
      - name: Run the tests
        env:
          ARGUMENTS: ${{ inputs.arguments }}
        run: |
          git config --global --add safe.directory "$PWD"
          read -ra arguments <<<"$ARGUMENTS"
          .ci/run "${arguments[@]}"
