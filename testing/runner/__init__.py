"""The modes of test.sh that run jobs: `--all`, `--for` and `--sweep`. contributing/tests.md explains the queue."""
