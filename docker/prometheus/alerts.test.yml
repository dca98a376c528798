# promtool test rules alerts.test.yml
#
# Each test has series that raise an alert, and others, at the limit, that do not. All alerts that fire are compared.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a service is missed in a network that runs or ran, and not in one that was never started
    interval: 1m
    input_series:
      - { series: 'up{job="a", instance="node"}', values: 1x9 }
      - { series: 'up{job="a", instance="miner"}', values: 0x9 }
      - { series: 'up{job="gone", instance="node"}', values: 1 0x8 }
      - { series: 'up{job="never", instance="node"}', values: 0x9 }
    promql_expr_test:
      - expr: &firing count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="ServiceDown", job="a", instance="miner"}', value: 1 }
          - { labels: '{alertname="ServiceDown", job="gone", instance="node"}', value: 1 }

  - name: the outage of a whole network is reported until it ends
    interval: 1m
    input_series:
      - { series: 'up{job="a", instance="node"}', values: 1 0x1600 1x5 }
    promql_expr_test:
      - { expr: *firing, eval_time: 2h, exp_samples: &down [{ labels: '{alertname="ServiceDown", job="a", instance="node"}', value: 1 }] }
      - { expr: *firing, eval_time: 1601m, exp_samples: *down }
      - { expr: *firing, eval_time: 1602m, exp_samples: [] }

  - name: the time without a block follows the block time of the chain
    interval: 1m
    input_series:
      - { series: 'synod_block_interval_seconds{job="fast"}', values: 1x210 }
      - { series: 'synod_tip_time_seconds{job="fast"}', values: 0x210 }
      - { series: 'synod_block_interval_seconds{job="slow"}', values: 600x210 }
      - { series: 'synod_tip_time_seconds{job="slow"}', values: 0x210 }
      - { series: 'synod_block_interval_seconds{job="on demand"}', values: 0x210 }
      - { series: 'synod_tip_time_seconds{job="on demand"}', values: 0x210 }
    promql_expr_test:
      - { expr: *firing, eval_time: 2m, exp_samples: [] }
      - { expr: *firing, eval_time: 3m, exp_samples: [&fast { labels: '{alertname="NoNewBlocks", job="fast"}', value: 1 }] }
      - { expr: *firing, eval_time: 201m, exp_samples: [*fast] }
      - { expr: *firing, eval_time: 202m, exp_samples: [*fast, { labels: '{alertname="NoNewBlocks", job="slow"}', value: 1 }] }

  - name: a check or an upstream fails for a minute
    interval: 1m
    input_series:
      - { series: 'synod_health_check{job="bad", check="explorer"}', values: 1x7 0 0 }
      - { series: 'synod_health_check{job="bad", check="sync"}', values: 1x9 }
      - { series: 'synod_health_check{job="brief", check="explorer"}', values: 1x8 0 }
      - { series: 'synod_upstream_usable{job="bad", upstream="one"}', values: 1x7 0 0 }
      - { series: 'synod_upstream_usable{job="bad", upstream="two"}', values: 1x9 }
      - { series: 'synod_upstream_usable{job="brief", upstream="one"}', values: 1x8 0 }
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="HealthCheckFails", job="bad"}', value: 1 }
          - { labels: '{alertname="UpstreamUnusable", job="bad"}', value: 1 }

  - name: without a block time, a chain stands still when none of its nodes has had a block for five minutes
    interval: 1m
    input_series:
      - { series: 'synod_tip_time_seconds{job="a", instance="1"}', values: 0x9 }
      - { series: 'synod_tip_time_seconds{job="b", instance="1"}', values: 0x9 }
      - { series: 'synod_tip_time_seconds{job="b", instance="2"}', values: -300+60x9 }
    promql_expr_test:
      - { expr: *firing, eval_time: 6m, exp_samples: [] }
      - { expr: *firing, eval_time: 9m, exp_samples: [{ labels: '{alertname="NoNewBlocks", job="a"}', value: 1 }] }

  - name: nodes and explorers are compared within their network
    interval: 1m
    input_series:
      - { series: 'synod_block_height{job="a", instance="1"}', values: 100x9 }
      - { series: 'synod_block_height{job="a", instance="2"}', values: 80x9 }
      - { series: 'synod_block_height{job="a", instance="3"}', values: 79x9 }
      - { series: 'synod_block_height{job="alone", instance="1"}', values: 5x9 }
      - { series: 'explorer_index_height{job="a", instance="4"}', values: 80x9 }
      - { series: 'explorer_index_height{job="a", instance="5"}', values: 79x9 }
      - { series: 'synod_peers_connected{job="a", instance="2"}', values: 1x9 }
      - { series: 'synod_peers_connected{job="a", instance="3"}', values: 0x9 }
      - { series: 'synod_peers_connected{job="alone", instance="1"}', values: 0x9 }
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="NodeBehind", job="a", instance="3"}', value: 1 }
          - { labels: '{alertname="NodeWithoutPeers", job="a", instance="3"}', value: 1 }
          - { labels: '{alertname="ExplorerBehind", job="a", instance="5"}', value: 1 }

  - name: silent members count as the leader sees them
    interval: 1m
    input_series:
      - { series: 'synod_deciding_members{job="leader"}', values: 3x9 }
      - { series: 'synod_deciding_members_quorum{job="leader"}', values: 2x9 }
      - { series: 'synod_deciding_members_silent{job="leader"}', values: 1x9 }
      - { series: 'synod_deciding_leader{job="leader"}', values: 1x9 }
      - { series: 'synod_deciding_members{job="follower"}', values: 3x9 }
      - { series: 'synod_deciding_members_quorum{job="follower"}', values: 2x9 }
      - { series: 'synod_deciding_members_silent{job="follower"}', values: 1x9 }
      - { series: 'synod_deciding_leader{job="follower"}', values: 0x9 }
      - { series: 'synod_deciding_members{job="five"}', values: 5x9 }
      - { series: 'synod_deciding_members_quorum{job="five"}', values: 3x9 }
      - { series: 'synod_deciding_members_silent{job="five"}', values: 1x9 }
      - { series: 'synod_deciding_leader{job="five"}', values: 1x9 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [{ labels: '{alertname="NoMemberToSpare", job="leader"}', value: 1 }] }

  - name: finality has no validator to spare after a failure, and not by design
    interval: 1m
    input_series:
      - { series: 'synod_finality_voters_spare{job="one down"}', values: 0x9 }
      - { series: 'synod_finality_voters_offline{job="one down"}', values: 1x9 }
      - { series: 'synod_finality_voters_spare{job="stopped"}', values: -1x9 }
      - { series: 'synod_finality_voters_offline{job="stopped"}', values: 2x9 }
      - { series: 'synod_finality_voters_spare{job="jailed"}', values: 1 0x8 }
      - { series: 'synod_finality_voters_offline{job="jailed"}', values: 0 1 0x7 }
      - { series: 'synod_finality_voters_spare{job="seven"}', values: 1x9 }
      - { series: 'synod_finality_voters_offline{job="seven"}', values: 1x9 }
      - { series: 'synod_finality_voters_spare{job="three"}', values: 0x9 }
      - { series: 'synod_finality_voters_offline{job="three"}', values: 0x9 }
      - { series: 'synod_finality_voters_spare{job="restart"}', values: 1x7 0 0 }
      - { series: 'synod_finality_voters_offline{job="restart"}', values: 0x7 1 1 }
      - { series: 'synod_finality_voters_spare{job="cut off", instance="1"}', values: 1x9 }
      - { series: 'synod_finality_voters_offline{job="cut off", instance="1"}', values: 0x9 }
      - { series: 'synod_finality_voters_spare{job="cut off", instance="2"}', values: -1x9 }
      - { series: 'synod_finality_voters_offline{job="cut off", instance="2"}', values: 3x9 }
      - { series: 'synod_block_height{job="cut off", instance="1"}', values: 100x9 }
      - { series: 'synod_block_height{job="cut off", instance="2"}', values: 79x9 }
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="NoValidatorToSpare", job="one down"}', value: 1 }
          - { labels: '{alertname="NoValidatorToSpare", job="stopped"}', value: 1 }
          - { labels: '{alertname="NoValidatorToSpare", job="jailed"}', value: 1 }
          - { labels: '{alertname="NodeBehind", job="cut off", instance="2"}', value: 1 }

  - name: a warning of a node
    interval: 1m
    input_series:
      - { series: 'synod_warning{job="bad", kind="halted"}', values: 1x9 }
      - { series: 'synod_warning{job="good", kind="halted"}', values: 0x9 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [{ labels: '{alertname="NodeWarning", job="bad"}', value: 1 }] }

  - name: a deep reorganization is reported for an hour, also right after a start and over a restart
    interval: 1m
    input_series:
      - { series: 'synod_deep_reorganization_time_seconds{job="bad"}', values: _ 60x5 0x70 }
      - { series: 'synod_deep_reorganization_time_seconds{job="good"}', values: 0x75 }
    promql_expr_test:
      - { expr: *firing, eval_time: 1m, exp_samples: &deep [{ labels: '{alertname="DeepReorganization", job="bad"}', value: 1 }] }
      - { expr: *firing, eval_time: 60m, exp_samples: *deep }
      - { expr: *firing, eval_time: 61m, exp_samples: [] }

  - name: what a service says of itself
    interval: 1m
    input_series:
      - { series: 'synod_storage_full{job="bad"}', values: 1x9 }
      - { series: 'synod_storage_full{job="good"}', values: 0x9 }
      - { series: 'synod_deciding_members_contradictions{job="bad"}', values: 1x9 }
      - { series: 'synod_deciding_members_contradictions{job="good"}', values: 0x9 }
      - { series: 'synod_wallet_unexplained_spends{job="bad"}', values: 1x9 }
      - { series: 'synod_wallet_unexplained_spends{job="good"}', values: 0x9 }
      - { series: 'validator_signing{job="bad"}', values: 0x9 }
      - { series: 'validator_signing{job="good"}', values: 0x3 1x5 }
      - { series: 'http_requests_total{job="bad", route="/tx", status="503"}', values: 0+60x9 }
      - { series: 'http_requests_total{job="good", route="/tx", status="404"}', values: 0+60x9 }
      - { series: 'http_requests_total{job="good", route="/health/ready", status="503"}', values: 0+60x9 }
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="StorageFull", job="bad"}', value: 1 }
          - { labels: '{alertname="MemberContradictsItself", job="bad"}', value: 1 }
          - { labels: '{alertname="ValidatorNotSigning", job="bad"}', value: 1 }
          - { labels: '{alertname="RequestsFail", job="bad"}', value: 1 }
          - { labels: '{alertname="UnexplainedSpend", job="bad"}', value: 1 }

  - name: a hot wallet runs short
    interval: 1m
    input_series:
      - { series: 'synod_wallet_payout_shortfall_satoshis{job="bad", instance="a"}', values: 4000000x9 }
      - { series: 'synod_wallet_payout_shortfall_satoshis{job="good", instance="b"}', values: 0x6 500x2 }
    alert_rule_test:
      - alertname: HotWalletShort
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, job: bad, instance: a }
            exp_annotations:
              summary: the wallets of a lack 4000000 sat for their payouts
              runbook: docs/troubleshooting.md#hotwalletshort

  - name: a payment waits for an operator
    interval: 1m
    input_series:
      - { series: 'synod_wallet_payout_queues_stalled{job="bad"}', values: 0x84 1x15 }
      - { series: 'synod_wallet_payout_queues_stalled{job="good"}', values: 0x85 1x14 }
      - { series: 'synod_wallet_payout_queues_locked{job="bad"}', values: 0x94 1x5 }
      - { series: 'synod_wallet_payout_queues_locked{job="good"}', values: 0x95 1x4 }
      - { series: 'synod_wallet_payouts_set_aside{job="bad"}', values: 0x39 1x60 }
      - { series: 'synod_wallet_payouts_set_aside{job="good"}', values: 0x40 1x59 }
      - { series: 'synod_wallet_payouts_held{job="bad"}', values: 0x39 1x60 }
      - { series: 'synod_wallet_payouts_held{job="good"}', values: 0x40 1x59 }
      - { series: 'synod_wallet_payout_queues_manual{job="bad"}', values: 0x39 1x60 }
      - { series: 'synod_wallet_payout_queues_manual{job="good"}', values: 0x40 1x59 }
      - { series: 'synod_wallet_payouts_failed{job="bad"}', values: 0x9 1x90 }
      - { series: 'synod_wallet_payouts_failed{job="good"}', values: 0x10 1x89 }
      - { series: 'synod_wallet_withdrawals_suspended{job="bad"}', values: 0x9 1x90 }
      - { series: 'synod_wallet_withdrawals_suspended{job="good"}', values: 0x10 1x89 }
      - { series: 'synod_wallet_payments_unsent{job="bad"}', values: 0x84 1x15 }
      - { series: 'synod_wallet_payments_unsent{job="good"}', values: 0x85 1x14 }
      - { series: 'synod_wallet_payments_overdue{job="bad"}', values: 0x94 1x5 }
      - { series: 'synod_wallet_payments_overdue{job="good"}', values: 0x95 1x4 }
      - { series: 'synod_wallet_held_wallets{job="bad"}', values: 0x98 1x1 }
      - { series: 'synod_wallet_held_wallets{job="good"}', values: 0x99 1 }
      - { series: 'synod_wallet_webhook_blocked_seconds{job="bad"}', values: 0x99 901 }
      - { series: 'synod_wallet_webhook_blocked_seconds{job="good"}', values: 0x99 900 }
      - { series: 'explorer_webhook_blocked_seconds{job="bad"}', values: 0x99 901 }
      - { series: 'explorer_webhook_blocked_seconds{job="good"}', values: 0x99 900 }
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples:
          - { labels: '{alertname="PayoutQueueStalled", job="bad"}', value: 1 }
          - { labels: '{alertname="PayoutQueueLocked", job="bad"}', value: 1 }
          - { labels: '{alertname="PayoutsSetAside", job="bad"}', value: 1 }
          - { labels: '{alertname="PayoutsAwaitApproval", job="bad"}', value: 1 }
          - { labels: '{alertname="PayoutsAwaitFlush", job="bad"}', value: 1 }
          - { labels: '{alertname="PayoutsFailed", job="bad"}', value: 1 }
          - { labels: '{alertname="WithdrawalsSuspended", job="bad"}', value: 1 }
          - { labels: '{alertname="PaymentsUnsent", job="bad"}', value: 1 }
          - { labels: '{alertname="PaymentsUnconfirmed", job="bad"}', value: 1 }
          - { labels: '{alertname="WalletHeld", job="bad"}', value: 1 }
          - { labels: '{alertname="WalletWebhookBlocked", job="bad"}', value: 1 }
          - { labels: '{alertname="ExplorerWebhookBlocked", job="bad"}', value: 1 }
