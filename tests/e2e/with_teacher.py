"""Runs a command beside a mock of a hosted model, and prints the prompts that it got, as JSON.

    unshare -rn python with_teacher.py finish|interrupt COMMAND...

Saved replies belong to an address, so the port is fixed, which needs a private network namespace.
`interrupt` kills the command when it sends the prompt "late".
"""

import json
import subprocess
import sys

from hosted_mock import hosted_mock
from program import require, wait_until

PORT = 8080
TEACHER = f"http://127.0.0.1:{PORT}/v1#teacher"


def main(mode: str, command: list[str]) -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with hosted_mock(PORT) as mock:
        if mode == "finish":
            mock.released.set()
            result = subprocess.run(command, stdout=sys.stderr, stderr=subprocess.PIPE, text=True, check=False)
            require(result.returncode == 0 or " rows have no response" in result.stderr, result.stderr)
        else:
            with subprocess.Popen(command, stdout=sys.stderr) as process:
                wait_until(lambda: mock.asked["late"])
                process.kill()
        print(json.dumps(list(mock.asked)))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
