# One job for each network of docker-compose.yml. The targets of networks that do not run are down, and raise no alert.
global: { scrape_interval: 15s, evaluation_interval: 15s }

rule_files: [alerts.yml]

scrape_configs:
  - job_name: pow
    static_configs:
      - targets: ["node-1:9330", "node-2:9330", "miner:9331", "explorer:9332", "wallet:9333"]
  - job_name: members
    static_configs:
      - targets: ["member-1:9330", "member-2:9330", "member-3:9330", "members:9332", "members-wallet:9333"]
  - job_name: pos
    static_configs:
      - targets: ["pos-1:9330", "pos-2:9330", "pos-explorer:9332", "pos-wallet:9333"]
      - targets: ["pos-validator-1:9334", "pos-validator-2:9334", "pos-validator-3:9334", "pos-validator-4:9334"]
  - job_name: dpos
    static_configs:
      - targets: ["dpos-1:9330", "dpos-2:9330", "dpos-explorer:9332", "dpos-wallet:9333"]
      - targets: ["dpos-validator-1:9334", "dpos-validator-2:9334", "dpos-validator-3:9334", "dpos-validator-4:9334"]
  - job_name: bft
    static_configs:
      - targets: ["bft-1:9330", "bft-2:9330", "bft-3:9330", "bft-4:9330", "bft-explorer:9332", "bft-wallet:9333"]
  - job_name: raft
    static_configs:
      - targets: ["raft-1:9330", "raft-2:9330", "raft-3:9330", "raft-explorer:9332", "raft-wallet:9333"]
  - job_name: paxos
    static_configs:
      - targets: ["paxos-1:9330", "paxos-2:9330", "paxos-3:9330", "paxos-explorer:9332", "paxos-wallet:9333"]
