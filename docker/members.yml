# The three members of docker-compose.yml alone, on the ports of the documentation:
#
#     docker compose -f docker/members.yml up --build
#
# SYNOD_ENGINE is raft, paxos or bft. Under bft three members bear no failure: the profile `bft` has four.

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
  logging: { driver: json-file, options: { max-size: 10m, max-file: "3" } }
  environment: { ENGINE: "${SYNOD_ENGINE:-raft}", NODES: member-1 member-2 member-3, EXPLORER: explorer, WALLET: wallet,
                 SYNOD_EXPLORER: "http://explorer:9335", SYNOD_PAYOUT: "${SYNOD_PAYOUT:-}" }
  depends_on: { network-init: &done { condition: service_completed_successfully } }

x-check: &check { interval: 1m, timeout: 10s, retries: 2, start_period: 1m }

x-node: &node
  <<: *service
  healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9330"] }

services:
  volumes-init:
    <<: *service
    # Only this service builds the image, since parallel builds of one tag can fail. All others depend on it.
    build: { context: .. }
    command: synod-container volumes
    restart: "no"
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    volumes: &volumes ["spec:/data/spec", "member-1:/data/member-1", "member-2:/data/member-2", "member-3:/data/member-3",
                       "explorer:/data/explorer", "wallet:/data/wallet", "./secrets:/host/secrets:ro"]
    depends_on: {}
  network-init: { <<: *service, command: synod-container init, restart: "no", volumes: *volumes, depends_on: { volumes-init: *done } }
  member-1:
    { <<: *node, command: synod-container node member-1, volumes: ["member-1:/data", "spec:/spec:ro"], ports: ["127.0.0.1:9330:9330"] }
  member-2: { <<: *node, command: synod-container node member-2, volumes: ["member-2:/data", "spec:/spec:ro"] }
  member-3: { <<: *node, command: synod-container node member-3, volumes: ["member-3:/data", "spec:/spec:ro"] }
  members-wait:
    <<: *service
    command: synod-container wait member-1:9330 member-2:9330 member-3:9330
    restart: "no"
    depends_on: [member-1, member-2, member-3]
  explorer:
    <<: *service
    command: synod-container explorer
    volumes: ["explorer:/data", "spec:/spec:ro"]
    ports: ["127.0.0.1:9332:9332", "127.0.0.1:9335:9335"]
    depends_on: { members-wait: *done }
    healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9332"] }
  wallet:
    <<: *service
    command: synod-container wallet
    volumes: ["wallet:/data", "spec:/spec:ro"]
    ports: ["127.0.0.1:9333:9333"]
    healthcheck: { <<: *check, test: [CMD, synod, health, "http://127.0.0.1:9333"] }

volumes: { spec: {}, member-1: {}, member-2: {}, member-3: {}, explorer: {}, wallet: {} }
