# Networks of Synod as separate containers; docs/containers.md is the manual, docker/synod-container what each one runs.
#
#     docker compose up --build                        # pow: two nodes, a miner, an explorer, the wallet service
#     docker compose --profile bft run --rm bft        # or pos, dpos, raft, paxos: starts it and waits until it is ready
#     docker compose --profile monitoring up -d grafana
#
# Each network has its own volumes and its own ports, on loopback of the host, so all can run side by side.

x-service: &service
  image: synod
  pull_policy: never
  restart: unless-stopped
  # Open requests have ten seconds to end; then a node writes its coins and its mempool.
  stop_grace_period: 2m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: ["/tmp:mode=1777"]
  logging: &logging { driver: json-file, options: { max-size: 10m, max-file: "3" } }

# Runs once at each `up`. It begins as root, to give volumes and secrets to the services' user.
x-init: &init
  command: synod-container init
  restart: "no"
  user: "0:0"
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETUID, SETGID]

# Each check starts a process in the container, so they are rare, and no start waits for one.
x-check: &check { interval: 1m, timeout: 10s, retries: 2, start_period: 1m }

x-node: &node
  healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9330"] }
x-validator: &validator
  healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9334"] }
x-explorer: &explorer
  command: synod-container explorer
  healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9332"] }
x-wallet: &wallet
  command: synod-container wallet
  healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9333"] }
x-ready: &ready { command: synod-container ready, restart: "no" }
x-done: &done { condition: service_completed_successfully }
x-secrets: &secrets ./docker/secrets:/host/secrets:ro

# The networks: what all services of each have in common.

x-pow: &pow
  <<: *service
  environment: &pow-names
    { ENGINE: pow, NODES: node-1 node-2, EXPLORER: explorer, WALLET: wallet, SYNOD_EXPLORER: "http://explorer:9335" }
  depends_on: { volumes-init: *done }

