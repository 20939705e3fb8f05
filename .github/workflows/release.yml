# A tag vX.Y.Z builds the wheel, tests it on other systems and attaches it to a draft release.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - name: Check that the tag matches the version
        if: github.ref_type == 'tag'
        run: grep -F "project(rhea VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - run: packaging/build_wheel.sh dist
      - uses: actions/upload-artifact@v4
        with:
          name: wheel
          path: dist/*.whl

  test:
    needs: build
    runs-on: ubuntu-24.04
    strategy:
      matrix:
        image: ["python:3.11-slim", "python:3.13-slim", "quay.io/pypa/manylinux_2_28_x86_64"]
    container: ${{ matrix.image }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: wheel
          path: dist
      - run: |
          export PATH="/opt/python/cp311-cp311/bin:$PATH" # in the manylinux image
          pip install --no-cache-dir dist/*.whl
          python tests/install/smoke.py

  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: wheel
          path: dist
      - run: gh release create "$GITHUB_REF_NAME" dist/*.whl --draft --generate-notes --repo "$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
