# The list of sweeps: the long tests. testing/commands.sh defines the functions that their commands call.
#
#   sweep NAME DESCRIPTION PATHS COMMAND [SCALE]
#
# PATHS are the files that the sweep guards, as prefixes in which * matches any text. The acceptance files that COMMAND names count too.
# In COMMAND, `$(scaled N)` is N times --scale, and `$seed` is --seed, or 1.
# With SCALE, the sweep is in the queue at that scale and with the seed 1. Add it once the sweep has passed so, in about three minutes.

previous_release=60f1bf88
# A short, seeded run shows that every target builds and starts; it needs no optimization.
fuzzer=(env CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_DEBUG=false testing/fuzz/run.sh)
earlier_programs="a folder with the previous release's programs"

consensus='crates/consensus/ crates/node/core/ crates/chain/seal/ crates/chain/ledger/src/stake'
database='crates/node/sqlite/ crates/node/storage/ migrations/node/'
operations='services/validator/src/ services/node/src/tools services/node/src/stake services/node/src/amendments'
wallet='wallet/rules/ wallet/hot/ services/wallet/ migrations/wallet/'
exchange="$wallet testing/acceptance/tests/exchange/ testing/acceptance/tests/replicated_volume.py testing/faults/src/replica.c"

# Sweeps with a build of their own.
sweep lightning 'a channel, the generated client and the page of the Lightning service' \
    'services/lightning/ synod/src/up/lightning openapi/lightning.json' \
    'services/lightning/test.sh -k "both_sides_close_a_channel and pow or generated_client or test_page or shared_port"'
sweep lightning-states 'each Lightning command in each state of an invoice, a channel and a row of nodes' \
    'services/lightning/ synod/src/up/lightning' \
    'services/lightning/test.sh -k "test_invoices or test_balance or test_row"'
sweep regtest-suites 'third-party test suites against the drop-in bitcoind and electrs' \
    'testing/compat/ services/rpc/ synod/src/compat services/explorer/src/electrum' \
    'testing/compat/run.sh'
sweep fuzzer 'every fuzz target under libFuzzer' \
    'testing/fuzz crates/bitcoin/ crates/chain/seal/ crates/chain/chainspec/ crates/records/ crates/references/ wallet/core/' \
    'FUZZ_OPTIONS="-seed=$seed -runs=$(scaled 200)" "${fuzzer[@]}" $(scaled 10)'
sweep api-documentation 'cargo doc, without warnings' \
    'crates/api/ crates/testkit/ clients/rust/ */lib.rs' \
    'RUSTDOCFLAGS="-D warnings" cargo doc --workspace --locked --no-deps --keep-going'
sweep install 'the documented ways to cargo install synod; optimized builds' \
    'rust-toolchain.toml synod/Cargo.toml' \
    'SYNOD_INSTALL=1 acceptance test_install.py'
sweep low-work-headers 'ten million low-work headers; an optimized build' \
    'crates/node/core/src/*header' \
    'crate synod-node-core --release --test node_core -- --ignored p01_ten_million'
sweep lightning-kills 'Lightning nodes killed during payments' \
    'services/lightning/' \
    'SYNOD_CHANNEL_KILLS=$(scaled 120) services/lightning/test.sh -s -k test_kills'

# Earlier releases.
sweep released-data 'the stored data of every release' \
    'migrations/ testing/released/ testing/acceptance/tests/released crates/support/schema/ crates/support/keyfile/ crates/chain/chainspec/ wallet/core/src/keystore wallet/hot/src/store wallet/*/upgrade synod/src/up/options/file synod/src/data_dir/saved_options' \
    'SYNOD_ALL_RELEASES=1 acceptance test_releases.py test_released_accounts.py test_released_features.py test_released_invoices.py test_released_killed.py test_released_proofs.py test_released_restores.py test_released_safeguards.py test_released_service.py test_released_signers.py test_released_terms.py -n 2'
sweep previous-manual "the commands and examples of the previous release's README and manual, with today's programs" \
    'CHANGELOG.md openapi/ docs/reference/ clients/ testing/releases.sh testing/acceptance/plugins/' \
    'needs_commit $previous_release; testing/releases.sh manual $previous_release'
sweep rolling-upgrade 'an upgrade from the previous release, one machine at a time' \
    'crates/node/gossip/ crates/consensus/members/ crates/chain/seal/' \
    'needs_variable SYNOD_EARLIER_BIN "$earlier_programs"; acceptance test_rolling_upgrade.py test_closed_network.py'
