# The tests that CI leaves to `./test.sh --all` and the sweeps `long-rust-tests` and `long-acceptance-tests`,
# so that it ends in time on a slow machine.
# Choose among random searches, repetitions, and checks of packaging and clients. CI keeps a test of each guarantee.

# Files, tests or cases, as pytest names them.
long_acceptance_tests=(
    'tests/test_browser.py::test_pages_are_clean_at_any_width_and_in_any_theme[empty]'
    'tests/test_browser.py::test_pages_are_clean_at_any_width_and_in_any_theme[members]'
    'tests/test_client_services.py::test_the_example_shop_passes_under_every_engine[bft-10]'
    'tests/test_client_services.py::test_the_example_shop_passes_under_every_engine[dpos-11]'
    tests/test_command_tree.py::test_no_command_uses_another_network_than_that_of_its_data_option
    tests/test_containers.py::test_a_payout_is_kept_until_another_is_named_and_a_wrong_one_is_said
    tests/test_containers.py::test_both_networks_run_side_by_side_and_members_go_on_without_one
    tests/test_containers.py::test_the_build_context_has_the_whole_workspace
    tests/test_containers.py::test_the_profile_of_an_engine_pays_also_without_one_of_those_who_make_blocks
    tests/test_containers.py::test_the_shop_passes_from_its_own_container_against_the_test_network
    'tests/test_contract_cases.py::test_status_notes_and_spends_follow_the_chain[ahead-final]'
    'tests/test_contract_cases.py::test_status_notes_and_spends_follow_the_chain[idle-old, new and unconfirmed]'
    'tests/test_docs.py::test_the_commands_of_a_page_work_one_after_the_other[docs/testing.md-shop]'
    tests/test_documents.py
    'tests/test_exchange_features.py::test_every_payment_ends_or_alerts[pos:301:60:]'
    'tests/test_exchange_features.py::test_every_payment_ends_or_alerts[raft:385:15:no-fees]'
    tests/test_exchange_kits.py
    tests/test_explorer_search.py::test_every_link_has_a_page_and_search_finds_what_the_pages_show
    tests/test_explorer_stake.py::test_each_amount_matches_the_blocks
    tests/test_generated_clients.py::test_a_payment_is_made_and_seen_through_generated_clients
    tests/test_js_runners.py::test_typescript_finds_the_types_and_they_have_all_endpoints
    tests/test_network_life.py::test_a_network_starts_with_its_payments_or_names_a_command_that_works
    tests/test_old_wallet.py
    tests/test_stake_lifecycle.py::test_a_cold_delegator_collects_all_rewards_with_one_review
    'tests/test_stake_lifecycle.py::test_every_operation_works_in_every_way[pos-3-ways0]'
)

# Parts of the names of Rust tests.
long_rust_tests=(
    compare::raft_and_paxos_tolerate_a_crashed_minority
    damage::no_flipped_bit_of_the_database_is_ever_served
    dist::archive_and_package_hold_programs
    kept_payments::wallet_views_are_consistent_after_random_payments
    networks::random_faults::under_paxos
    networks::random_faults::under_pos
    networks::random_faults::under_raft_with_four_members
    small_dpos_networks_with_restored_keys_and_handovers
    spends::validation_of_every_spend_type_matches_core
    varied_plans::the_report_of_a_varied_plan_agrees
)
