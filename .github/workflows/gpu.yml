# Runs the acceptance test on a runner with one or two NVIDIA GPUs, which needs the label "gpu".
# This workflow has not run yet.
name: gpu
on:
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: gpu

jobs:
  acceptance:
    runs-on: [self-hosted, linux, x64, gpu]
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: ./run_tests.sh --gpu
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: gpu-report
          path: outputs/gpu-report.txt