sweep previous-payments 'what random requests store, against what the previous release stores' \
    'wallet/hot/src/hot/spending wallet/rules/src/request wallet/cli/src/commands/send services/wallet/src/http/payments services/wallet/src/spend' \
    'needs_variable SYNOD_EARLIER_BIN "$earlier_programs"; SYNOD_SWEEP_SEED=$seed SYNOD_REQUESTS=$(scaled 150 30) acceptance test_previous_payments.py'

# Ledger and storage.
sweep differential "more cases against Bitcoin Core's script code and rust-bitcoin" \
    'crates/bitcoin/ crates/chain/ledger/ testing/differential/' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_DIFFERENTIAL_ROUNDS=$(scaled 5) crate synod-differential --features bitcoin-core'
sweep signatures 'more signatures against the reference verifier' \
    'crates/bitcoin/sigcheck/' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_ROUNDS=$(scaled 5000) crate synod-sigcheck --test sigcheck differential::'
sweep properties 'other cases in the property tests' \
    'crates/bitcoin/ crates/chain/ crates/records/ crates/references/ crates/consensus/pos/ crates/node/core/ wallet/core/ testing/fuzz-targets/' \
    'export PROPTEST_RNG_SEED=$((seed + 1)); "${rust_tests[@]}" $(basic_targets) --test={encoding,script,seal} && crate synod-records && crate synod-fuzz-targets --test replay'
sweep database-crashes 'kills and power cuts at any write or sync, also while the database is created' \
    "$database testing/faults/" \
    'SYNOD_SWEEP_SEED=$seed SYNOD_KILLS=$(scaled 1000) SYNOD_CUTS=$(scaled 300 60) SYNOD_CREATION_ROUNDS=$(scaled 10) crate synod-sqlite --test sqlite -- crash:: creation::'
sweep database-damage 'bits flipped in the database' \
    "$database" \
    'SYNOD_SWEEP_SEED=$seed SYNOD_FLIPS=$(scaled 10000) crate synod-sqlite --test sqlite damage::'
sweep node-kills 'a node killed under posted blocks and transactions' \
    "$database services/node/src/chain services/node/src/mempool_store services/node/tests/*kills_over_rest" \
    'SYNOD_SWEEP_SEED=$seed SYNOD_REST_KILLS=$(scaled 200) crate synod-node --test node kills_over_rest'
sweep node-damage 'flipped bits, read over REST' \
    "$database services/node/src/damage services/node/tests/node/process/limits" \
    'SYNOD_SWEEP_SEED=$seed SYNOD_REST_FLIPS=$(scaled 1000) crate synod-node --test node no_flipped_bit'
sweep long-sync 'disk space, bytes written and CPU time of a sync' \
    "$database crates/node/gossip/ services/node/src/tasks" \
    'SYNOD_SYNC_BLOCKS=$(scaled 20000 20000) acceptance test_standalone_nodes.py -k in_proportion'

# Consensus and its operation.
sweep engines 'the tests that otherwise run under one stake engine and one member engine, under the others too' \
    "$consensus synod/src/up synod/src/data_dir synod/src/control examples/shop/ testing/acceptance/tests/engine_selection.py" \
    'crate synod --test synod -- --ignored && acceptance tests -m ci_engines -n 2'
sweep simulated-faults 'random faults and slow periods in simulated networks of each engine' \
    "$consensus lab/" \
    'SYNOD_SWEEP_SEED=$seed SYNOD_SEARCH_RUNS=$(scaled 300) SYNOD_SLOW_RUNS=$(scaled 10) crate synod-lab --test lab -- random_faults random_slow_periods'
sweep varied-exercises 'each exercise and each plan of the manual, with one value or step changed' \
    'lab/ docs/agreement.md docs/consensus.md' \
    'SYNOD_VARIED_PERCENT=$(scaled 100) crate synod-lab --test lab -- varied_'
sweep small-networks 'every small pos and dpos network, as validators join, fail and unbond' \
    'crates/consensus/pos/ crates/consensus/dpos/ crates/consensus/registry/tests/ crates/chain/seal/src/rewards crates/chain/seal/src/departure' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_SMALL_PERCENT=$(scaled 100) crate synod-registry --test small_networks -- --nocapture have_all_properties'
sweep restored-delegate 'finality returns with a delegate while another one, restored, does not vote' \
    'crates/consensus/dpos/src/chain/ services/validator/src/' \
    'SYNOD_RESTORED_DELEGATE=1 acceptance test_voters.py -k beside_a_restored_one'
