"""Makes the data of a release with that release's programs; `testing/releases.sh data` runs it.

Each function leaves the files of one archive in a folder, and records what the programs reported about them.
test_releases.py and test_released_*.py expect the same reports from every later version.
"""
