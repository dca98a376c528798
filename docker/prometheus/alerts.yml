# Alerts for Synod's services, in containers or not. They expect one job for each network; alerts.test.yml tests them.
# `runbook` is the alert's entry in the manual, as a path in the repository.
groups:
  - name: synod
    rules:
      # A network that has never responded was not started. Once raised, the alert sustains itself, also over a restart of Prometheus.
      - alert: ServiceDown
        expr: up == 0 and on (job) (max_over_time(up[1d]) == 1 or last_over_time(ALERTS{alertname="ServiceDown"}[1d]))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: docs/troubleshooting.md#servicedown

      - alert: HealthCheckFails
        expr: synod_health_check == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} fails its check {{ $labels.check }}; GET /health/ready has the cause"
          runbook: docs/troubleshooting.md#healthcheckfails

      - alert: UpstreamUnusable
        expr: synod_upstream_usable == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use {{ $labels.upstream }}"
          runbook: docs/troubleshooting.md#upstreamunusable

      # An interval of 0 means blocks on demand. Nodes of earlier releases report none.
      - alert: NoNewBlocks
        expr: >
          time() - max by (job) (synod_tip_time_seconds) > clamp_min(20 * max by (job) (synod_block_interval_seconds > 0), 60)
            or (time() - max by (job) (synod_tip_time_seconds) > 300 unless on (job) synod_block_interval_seconds)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has had no block for {{ $value | humanizeDuration }}"
          runbook: docs/troubleshooting.md#nonewblocks

      - alert: StorageFull
        expr: synod_storage_full == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} accepts nothing: its disk is full"
          runbook: docs/troubleshooting.md#storagefull

      - alert: NodeWarning
        expr: synod_warning == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}; GET /v1/chain has the cause"
          runbook: docs/troubleshooting.md#nodewarning

      # A time, because the increase of a counter would miss a reorganization right after a start. It outlasts a restart.
      - alert: DeepReorganization
        expr: time() - (max_over_time(synod_deep_reorganization_time_seconds[1h]) > 0) < 3600
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has replaced six blocks or more, which can undo settled deposits"
          runbook: docs/troubleshooting.md#deepreorganization

      - alert: MemberContradictsItself
        expr: max by (job) (synod_deciding_members_contradictions) > 0
        labels: { severity: critical }
        annotations:
          summary: "a member of {{ $labels.job }} has contradicted itself"
          runbook: docs/troubleshooting.md#membercontradictsitself

      # Under raft and paxos the leader alone hears everybody; under bft the one who proposes changes with each block.
      - alert: NoMemberToSpare
        expr: >
          max by (job) ((synod_deciding_members_silent > 0)
            and (synod_deciding_members - synod_deciding_members_silent <= synod_deciding_members_quorum)
            and (max_over_time(synod_deciding_leader[1m]) == 1))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} stops when one more member fails"
          runbook: docs/troubleshooting.md#nomembertospare

      # A network that never had a validator to spare is exempt while all are online. A jailed delegate no longer counts as
      # offline, hence the look back. A node that is behind may only be cut off.
      - alert: NoValidatorToSpare
        expr: >
          max by (job) ((synod_finality_voters_spare <= 0)
            and (synod_finality_voters_offline > 0 or max_over_time(synod_finality_voters_spare[1d]) > 0)
            unless (max by (job) (synod_block_height) - on (job) group_right synod_block_height > 20))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has no validator to spare: one more failure stops finality, unless it has stopped already"
          runbook: docs/troubleshooting.md#novalidatortospare

      - alert: NodeBehind
        expr: max by (job) (synod_block_height) - on (job) group_right synod_block_height > 20
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is more than 20 blocks behind"
          runbook: docs/troubleshooting.md#nodebehind

      - alert: NodeWithoutPeers
        expr: synod_peers_connected == 0 and on (job) count by (job) (synod_block_height) > 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no peers"
          runbook: docs/troubleshooting.md#nodewithoutpeers

      - alert: ExplorerBehind
        expr: max by (job) (synod_block_height) - on (job) group_right explorer_index_height > 20
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "the index of {{ $labels.instance }} is more than 20 blocks behind"
          runbook: docs/troubleshooting.md#explorerbehind

      - alert: ExplorerWebhookBlocked
        expr: explorer_webhook_blocked_seconds > 900
        labels: { severity: warning }
        annotations:
          summary: "a webhook of {{ $labels.instance }} has been blocked for {{ $value | humanizeDuration }}"
          runbook: docs/troubleshooting.md#explorerwebhookblocked

      - alert: ValidatorNotSigning
        expr: validator_signing == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not sign"
          runbook: docs/troubleshooting.md#validatornotsigning

      - alert: UnexplainedSpend
        expr: synod_wallet_unexplained_spends > 0
        labels: { severity: critical }
        annotations:
          summary: "a wallet of {{ $labels.instance }} was restored, or its keys are used elsewhere"
          runbook: docs/troubleshooting.md#unexplainedspend

      - alert: RequestsFail
        expr: sum by (job, instance) (rate(http_requests_total{status=~"5..", route!="/health/ready"}[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} fails or turns away requests"
          runbook: docs/troubleshooting.md#requestsfail

      - alert: HotWalletShort
        expr: synod_wallet_payout_shortfall_satoshis > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the wallets of {{ $labels.instance }} lack {{ printf "%.0f" $value }} sat for their payouts'
          runbook: docs/troubleshooting.md#hotwalletshort

      - alert: PayoutQueueStalled
        expr: synod_wallet_payout_queues_stalled > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "a payout queue of {{ $labels.instance }} cannot pay; its error says why"
          runbook: docs/troubleshooting.md#payoutqueuestalled

      - alert: PayoutQueueLocked
        expr: synod_wallet_payout_queues_locked > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a wallet of {{ $labels.instance }} has payouts and is locked"
          runbook: docs/troubleshooting.md#payoutqueuelocked

      - alert: PayoutsSetAside
        expr: synod_wallet_payouts_set_aside > 0
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "batches of {{ $labels.instance }} leave payouts out"
          runbook: docs/troubleshooting.md#payoutssetaside

      - alert: PayoutsAwaitApproval
        expr: synod_wallet_payouts_held > 0
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "payouts of {{ $labels.instance }} wait for approval"
          runbook: docs/troubleshooting.md#payoutsawaitapproval

      - alert: PayoutsAwaitFlush
        expr: synod_wallet_payout_queues_manual > 0
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "a paused or watch-only queue of {{ $labels.instance }} has payouts"
          runbook: docs/troubleshooting.md#payoutsawaitflush

      - alert: PayoutsFailed
        expr: synod_wallet_payouts_failed > 0
        for: 90m
        labels: { severity: warning }
        annotations:
          summary: "payouts of {{ $labels.instance }} have failed, and are neither retried nor cancelled"
          runbook: docs/troubleshooting.md#payoutsfailed

      - alert: WithdrawalsSuspended
        expr: synod_wallet_withdrawals_suspended > 0
        for: 90m
        labels: { severity: warning }
        annotations:
          summary: "withdrawals of {{ $labels.instance }} are no longer sent, and cannot be refunded"
          runbook: docs/troubleshooting.md#withdrawalssuspended

      - alert: PaymentsUnsent
        expr: synod_wallet_payments_unsent > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "signed payments of {{ $labels.instance }} are blocked or refused"
          runbook: docs/troubleshooting.md#paymentsunsent

      - alert: PaymentsUnconfirmed
        expr: synod_wallet_payments_overdue > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "payments of {{ $labels.instance }} have been unconfirmed for an hour"
          runbook: docs/troubleshooting.md#paymentsunconfirmed

      - alert: WalletHeld
        expr: synod_wallet_held_wallets > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "another process holds a wallet of {{ $labels.instance }}, which pays nothing meanwhile"
          runbook: docs/troubleshooting.md#walletheld

      - alert: WalletWebhookBlocked
        expr: synod_wallet_webhook_blocked_seconds > 900
        labels: { severity: warning }
        annotations:
          summary: "a webhook of {{ $labels.instance }} has been blocked for {{ $value | humanizeDuration }}"
          runbook: docs/troubleshooting.md#walletwebhookblocked