sweep former-small-networks 'a part of those networks without the term orderly_turnover' \
    'crates/consensus/dpos/src/jail crates/consensus/dpos/src/chain/' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_SMALL_PERCENT=$(scaled 30) crate synod-registry --test small_networks -- --nocapture --ignored'
sweep partitions 'random partitions of pos and dpos networks' \
    'crates/consensus/pos/ crates/consensus/dpos/' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_SEEDS=$(scaled 100) crate synod-engine-pos --package synod-engine-dpos --test pos --test network over_many_seeds'
sweep long-stake-chains "an engine's memory on a long chain, and a restart after a long stall" \
    'crates/consensus/pos/ crates/consensus/dpos/ crates/node/core/' \
    'SYNOD_SLOTS=$(scaled 4000 400) crate synod-node-core --test node_core -- --include-ignored engine_state_does_not_grow more_stalled_rounds'
sweep signer-crashes 'a signer killed, or its power cut, while it signs' \
    'services/validator/ testing/faults/' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_KILLS=$(scaled 1000 100) SYNOD_CUTS=$(scaled 300 60) crate synod-validator --test validator crash::'
sweep member-kills 'members killed on bad links' \
    'crates/consensus/members/ crates/consensus/bft/ crates/consensus/raft/ crates/consensus/paxos/ crates/node/core/' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_MEMBER_KILLS=$(scaled 100) crate synod-node-core --test node_core repeated_member_crashes'
sweep member-memory "a member's heap on a long chain" \
    'crates/consensus/members/ crates/consensus/bft/ crates/node/core/' \
    'SYNOD_HEAP_BLOCKS=$(scaled 50000 3000) crate synod-node-core --test memory -- --show-output'
sweep linearizability 'histories of records under partitions and kills' \
    'crates/records/ crates/consensus/members/ services/node/src/read_barrier services/*/records wallet/hot/*/records synod/tests/synod/linearizability' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_HISTORIES=$(scaled 5) crate synod --test synod linearizability'
sweep restarts 'real services of each engine stopped, suspended, killed and started in random orders' \
    "$consensus crates/node/sync/ services/validator/src/ services/node/src/app services/node/src/stake" \
    'SYNOD_RESTART_FIRST_SEED=$seed SYNOD_RESTART_SEEDS=$(scaled 5) acceptance test_restarts.py -k random'
sweep network-life 'networks of synod up stopped, killed, copied, moved, deleted and started side by side, with jumps of the clock; needs root' \
    'synod/src/up synod/src/data_dir synod/src/control/time.rs synod/src/process.rs synod/src/control/down.rs crates/node/gossip/src/*handshake testing/acceptance/tests/projects.py' \
    'SYNOD_LIFE_SEED=$seed SYNOD_LIFE_SEQUENCES=$(scaled 220) acceptance test_network_life.py -k starts_with'
sweep operator-mistakes 'operators who amend late, forget member lists, restore keys and follow the printed advice' \
    "$operations synod/src/doctor" \
    'SYNOD_OPERATOR_FIRST_SEED=$seed SYNOD_OPERATOR_SEEDS=$(scaled 2) acceptance test_operator_mistakes.py -k random -n 2 --dist load'
sweep leaked-key "the procedure after a validator's key has leaked" \
    "$operations" \
    'SYNOD_OPERATOR_SEEDS=1 acceptance test_leaked_key.py'
sweep reindex 'reindexes of long and pruned chains, and beside rival ones' \
    'services/node/src/tools/reindex services/node/src/amendments' \
    'SYNOD_OPERATOR_SEEDS=1 acceptance test_reindex_guard.py -k "pruned or rival"' 1
sweep recoveries "the manual's procedures for lost machines and keys" \
    "$operations docs/recovery.md" \
    'SYNOD_RECOVERIES=1 acceptance test_replace_machine.py test_recovery_procedures.py test_founded_networks.py test_closed_network.py -n 2'
sweep outages 'each machine of a deployment killed, unplugged and left behind; needs root' \
    'packaging/ testing/acceptance/machines/ crates/support/service/src/upstreams docs/deployment.md docs/recovery.md' \
    'SYNOD_OUTAGE_SECONDS=$(scaled 20) acceptance test_machines.py'
sweep dead-peers 'a dead peer whose connection stays open' \
    'crates/node/gossip/ services/node/src/peers' \
    'SYNOD_DEAD_PEERS=1 acceptance test_peer_discovery.py -k dead' 1
