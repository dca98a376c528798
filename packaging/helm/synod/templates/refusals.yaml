{{- /* The mistakes that values.schema.json cannot give a reason for. Each entry is a reason, and whether it applies. */}}
{{- with .Values }}
{{- $network := not .testnet.enabled }}
{{- $validators := int .validators.count }}
{{- $explorers := int .explorers.replicas }}
{{- $args := list .nodes.args .validators.args .miner.args .explorers.args .wallet.args .testnet.args | toJson }}
{{- $mistakes := dict
  "set image: build the Dockerfile, and push the image to a registry that the cluster can read"
    (not .image)
  "the release's name has more than 40 characters, which leaves no room for the names of its pods"
    (gt (len $.Release.Name) 40)
  "the release's name must begin with a letter and have no dot, since it begins the names of Services"
    (regexMatch "^[0-9]|[.]" $.Release.Name)
  "set engine to pow, pos, dpos, bft, raft or paxos, or set testnet.enabled"
    (and $network (not .engine))
  "the chain spec is missing: pass --set-file chainSpec=network.toml, or --set setup=true to make the keys of a new network"
    (and $network .engine (not .chainSpec) (not .setup))
  (printf "chainSpec has no line engine = %q: correct engine, or pass the file's text with --set-file" .engine)
    (and .chainSpec .engine (not (regexMatch (printf "(?m)^\\s*engine\\s*=\\s*[\"']%s[\"']" .engine) .chainSpec)))
  "wallet.replicas and wallet.count cannot be set: a wallet has one writer, and a second replica would pay the same request again"
    (or (hasKey .wallet "replicas") (hasKey .wallet "count"))
  "nodes.replicas and validators.replicas cannot be set: a second replica of a key would sign twice. Set count, which gives each pod its own key"
    (or (hasKey .nodes "replicas") (hasKey .validators "replicas"))
  "testnet.replicas cannot be set: each replica would be another network"
    (hasKey .testnet "replicas")
  "accessMode must be ReadWriteOnce or ReadWriteOncePod: on a shared volume, two machines could use one key or wallet"
    (not (has .accessMode (list "ReadWriteOnce" "ReadWriteOncePod")))
  "several explorers need explorers.postgresql: with SQLite each would have its own webhooks and names"
    (and (gt $explorers 1) (not .explorers.postgresql))
  "the wallet service needs an explorer: set explorers.replicas to 1 or more"
    (and .wallet.names (not $explorers))
  "nodes.count must be 1 or more, since the other parts use the release's nodes; stopped=true stops all pods"
    (not (int .nodes.count))
  "nodes.followers needs the engine bft, raft or paxos, and members to follow in nodes.peers"
    (and .nodes.followers (not (and .nodes.peers (has .engine (list "bft" "raft" "paxos")))))
  "nodes.followerKeys needs the engine bft, raft or paxos"
    (and (.nodes.followerKeys | default list | compact) (not (has .engine (list "bft" "raft" "paxos"))))
  "nodes.announce needs $(POD) in its host, or all nodes would announce the same URL"
    (and .nodes.announce (gt (int .nodes.count) 1) (not (contains "$(POD)" .nodes.announce)))
  "validators need the engine pos or dpos"
    (and $validators (not (has .engine (list "pos" "dpos"))))
  "a miner needs the engine pow"
    (and .miner.enabled (ne .engine "pow"))
  "set payout to the address that the miner's or validators' blocks pay"
    (and (or .miner.enabled $validators) (not .payout))
  "testnet runs a network of its own: remove engine, chainSpec, setup and wallet.names, and put its options into testnet.args"
    (and .testnet.enabled (or .engine .chainSpec .setup .wallet.names))
  "each item of args is one argument: write --option=value, without a space"
    (regexMatch `"--[a-z-]+ ` $args)
  "args must not accept a loss of data: as a lasting value, that would let a key sign without its state after every restart"
    (regexMatch "--(dangerously-accept-protection-loss|accept-older)" $args)
  "args must not set --data, --dir, --high-water, --config or --remote-signer: keys and their state stay on the pod's own volumes"
    (regexMatch `--(data|dir|high-water|config|remote-signer)[= "]` $args)
  "args must not set --listen, --peer-listen or --esplora-listen, which the chart sets; for IPv6, set ipv6=true"
    (and (or $network .ipv6) (regexMatch `--(peer-|esplora-)?listen[= "]` $args))
  "args must not set --database or a URL with a login, which everyone who can list pods would read; the Secret has explorer.database"
    (regexMatch `--database|://[^/ "]*@` $args)
}}
{{- $reasons := list }}
{{- range $reason, $applies := $mistakes }}{{ if $applies }}{{ $reasons = append $reasons $reason }}{{ end }}{{ end }}
{{- if $reasons }}{{ fail (join "\n" $reasons) }}{{ end }}
{{- end }}
