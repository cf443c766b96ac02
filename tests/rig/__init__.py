"""What the Python tests share: cluster launchers, clients and waiting. See README.md."""