sweep containers "the container profiles of the other engines, and the shop's container under raft" \
    'Dockerfile docker docs/remote.md testing/acceptance/tests/testnet_image.py' \
    'SYNOD_PROFILES="dpos bft raft paxos members.yml" acceptance test_containers.py -k "profile_of_an_engine or members_run_alone or shop_passes"'
sweep testnet-image "the test network's image: options, restarts, the rest of its page, and the payments of dist.yml" \
    'Dockerfile docker/synod-testnet docs/remote.md .github/pay.sh testing/acceptance/tests/testnet_image.py' \
    'SYNOD_TESTNET_IMAGE=1 acceptance test_testnet_image.py'
sweep kubernetes 'the Helm chart and its manual on a real cluster, whose pods fail while a client pays; needs root' \
    'packaging/helm/ docs/kubernetes.md testing/acceptance/cluster/ testing/acceptance/tests/cluster services/node/src/http/chain/committed' \
    'testing/install.sh --cluster; SYNOD_KUBERNETES_SEED=$seed acceptance test_kubernetes.py'

# Explorer and JSON-RPC.
sweep themes 'every page of the explorer in every theme' \
    'services/explorer/assets/ services/explorer/templates/ services/explorer/src/pages/ services/explorer/src/texts/ testing/acceptance/node/browser.js testing/acceptance/tests/browsed.py' \
    'SYNOD_ALL_THEMES=1 acceptance test_browser.py -k theme'
sweep explorer-states 'the pages, JSON, CSV files and commands of every engine, in each state of payments, validators and members' \
    'services/explorer/src/views services/explorer/src/pages/stake services/node/src/http/validators testing/acceptance/tests/displays.py' \
    'acceptance test_explorer_states.py'
sweep explorer-search 'the links of up to 300 pages of each kind under every engine, and a search for all that they show' \
    'services/explorer/src/views/search services/explorer/index/src/explore/search services/explorer/templates/ testing/acceptance/tests/crawled.py' \
    'acceptance test_explorer_search.py -k every_link'
sweep firefox 'the main pages and the forms of the explorer in Firefox, from another network namespace' \
    'services/explorer/assets/ services/explorer/templates/ testing/acceptance/tests/marionette.py' \
    'testing/install.sh --firefox; SYNOD_FIREFOX=${SYNOD_FIREFOX:-firefox-esr} acceptance test_remote_browser.py -k firefox'
sweep large-network 'every read of the node, the explorer and JSON-RPC on a network with 100,000 blocks and payments, against one with 1,000' \
    'services/explorer/index/src/store migrations/explorer crates/node/sqlite/src/reader testing/acceptance/tests/large_network/' \
    'SYNOD_LARGE_NETWORK=$(scaled 100000 2000) acceptance test_large_network.py -k small_one -s'
sweep open-pages 'a payment while many explorer pages are open' \
    'crates/support/service/src/' \
    'needs_open_files $(($(scaled 16000) + 500)); SYNOD_OPEN_PAGES=$(scaled 2000) acceptance test_http_settings.py -k open_pages'
sweep idle-explorer 'an explorer on PostgreSQL that stays idle' \
    'services/explorer/src/state/shared_database services/explorer/index/' \
    'SYNOD_OPERATOR_SEEDS=1 testing/acceptance/postgres.sh testing/acceptance/run.sh tests/test_frozen_explorer.py -k idle'
sweep webhook-shop 'a shop that keeps its books from webhook events' \
    'crates/support/webhooks/ services/explorer/*/webhooks' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_SHOP_SEEDS=$(scaled 50) crate synod-explorer --test explorer webhooks::shop'
sweep electrum-messages 'random messages of the Electrum protocol' \
    'services/explorer/src/electrum' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_ELECTRUM_SEEDS=$(scaled 50000) crate synod-explorer --lib electrum::message'
sweep own-writes 'rounds of pay, look, mine, look, without any wait' \
    'synod/src/rest services/explorer/index/ wallet/hot/src/hot/sync' \
    'SYNOD_ROUNDS=$(scaled 50) acceptance test_own_writes.py' 0.2
sweep repeated-steps 'random scripts of control steps, each twenty times under each engine; run it on a busy machine' \
    'synod/src/rest synod/src/control/converge synod/src/control/mine synod/src/control/produce services/wallet/src/wallets/steps services/wallet/src/payouts' \
    'SYNOD_STEP_SEED=$seed SYNOD_STEP_SCRIPTS=$(scaled 1) SYNOD_STEP_LENGTH=16 SYNOD_STEP_REPEATS=20 acceptance test_repeatable_steps.py -k random'