x-members: &members
  <<: *service
  profiles: [members]
  environment: { ENGINE: "${SYNOD_ENGINE:-raft}", NODES: member-1 member-2 member-3, EXPLORER: members, WALLET: members-wallet,
                 SYNOD_EXPLORER: "http://members:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  depends_on: { members-init: *done }

x-pos: &pos
  <<: *service
  profiles: [pos]
  environment: { ENGINE: pos, NODES: pos-1 pos-2, EXPLORER: pos-explorer, WALLET: pos-wallet,
                 SYNOD_EXPLORER: "http://pos-explorer:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  volumes: ["pos:/data"]
  depends_on: { pos-init: *done }

x-dpos: &dpos
  <<: *service
  profiles: [dpos]
  environment: { ENGINE: dpos, NODES: dpos-1 dpos-2, EXPLORER: dpos-explorer, WALLET: dpos-wallet,
                 SYNOD_EXPLORER: "http://dpos-explorer:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  volumes: ["dpos:/data"]
  depends_on: { dpos-init: *done }

x-bft: &bft
  <<: *service
  profiles: [bft]
  environment: { ENGINE: bft, NODES: bft-1 bft-2 bft-3 bft-4, EXPLORER: bft-explorer, WALLET: bft-wallet,
                 SYNOD_EXPLORER: "http://bft-explorer:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  volumes: ["bft:/data"]
  depends_on: { bft-init: *done }

x-raft: &raft
  <<: *service
  profiles: [raft]
  environment: { ENGINE: raft, NODES: raft-1 raft-2 raft-3, EXPLORER: raft-explorer, WALLET: raft-wallet,
                 SYNOD_EXPLORER: "http://raft-explorer:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  volumes: ["raft:/data"]
  depends_on: { raft-init: *done }

x-paxos: &paxos
  <<: *service
  profiles: [paxos]
  environment: { ENGINE: paxos, NODES: paxos-1 paxos-2 paxos-3, EXPLORER: paxos-explorer, WALLET: paxos-wallet,
                 SYNOD_EXPLORER: "http://paxos-explorer:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  volumes: ["paxos:/data"]
  depends_on: { paxos-init: *done }

services:
  # Only this service builds the image, since parallel builds of one tag can fail. All others depend on it.
  image: { <<: *service, build: ., command: synod --version, restart: "no", network_mode: none }

  # Proof of work. It runs without any profile; each service has a volume of its own.
  volumes-init:
    <<: [*init, *pow]
    environment: &pow-payout { <<: *pow-names, SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
    volumes: ["spec:/data/spec", "node-1:/data/node-1", "node-2:/data/node-2", "miner:/data/miner", "explorer:/data/explorer",
              "wallet:/data/wallet", *secrets, "./docker/devnet.toml:/host/devnet.toml:ro"]
    depends_on: { image: *done }
  node-1:
    <<: [*node, *pow]
    command: synod-container node node-1
    volumes: ["node-1:/data", "spec:/spec:ro"]
    ports: ["127.0.0.1:9330:9330"]
  node-2: { <<: [*node, *pow], command: synod-container node node-2, volumes: ["node-2:/data", "spec:/spec:ro"] }
  miner:
    <<: *pow
    command: synod-container miner
    # With another payout the container is made anew.
    environment: *pow-payout
    volumes: ["miner:/data", "spec:/spec:ro"]
    depends_on: [node-1]
    healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9331"] }
  explorer:
    <<: [*explorer, *pow]
    volumes: ["explorer:/data", "spec:/spec:ro"]
    ports: ["127.0.0.1:9332:9332", "127.0.0.1:9335:9335"]
    depends_on: [node-2]
  # So `up --detach` returns when the explorer and its node answer.
  explorer-wait: { <<: [*ready, *pow], command: "synod-container wait explorer:9332", depends_on: [explorer] }
  wallet:
    <<: [*wallet, *pow]
    volumes: ["wallet:/data", "spec:/spec:ro"]
    ports: ["127.0.0.1:9333:9333"]
    depends_on: { explorer-wait: *done }
  pow: { <<: [*ready, *pow], profiles: [pow], volumes: ["wallet:/data", "spec:/spec:ro"], depends_on: [miner, wallet] }

  # Three members under SYNOD_ENGINE, each with a volume of its own. `members` is their explorer and brings them up.
  members-volumes:
    <<: [*init, *members]
    command: synod-container volumes
    volumes: &members-volumes ["members-spec:/data/spec", "member-1:/data/member-1", "member-2:/data/member-2",
                               "member-3:/data/member-3", "members-explorer:/data/explorer", "members-wallet:/data/wallet", *secrets]
    depends_on: { image: *done }
  members-init:
    { <<: *members, command: synod-container init, restart: "no", volumes: *members-volumes, depends_on: { members-volumes: *done } }
  member-1:
    <<: [*node, *members]
    command: synod-container node member-1
    volumes: ["member-1:/data", "members-spec:/spec:ro"]
    ports: ["127.0.0.1:9430:9330"]
  member-2: { <<: [*node, *members], command: synod-container node member-2, volumes: ["member-2:/data", "members-spec:/spec:ro"] }
  member-3: { <<: [*node, *members], command: synod-container node member-3, volumes: ["member-3:/data", "members-spec:/spec:ro"] }
  members-wallet: { <<: [*wallet, *members], volumes: ["members-wallet:/data", "members-spec:/spec:ro"], ports: ["127.0.0.1:9433:9333"] }
  members-wait:
    <<: [*ready, *members]
    command: synod-container wait member-1:9330 member-2:9330 member-3:9330
    depends_on: [member-1, member-2, member-3, members-wallet]
  members:
    <<: [*explorer, *members]
    volumes: ["members-explorer:/data", "members-spec:/spec:ro"]
    ports: ["127.0.0.1:9432:9332", "127.0.0.1:9435:9335"]
    depends_on: { members-wait: *done }

  # The other engines, with one volume each. The service with the engine's name brings up the rest and ends when they are ready.
  pos-init: { <<: [*init, *pos], volumes: ["pos:/data", *secrets], depends_on: { image: *done } }
  pos-1: { <<: [*node, *pos], command: synod-container node pos-1, ports: ["127.0.0.1:9530:9330"] }
  pos-2: { <<: [*node, *pos], command: synod-container node pos-2 }
  pos-validator-1: { <<: [*validator, *pos], command: synod-container validator 1 }
  pos-validator-2: { <<: [*validator, *pos], command: synod-container validator 2 }
  pos-validator-3: { <<: [*validator, *pos], command: synod-container validator 3 }
  pos-validator-4: { <<: [*validator, *pos], command: synod-container validator 4 }
  pos-explorer: { <<: [*explorer, *pos], ports: ["127.0.0.1:9532:9332", "127.0.0.1:9535:9335"] }
  pos-wallet: { <<: [*wallet, *pos], ports: ["127.0.0.1:9533:9333"] }
  pos: { <<: [*ready, *pos], depends_on: [pos-1, pos-2, pos-explorer, pos-wallet,
                                          pos-validator-1, pos-validator-2, pos-validator-3, pos-validator-4] }

  dpos-init: { <<: [*init, *dpos], volumes: ["dpos:/data", *secrets], depends_on: { image: *done } }
  dpos-1: { <<: [*node, *dpos], command: synod-container node dpos-1, ports: ["127.0.0.1:9630:9330"] }
  dpos-2: { <<: [*node, *dpos], command: synod-container node dpos-2 }
  dpos-validator-1: { <<: [*validator, *dpos], command: synod-container validator 1 }
  dpos-validator-2: { <<: [*validator, *dpos], command: synod-container validator 2 }
  dpos-validator-3: { <<: [*validator, *dpos], command: synod-container validator 3 }
  dpos-validator-4: { <<: [*validator, *dpos], command: synod-container validator 4 }
  dpos-explorer: { <<: [*explorer, *dpos], ports: ["127.0.0.1:9632:9332", "127.0.0.1:9635:9335"] }
  dpos-wallet: { <<: [*wallet, *dpos], ports: ["127.0.0.1:9633:9333"] }
  dpos: { <<: [*ready, *dpos], depends_on: [dpos-1, dpos-2, dpos-explorer, dpos-wallet,
                                            dpos-validator-1, dpos-validator-2, dpos-validator-3, dpos-validator-4] }

  bft-init: { <<: [*init, *bft], volumes: ["bft:/data", *secrets], depends_on: { image: *done } }
  bft-1: { <<: [*node, *bft], command: synod-container node bft-1, ports: ["127.0.0.1:9730:9330"] }
  bft-2: { <<: [*node, *bft], command: synod-container node bft-2 }
  bft-3: { <<: [*node, *bft], command: synod-container node bft-3 }
  bft-4: { <<: [*node, *bft], command: synod-container node bft-4 }
  bft-explorer: { <<: [*explorer, *bft], ports: ["127.0.0.1:9732:9332", "127.0.0.1:9735:9335"] }
  bft-wallet: { <<: [*wallet, *bft], ports: ["127.0.0.1:9733:9333"] }
  bft: { <<: [*ready, *bft], depends_on: [bft-1, bft-2, bft-3, bft-4, bft-explorer, bft-wallet] }

  raft-init: { <<: [*init, *raft], volumes: ["raft:/data", *secrets], depends_on: { image: *done } }
  raft-1: { <<: [*node, *raft], command: synod-container node raft-1, ports: ["127.0.0.1:9830:9330"] }
  raft-2: { <<: [*node, *raft], command: synod-container node raft-2 }
  raft-3: { <<: [*node, *raft], command: synod-container node raft-3 }
  raft-explorer: { <<: [*explorer, *raft], ports: ["127.0.0.1:9832:9332", "127.0.0.1:9835:9335"] }
  raft-wallet: { <<: [*wallet, *raft], ports: ["127.0.0.1:9833:9333"] }
  raft: { <<: [*ready, *raft], depends_on: [raft-1, raft-2, raft-3, raft-explorer, raft-wallet] }

  paxos-init: { <<: [*init, *paxos], volumes: ["paxos:/data", *secrets], depends_on: { image: *done } }
  paxos-1: { <<: [*node, *paxos], command: synod-container node paxos-1, ports: ["127.0.0.1:9930:9330"] }
  paxos-2: { <<: [*node, *paxos], command: synod-container node paxos-2 }
  paxos-3: { <<: [*node, *paxos], command: synod-container node paxos-3 }
  paxos-explorer: { <<: [*explorer, *paxos], ports: ["127.0.0.1:9932:9332", "127.0.0.1:9935:9335"] }
  paxos-wallet: { <<: [*wallet, *paxos], ports: ["127.0.0.1:9933:9333"] }
  paxos: { <<: [*ready, *paxos], depends_on: [paxos-1, paxos-2, paxos-3, paxos-explorer, paxos-wallet] }

  # They watch whichever of the networks run.
  prometheus:
    image: ${SYNOD_PROMETHEUS_IMAGE:-prom/prometheus:v2.53.0}
    <<: &monitoring
      profiles: [monitoring]
      restart: unless-stopped
      cap_drop: [ALL]
      security_opt: ["no-new-privileges:true"]
      logging: *logging
    command: --config.file=/etc/prometheus/prometheus.yml --storage.tsdb.path=/prometheus --storage.tsdb.retention.size=1GB
    # The names of services that do not run are not looked up outside.
    dns: [127.0.0.1]
    volumes: ["prometheus:/prometheus", "./docker/prometheus:/etc/prometheus:ro"]
    ports: ["127.0.0.1:9090:9090"]
  grafana-init:
    { <<: [*init, *service], profiles: [monitoring], command: synod-container grafana-password, volumes: ["grafana:/data", *secrets],
      depends_on: { image: *done } }
  grafana:
    image: ${SYNOD_GRAFANA_IMAGE:-grafana/grafana:11.1.0}
    <<: *monitoring
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /var/lib/grafana/admin.secret
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/synod-node.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
    volumes:
      - grafana:/var/lib/grafana
      - ./docker/grafana/datasource.yml:/etc/grafana/provisioning/datasources/synod.yml:ro
      - ./docker/grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/synod.yml:ro
      - ./docs/grafana:/etc/grafana/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]
    depends_on: { grafana-init: *done, prometheus: { condition: service_started } }

volumes: { spec: {}, node-1: {}, node-2: {}, miner: {}, explorer: {}, wallet: {},
           members-spec: {}, member-1: {}, member-2: {}, member-3: {}, members-explorer: {}, members-wallet: {},
           pos: {}, dpos: {}, bft: {}, raft: {}, paxos: {}, prometheus: {}, grafana: {} }
