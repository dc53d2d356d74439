# All four tiers, which take about five hours on two cores, in six jobs that share one seed. To repeat a job locally:
# .ci/run --nightly --seed SEED --shard K/6
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. If empty, a fresh one is chosen.
        type: string
        default: ""

permissions:
  contents: read

jobs:
  seed:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      seed: ${{ steps.choose.outputs.seed }}
    steps:
      - name: Choose the seed
        id: choose
        env:
          SEED: ${{ inputs.seed }}
        run: echo "seed=${SEED:-$((SRANDOM % 2 ** 31))}" | tee -a "$GITHUB_OUTPUT" "$GITHUB_STEP_SUMMARY"

  nightly:
    needs: seed
    strategy:
      # The shards run different tests, so a failure in one says nothing about the others.
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    uses: ./.github/workflows/ci.yml
    with:
      arguments: --nightly --seed ${{ needs.seed.outputs.seed }} --shard ${{ matrix.shard }}/6
      timeout-minutes: 150
