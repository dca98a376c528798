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

test_exchange_features.py combines the features of the wallet `hot` on top of these:

plan         what a seed enables, and the routes of each action; a new action is an entry in FEATURES and a method
application  the actions of a client that uses every feature
procedures   the actions of the operator, who follows the manual
alerts       the shipped alert rules, and the quiet phase in which the operator responds to them
accountant   reads statements and deposits while the run lasts
audit        what the checker verifies in addition
scenario     one run
"""
