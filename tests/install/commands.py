"""Runs commands for the installation tests."""
import shlex
import subprocess
import sys


def run(*command, **options):
    """Returns the command's stdout and stderr. Ends the test if it fails."""
    words = [str(word) for word in command]
    result = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", check=False, **options)
    if result.returncode != 0:
        sys.exit(f"{shlex.join(words)}\nexited with {result.returncode}:\n{result.stdout[-20000:]}")
    return result.stdout
