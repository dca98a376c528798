# docs/kubernetes.md goes from keys to a first payment. No value is secret.

# The image of the Dockerfile, in your registry. With `testnet`, that of its target `testnet`.
image: ""
imagePullSecrets: []
# pow, pos, dpos, bft, raft or paxos.
engine: ""
# The text of the chain spec: --set-file chainSpec=network.toml. A change restarts the nodes one at a time.
chainSpec: ""
# The address that the blocks of this release pay.
payout: ""
# An existing Secret. Each pod gets only the entries that it needs:
# node.token, explorer.token, explorer.database, wallet.token, NAME.password, validator.passphrase, testnet.token, testnet.password.
secret: synod

# Nodes, validators and the wallet service wait in their container `setup` when they start, so that you can work on their volumes.
setup: false
# Stops all pods, and keeps their volumes.
stopped: false
# The members or validators of the whole network, for the disruption budget. 0 means those of this release, and 1 allows no eviction.
voters: 0
# Host names to accept besides those of the Services, such as that of your Ingress.
allowedHosts: []

# These two and each `storage` cannot change after the installation.
storageClass: ""
accessMode: ReadWriteOnce

# Sets no user and no group, for a cluster that assigns them, such as OpenShift. Otherwise both are 10001.
clusterAssignsUser: false
# Listens on [::] instead of 0.0.0.0, for a cluster whose pods have IPv6 addresses.
ipv6: false

nodeSelector: {}
tolerations: []

# Each part takes further options of its program in `args`, as --option=value.
nodes:
  # Under bft, raft and paxos each is a member with a key of its own, unless `followers` is true.
  count: 3
  followers: false
  # The keys of nodes that may connect although they are not members. A change restarts nothing.
  followerKeys: []
  # Peers outside this release, as http://HOST:PORT.
  peers: []
  # NodePort or LoadBalancer gives each node a Service for the peer port, and for no other.
  expose: ""
  # Where outside peers reach a node. $(POD) is the name of its pod.
  announce: ""
  # An existing Secret with tls.crt, tls.key and ca.crt, for TLS between peers.
  tlsSecret: ""
  storage: 20Gi
  args: []
  resources: {}

validators:
  # Each has keys of its own, and uses all nodes of the release.
  count: 0
  storage: 1Gi
  args: []
  resources: {}

miner:
  enabled: false
  args: [--threads=1]
  resources: {}

explorers:
  replicas: 1
  # Keeps the index in the database that the Secret's explorer.database names, instead of SQLite.
  postgresql: false
  storage: 20Gi
  args: []
  resources: {}

wallet:
  # The wallet service runs if this names a wallet, and starts only when its volume has them all.
  names: []
  # Unlocks them at the start with the Secret's NAME.password.
  unlock: true
  storage: 5Gi
  args: []
  resources: {}

# Runs `synod up` in one pod, instead of all the parts above.
testnet:
  enabled: false
  storage: 5Gi
  args: []
  resources: {}
