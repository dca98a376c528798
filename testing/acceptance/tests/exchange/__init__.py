"""An exchange under faults, for test_exchange.py.

deployment  the processes
transports  one request over REST, JSON-RPC or the CLI, whose caller may disconnect
clients     the operations; a new one is a method of Client and an entry in OPERATIONS
customers   the customers of examples/exchange, for test_exchange_accounts.py
volumes     the same with restores of the directory, and a second application
faults      the faults; a new one is a method of Faults and an entry in FAULTS
journal     every request with its responses, and the violations
books       the balances according to the wallets' webhooks
checker     compares the journal and the books with the node's blocks
"""
