"""A wallet with a long history, and the cost of every route and command on it."""
