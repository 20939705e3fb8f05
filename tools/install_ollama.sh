#!/usr/bin/env bash
# Installs Ollama into .venv/ollama, for the export tests. Nothing else needs Ollama.
exec "$(dirname "$0")/install_from_conda.sh" ollama 0.24.0
