# Runs the README's two commands in a fresh clone on Ubuntu, as a user with sudo and as one without.
# This workflow has passed actionlint, but has not run yet.
name: ubuntu
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ubuntu-${{ github.ref }}
  cancel-in-progress: true

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, sudo: true }
          - { os: ubuntu-24.04, sudo: false }
          - { os: ubuntu-22.04, sudo: true }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - name: Make sudo fail, as it does without a password
        if: ${{ !matrix.sudo }}
        run: |
          mkdir "$RUNNER_TEMP/bin"
          ln -s /usr/bin/false "$RUNNER_TEMP/bin/sudo"
          echo "$RUNNER_TEMP/bin" >>"$GITHUB_PATH"
      - run: RECIPE=finetune ./run_train.sh
      - run: ./run_tests.sh
