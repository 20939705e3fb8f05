"""Rhea's native programs, libraries and headers. The package has no Python API."""
import os

# The installation prefix. Pass it as CMAKE_PREFIX_PATH for find_package(Rhea).
PREFIX: str = os.path.join(os.path.dirname(os.path.abspath(__file__)), "native")