sweep leases 'every route before and after tests that change everything, in random orders' \
    'synod/src/rest/lease synod/src/up/suite synod/src/up/network/memory synod/src/data_dir/snapshots services/wallet/src/wallets/restart' \
    'SYNOD_LEASE_SEED=$seed SYNOD_LEASE_ROUNDS=$(scaled 5) acceptance test_leases.py -k every_route'
sweep leftovers 'networks of tests, one after the other, leave no process, port or file' \
    'synod/src/up synod/src/data_dir synod/src/control/down.rs synod/src/process.rs clients/python/' \
    'SYNOD_NETWORKS_IN_A_ROW=$(scaled 50) acceptance test_leftovers.py' 0.4
sweep faucet-payments 'payments of the faucet without a block; the size that the manual promises' \
    'synod/src/up/nodes/bootstrap services/explorer/src/state/faucet wallet/core/src/wallet/selection wallet/core/src/wallet/chain_limits crates/chain/mempool/ synod/tests/synod/faucet' \
    'SYNOD_FAUCET_PAYMENTS=1000 crate synod --test synod many_payments_need_no_block'
sweep benchmarks 'every benchmark at its smallest size, and the report' \
    'testing/bench/ crates/api/ openapi/ docs/reference/commands' \
    'crate synod-bench --test report -- --ignored'
sweep changed-proofs 'random changes to proofs of payments' \
    'services/node/src/tools/check_payment services/node/src/tools/inclusion' \
    'SYNOD_PROOF_SEED=$seed SYNOD_PROOF_MUTATIONS=$(scaled 2000) acceptance test_payment_proofs.py -k changed' 0.25
sweep rpc-parameters 'mutated parameters for every JSON-RPC method' \
    'services/rpc/' \
    'SYNOD_RPC_SEED=$seed SYNOD_RPC_CALLS=$(scaled 300) acceptance test_bitcoind_parameters.py'
sweep specter 'Specter against the drop-in bitcoind' \
    'services/rpc/src/wallet' \
    'needs_variable SYNOD_SPECTER "a Python that has Specter installed"; acceptance test_bitcoind_frameworks.py -k specter'

# Wallets. SYNOD_EXCHANGE_ENGINE chooses another engine than pow for exchange, exchange-accounts and wallet-restores.
sweep exchange 'an exchange with concurrent clients, payouts, webhooks, reorganizations and crashes' \
    "$exchange" \
    'SYNOD_EXCHANGE_SEED=$seed SYNOD_EXCHANGE_SECONDS=$(scaled 120) acceptance test_exchange.py' 0.5
sweep exchange-accounts 'the accounts of examples/exchange under restores of backups, fee spikes and partitions' \
    "$exchange examples/exchange/" \
    'SYNOD_EXCHANGE_SEED=$seed SYNOD_EXCHANGE_SECONDS=$(scaled 60) acceptance test_exchange_accounts.py' 1
sweep exchange-partitions 'those accounts under pos and dpos, with the wallet on either side of partitions' \
    "$exchange examples/exchange/" \
    'export SYNOD_EXCHANGE_SEED=$seed SYNOD_EXCHANGE_SECONDS=$(scaled 120); SYNOD_EXCHANGE_ENGINE=pos acceptance test_exchange_accounts.py && SYNOD_EXCHANGE_ENGINE=dpos acceptance test_exchange_accounts.py' 0.4
sweep wallet-restores "restores of a wallet's copied files, beside a second application" \
    "$exchange examples/exchange/" \
    'SYNOD_EXCHANGE_SEED=$seed SYNOD_EXCHANGE_SECONDS=$(scaled 60) SYNOD_EXCHANGE_VOLUMES=1 acceptance test_exchange_accounts.py' 1
sweep wallet-features 'combinations of limits, sweeps, PSBTs, stake, failovers, restores and faults; its default seed is random' \
    "$exchange" \
    'SYNOD_EXCHANGE_SEED=${given_seed:-$RANDOM} SYNOD_FEATURE_MINUTES=$(scaled 15) acceptance test_exchange_features.py -k search'
sweep wallet-spends 'which spends are unexplained, by each route and kind of request, with and without a restore' \
    "$wallet services/rpc/src/wallet/ testing/acceptance/tests/test_unexplained_spends.py" \
    'SYNOD_ALL_SPENDS=1 acceptance test_unexplained_spends.py'
