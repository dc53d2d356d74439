# The extended tier, started by hand for a branch. The nightly run includes it too.
name: Extended

on:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  extended:
    uses: ./.github/workflows/ci.yml
    with:
      arguments: --extended
      # The tier takes about 45 minutes.
      timeout-minutes: 90
