"""The reward program of a run that Python drives. It only hands its pipes to the calling interpreter."""

import os
import socket
import sys


def main() -> None:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(os.environ["RHEA_REWARD_SOCKET"])
        socket.send_fds(connection, [b"."], [sys.stdin.fileno(), sys.stdout.fileno()])
        connection.recv(1)


if __name__ == "__main__":
    main()