sweep wallet-checkpoints 'a wallet opened from its checkpoint, against one with its whole history' \
    'wallet/core/src/wallet wallet/hot/src/store wallet/hot/src/hot/state/loading wallet/hot/src/hot/state/recall wallet/hot/src/hot/sync wallet/cli/tests/wallet/settled_history' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_CHECKPOINT_SEEDS=$(scaled 50) crate synod-wallet --test wallet random_histories'
sweep wallet-kills 'the wallet and its service killed while they pay, and random replacements and reorganizations' \
    "$wallet wallet/cli/tests/wallet/killed wallet/cli/tests/wallet/kept_payments" \
    'SYNOD_SWEEP_SEED=$seed SYNOD_KILLS=$(scaled 50 8) SYNOD_SEEDS=$(scaled 20) crate synod-wallet --test wallet -- killed:: killed_service:: wallet_views_are_consistent'
sweep payment-loop 'payments with curl that wait for the blocks of the default network' \
    'services/wallet/src/block_wait services/wallet/src/spend' \
    'SYNOD_LOOP_PAYMENTS=$(scaled 200) acceptance test_busy_wallet.py -k curl'
sweep typescript-client "a payment through OpenAPI Generator's TypeScript client; needs Java" \
    'openapi/wallet.json testing/acceptance/tests/test_generated_clients.py' \
    'SYNOD_ALL_GENERATORS=1 acceptance test_generated_clients.py -k openapi_generator'
sweep payout-batches 'every case of the selection of batches and sweeps against the real builder; a scale of 0.1 runs a tenth' \
    'wallet/hot/src/hot/payouts wallet/hot/src/hot/restore/payouts wallet/core/src/wallet/ wallet/core/src/psbt/fees' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_BATCH_PERCENT=$(scaled 100) crate synod-wallet-hot --lib payouts::selection -- --show-output'
sweep contracts 'every branch of every template, with each lock, wallet, set of coins and clock; a scale of 0.1 runs a tenth' \
    'wallet/*contract services/wallet/*contract testing/acceptance/tests/contract_values.py' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_CONTRACT_PERCENT=$(scaled 100) acceptance test_contract_cases.py'
sweep no-fees '1,000 random payments among 20 wallets without fees, under bft, raft and paxos' \
    'wallet/core/src/wallet/selection wallet/hot/src/hot/payouts/selection crates/chain/mempool/src/policy services/node/src/http/fees' \
    'SYNOD_SWEEP_SEED=$seed SYNOD_FREE_PAYMENTS=$(scaled 1000) acceptance test_no_fees.py -k random'
sweep large-surplus 'a surplus in many small coins, moved to a cold wallet' \
    'wallet/hot/*sweep wallet/hot/src/hot/payouts wallet/hot/src/hot/restore/payouts services/wallet/src/sweep' \
    'SYNOD_SWEEP_COINS=$(scaled 12000) acceptance test_treasury.py -k sweep'
sweep large-backup 'the backup of a wallet with many customers, restored over REST and by the CLI' \
    'wallet/*backup services/wallet/*backup' \
    'SYNOD_BACKUP_CUSTOMERS=$(scaled 100000) acceptance test_large_backup.py'
sweep huge-backup 'time and memory of a backup above 1 GiB, by the CLI and over REST' \
    'wallet/*backup services/wallet/*backup crates/support/keyfile' \
    'SYNOD_BACKUP_MIB=$(scaled 1100) acceptance test_backup_files.py -s -k any_size'
sweep old-wallet 'every route and command on a wallet with 100,000 payments, deposits and addresses, against one with 1,000' \
    'wallet/hot/src/store wallet/hot/src/hot/state wallet/hot/src/hot/listing migrations/wallet/ testing/acceptance/tests/old_wallet/' \
    'SYNOD_OLD_WALLET=$(scaled 100000 1000) acceptance test_old_wallet.py -k young -s'
sweep stake-operations 'every stake operation by CLI, curl and cold key' \
    'wallet/*stak services/wallet/*stake' \
    'SYNOD_STAKE_ALL_WAYS=1 acceptance test_stake_lifecycle.py -k "not one_review"'
sweep stake-rewards "a month of a cold delegator's rewards" \
    'wallet/*stak' \
    'SYNOD_REWARD_BLOCKS=$(scaled 65000) acceptance test_stake_lifecycle.py -k one_review'
