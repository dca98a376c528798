# Alerts for Synod's services, in containers or not. They expect one job for each network; alerts.test.yml tests them.
groups:
  - name: synod
    rules:
      # A network that has never responded was not started. Once raised, the alert sustains itself, also over a restart of Prometheus.
      - alert: ServiceDown
        expr: up == 0 and on (job) (max_over_time(up[1d]) == 1 or last_over_time(ALERTS{alertname="ServiceDown"}[1d]))
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} does not answer" }

      - alert: HealthCheckFails
        expr: synod_health_check == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} fails its check {{ $labels.check }}; GET /health/ready has the cause" }

      - alert: UpstreamUnusable
        expr: synod_upstream_usable == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot use {{ $labels.upstream }}" }

      # An interval of 0 means blocks on demand. Nodes of earlier releases report none.
      - alert: NoNewBlocks
        expr: >
          time() - max by (job) (synod_tip_time_seconds) > clamp_min(20 * max by (job) (synod_block_interval_seconds > 0), 60)
            or (time() - max by (job) (synod_tip_time_seconds) > 300 unless on (job) synod_block_interval_seconds)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.job }} has had no block for {{ $value | humanizeDuration }}" }

      - alert: StorageFull
        expr: synod_storage_full == 1
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} accepts nothing: its disk is full" }

      - alert: NodeWarning
        expr: synod_warning == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} reports {{ $labels.kind }}; GET /v1/chain has the cause" }

      - alert: MemberContradictsItself
        expr: max by (job) (synod_deciding_members_contradictions) > 0
        labels: { severity: critical }
        annotations: { summary: "a member of {{ $labels.job }} has contradicted itself" }

      # Under raft and paxos the leader alone hears everybody; under bft the one who proposes changes with each block.
      - alert: NoMemberToSpare
        expr: >
          max by (job) ((synod_deciding_members_silent > 0)
            and (synod_deciding_members - synod_deciding_members_silent <= synod_deciding_members_quorum)
            and (max_over_time(synod_deciding_leader[1m]) == 1))
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.job }} stops when one more member fails" }

      - alert: NodeBehind
        expr: max by (job) (synod_block_height) - on (job) group_right synod_block_height > 20
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is more than 20 blocks behind" }

      - alert: NodeWithoutPeers
        expr: synod_peers_connected == 0 and on (job) count by (job) (synod_block_height) > 1
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has no peers" }

      - alert: ExplorerBehind
        expr: max by (job) (synod_block_height) - on (job) group_right explorer_index_height > 20
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "the index of {{ $labels.instance }} is more than 20 blocks behind" }

      - alert: ValidatorNotSigning
        expr: validator_signing == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not sign" }

      - alert: UnexplainedSpend
        expr: synod_wallet_unexplained_spends > 0
        labels: { severity: critical }
        annotations: { summary: "a wallet of {{ $labels.instance }} was restored, or its keys are used elsewhere" }

      - alert: RequestsFail
        expr: sum by (job, instance) (rate(http_requests_total{status=~"5..", route!="/health/ready"}[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} fails or turns away requests" }

      - alert: HotWalletShort
        expr: synod_wallet_payout_shortfall_satoshis > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'the wallets of {{ $labels.instance }} lack {{ printf "%.0f" $value }} sat for their payouts' }

      - alert: PayoutQueueStalled
        expr: synod_wallet_payout_queues_stalled > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "a payout queue of {{ $labels.instance }} cannot pay; its error says why" }

      - alert: PayoutQueueLocked
        expr: synod_wallet_payout_queues_locked > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "a wallet of {{ $labels.instance }} has payouts and is locked" }

      - alert: PayoutsSetAside
        expr: synod_wallet_payouts_set_aside > 0
        for: 60m
        labels: { severity: warning }
        annotations: { summary: "batches of {{ $labels.instance }} leave payouts out" }

      - alert: PayoutsAwaitApproval
        expr: synod_wallet_payouts_held > 0
        for: 60m
        labels: { severity: warning }
        annotations: { summary: "payouts of {{ $labels.instance }} wait for approval" }

      - alert: PayoutsAwaitFlush
        expr: synod_wallet_payout_queues_manual > 0
        for: 60m
        labels: { severity: warning }
        annotations: { summary: "a paused or watch-only queue of {{ $labels.instance }} has payouts" }

      - alert: PayoutsFailed
        expr: synod_wallet_payouts_failed > 0
        for: 90m
        labels: { severity: warning }
        annotations: { summary: "payouts of {{ $labels.instance }} have failed, and are neither retried nor cancelled" }

      - alert: WithdrawalsSuspended
        expr: synod_wallet_withdrawals_suspended > 0
        for: 90m
        labels: { severity: warning }
        annotations: { summary: "withdrawals of {{ $labels.instance }} are no longer sent, and cannot be refunded" }

      - alert: PaymentsUnsent
        expr: synod_wallet_payments_unsent > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "signed payments of {{ $labels.instance }} are held or refused" }

      - alert: PaymentsUnconfirmed
        expr: synod_wallet_payments_overdue > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "payments of {{ $labels.instance }} have been unconfirmed for an hour" }
