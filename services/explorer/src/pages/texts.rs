//! Every text of the pages, in every language. A key that lacks a language does not compile.

/// Declares the languages' texts side by side.
macro_rules! catalogue {
    ($($key:ident: $en:literal, $zh:literal;)*) => {
        /// The texts of one language.
        #[derive(Debug)]
        pub(crate) struct Texts {
            /// The language as HTML names it.
            pub(crate) lang: &'static str,
            $(pub(crate) $key: &'static str,)*
        }

        /// English.
        pub(crate) static ENGLISH: Texts = Texts { lang: "en", $($key: $en,)* };
        /// Chinese in simplified characters.
        pub(crate) static CHINESE: Texts = Texts { lang: "zh-Hans", $($key: $zh,)* };
    };
}

catalogue! {
    explorer: "Explorer", "区块浏览器";
    skip: "Skip to content", "跳到正文";
    search: "Search", "搜索";
    search_hint: "Block height or hash, transaction, output or address", "区块高度、哈希、交易、输出或地址";
    blocks: "Blocks", "区块";
    mempool: "Mempool", "内存池";
    reorgs: "Reorganizations", "链重组";
    reorgs_short: "Reorgs", "链重组";
    faucet: "Faucet", "水龙头";
    api: "API", "API";
    theme: "Theme", "主题";
    theme_auto: "System", "跟随系统";
    theme_light: "Light", "浅色";
    theme_dark: "Dark", "深色";
    theme_contrast: "High contrast", "高对比度";
    other_language: "中文", "English";
    other_lang_code: "zh", "en";
    other_language_label: "中文: switch to Chinese", "English：切换到英文";
    agreement: "Consensus engines compared", "共识引擎对比（英文）";
    footer: "This site works without JavaScript and loads nothing from third parties.", "页面无需 JavaScript 即可完整显示，不请求任何第三方。";
    live: "Live", "实时";
    pause: "Pause", "暂停";
    resume: "Resume", "继续";
    copy: "Copy", "复制";
    copied: "Copied", "已复制";
    tip: "Latest block", "最新区块";
    target_spacing: "target", "目标";
    waiting: "Unconfirmed", "未确认";
    transactions: "Transactions", "交易";
    next_fee: "Next block fee", "下一区块费率";
    difficulty: "Difficulty", "难度";
    projected_blocks: "Projected blocks", "预计区块";
    fee_estimate: "Fee estimate", "预估费率";
    chain_halted: "Chain halted", "已停止出块";
    recent_blocks: "Recent blocks", "最近区块";
    legend_color: "Color: fee rate", "颜色：费率";
    legend_bar: "Bar: how full the block is, on a logarithmic scale.", "竖条：区块填充率（对数刻度）。";
    now: "now", "现在";
    next_block: "Next block", "下一区块";
    mempool_empty: "The mempool is empty.", "内存池为空。";
    mempool_empty_more: "New transactions go into the next block.", "现在发出的交易将进入下一个区块。";
    not_projected: "The transactions in the mempool do not reach this block.", "内存池中的交易不足以排到该区块。";
    node_unreachable: "The node is unreachable, so this page may be out of date.", "节点没有响应：此处显示的内容可能已过时。";
    only_genesis: "This chain has only its genesis block. New blocks appear here automatically.", "此链目前只有创世区块，新区块会自动出现在这里。";
    latest_transactions: "Latest transactions", "最新交易";
    no_transactions: "No payments yet: blocks contain only their coinbase transaction.", "暂无支付：区块中只有 coinbase 交易。";
    recent_reorgs: "Recent reorganizations", "最近的链重组";
    no_reorgs: "No reorganizations since this explorer started indexing.", "自本浏览器建立索引以来，主链没有切换过分支。";
    all: "All", "全部";
    block: "Block", "区块";
    transaction: "Transaction", "交易";
    channel: "Payment channel", "支付通道";
    channel_funding: "Funds a payment channel that was later force-closed.", "为一条支付通道注资；该通道后来被强制关闭。";
    channel_forced: "Force-closes a payment channel by publishing a commitment transaction. The closer's funds are time-locked, so that the counterparty can claim them if the commitment was revoked.", "公布承诺交易，强制关闭支付通道。关闭方的资金带有时间锁：若该承诺已被撤销，对方可将其全部取走。";
    channel_penalty: "Penalty transaction: a payment channel was closed with a revoked commitment, and the counterparty claims the funds.", "惩罚交易：支付通道以已撤销的承诺交易关闭，对方取走其资金。";
    channel_taken: "HTLC success: the receiver claims a payment that was in flight when the payment channel closed, by revealing the preimage.", "HTLC 成功：支付通道关闭时有一笔支付尚在途中，收款方出示原像后将其领取。";
    channel_returned: "HTLC timeout: a payment that was in flight when the payment channel closed has expired and returns to the payer.", "HTLC 超时：支付通道关闭时尚在途中的支付已过期，款项退回付款方。";
    channel_delay_over: "The party that force-closed a payment channel sweeps its funds after the time lock.", "强制关闭支付通道的一方在时间锁到期后取回资金。";
    channel_other_side: "Spends the counterparty's output of a force-closed payment channel.", "花费支付通道付给未主动关闭一方的资金。";
    channel_fee: "Bumps the fee of a payment channel's commitment transaction through its anchor output.", "通过锚点输出为支付通道的承诺交易追加手续费。";
    channel_agreed: "Spends a 2-of-2 multisig output, as the cooperative close of a payment channel does.", "花费一个 2-of-2 多重签名输出；协商关闭支付通道时即是如此。";
    address: "Address", "地址";
    time: "Time", "时间";
    median_time: "Median time past", "过去中位时间 (MTP)";
    size: "Size", "大小";
    vsize: "Virtual size", "虚拟大小";
    weight: "Weight", "权重";
    fees: "Fees", "手续费";
    fee: "Fee", "手续费";
    fee_rate: "Fee rate", "费率";
    reward: "Block reward", "区块奖励";
    outputs_total: "Total output value", "输出总额";
    value: "Value", "金额";
    version: "Version", "版本";
    merkle_root: "Merkle root", "默克尔根";
    nonce: "Nonce", "随机数 (Nonce)";
    bits: "Bits", "难度位 (Bits)";
    target: "Target", "目标值";
    chainwork: "Chainwork", "累计工作量";
    header: "Header", "区块头";
    previous: "Previous", "上一个";
    next: "Next", "下一个";
    first_seen: "First seen", "首次发现";
    confirmations: "Confirmations", "确认数";
    coinbase_text: "Coinbase text", "Coinbase 文本";
    filled: "Block weight used", "区块权重使用率";
    on_chain: "On the active chain", "在主链上";
    stale: "Stale", "孤块";
    stale_block: "This block is no longer on the active chain.", "该区块已不在主链上。";
    replaced_by_block: "The block at this height is now", "主链上同一高度的区块是";
    no_replacement: "The active chain has not reached this height yet.", "主链尚未达到该高度。";
    other_at_height: "Stale blocks at this height", "此高度的孤块";
    inputs: "Inputs", "输入";
    outputs: "Outputs", "输出";
    new_coins: "Coinbase", "Coinbase（新发行的币）";
    unspendable: "Unspendable", "不可花费";
    op_return: "Data (OP_RETURN)", "数据 (OP_RETURN)";
    unspent: "Unspent", "未花费";
    spent: "Spent", "已花费";
    being_spent: "Spent (unconfirmed)", "已花费（未确认）";
    unconfirmed: "Unconfirmed", "未确认";
    confirmed: "Confirmed", "已确认";
    in_mempool: "In the mempool", "在内存池中";
    projected_block: "Projected block", "预计区块";
    lock_time: "Lock time", "锁定时间";
    no_lock: "none", "无";
    lock_height: "after height", "晚于高度";
    lock_until: "after", "晚于";
    lock_off: "not enforced: all inputs are final", "未启用：所有输入的序列号均为最大值";
    replaceable: "Replaceable (RBF)", "可替换 (RBF)";
    not_replaceable: "Not signaled", "未声明";
    yes: "Yes", "是";
    position: "Position in block", "区块内位置";
    pays: "{amount} to {to}", "向 {to} 支付 {amount}";
    pays_new: "Block reward of {amount} to {to}", "区块奖励 {amount} 归 {to}";
    pays_itself: "{amount} stays with {to}", "{amount} 仍归 {to}";
    pays_only_data: "No payment, only data", "不含支付，仅有数据";
    pays_both: "{first} and {second}", "{first}，{second}";
    with_sum: "{payment} (sum of outputs {amount})", "{payment}（输出总额 {amount}）";
    pays_many: "Sum of outputs {amount}, to {to}", "输出总额 {amount}，付给 {to}";
    and_others: "{first} and {count} more", "{first} 及另外 {count} 个地址";
    in_short: "{payment}, fee {fee}, {state}.", "{payment}，手续费 {fee}，{state}。";
    in_short_no_fee: "{payment}, {state}.", "{payment}，{state}。";
    state_next_block: "expected in the next block", "预计进入下一区块";
    state_in_blocks: "expected in {count} blocks", "预计在 {count} 个区块内确认";
    state_waiting: "in the mempool", "在内存池中";
    state_halted: "waiting while the chain is halted", "链已停止出块，等待中";
    state_one: "1 confirmation", "1 次确认";
    state_many: "{count} confirmations", "{count} 次确认";
    state_final: "final", "已最终确定";
    state_stale: "no longer on the active chain", "已不在主链上";
    state_replaced: "replaced by {by}", "已被 {by} 替换";
    state_dropped: "dropped from the mempool", "已被移出内存池";
    state_dropped_with: "dropped together with its ancestor {by}", "随其祖先交易 {by} 一并移出";
    rivals: "Conflicting transactions", "冲突交易";
    rivals_text: "At most one of them can be confirmed.", "其中至多一笔能得到确认。";
    this_one: "this one", "本交易";
    left_mempool: "Left the mempool", "离开内存池";
    replaced: "Replaced", "已替换";
    not_paid: "Not paid", "未支付";
    payment: "Payment", "支付";
    paid_to: "Reward paid to", "奖励地址";
    name: "Name", "名称";
    flow: "Flow of value", "资金流向";
    flow_text: "Inputs on the left, outputs on the right. Wider bands carry more value.", "左侧为输入，右侧为输出；色带越宽，金额越大。";
    script: "Script", "脚本";
    script_type: "Type", "类型";
    locking: "Locking script", "锁定脚本";
    unlocking: "Unlocking script", "解锁脚本";
    redeem_script: "Redeem script", "赎回脚本";
    witness_script: "Witness script", "见证脚本";
    witness: "Witness", "见证数据";
    sequence: "Sequence", "序列号";
    details: "Details", "详细信息";
    hex: "Hex", "十六进制";
    raw: "Raw", "原始数据";
    balance: "Balance", "余额";
    unconfirmed_change: "Unconfirmed change", "未确认变动";
    received: "Total received", "总接收";
    sent: "Total sent", "总发送";
    history: "History", "历史记录";
    table: "Table (CSV)", "表格 (CSV)";
    table_too_long: "Too many rows", "行数过多";
    table_too_long_text: "A CSV file is limited to 50,000 rows. Use the API to page through all of them.", "表格最多 50,000 行。可通过 API 分批读取全部数据。";
    unspent_outputs: "Unspent outputs", "未花费输出";
    change: "Amount", "变动";
    never_used: "This address has no transactions.", "该地址在此链上从未使用过。";
    older: "Older", "更早";
    newest: "Newest", "最新";
    script_hash: "Script hash", "脚本哈希";
    qr_label: "QR code of the address", "地址二维码";
    no_unspent: "No unspent outputs.", "没有未花费的输出。";
    unknown_tx: "Transaction not found", "未找到交易";
    unknown_tx_text: "This transaction is neither on the active chain nor in the mempool. This page refreshes automatically.", "主链和内存池中都没有这笔交易。本页会自动重新查找。";
    dropped_in: "Previously in stale block", "曾位于孤块";
    dropped_replaced: "Replaced by", "替换交易";
    dropped_confirmed: "Confirmed again at height", "已在此高度重新确认";
    dropped_mempool: "Back in the mempool", "已回到内存池";
    dropped_gone: "Dropped", "已丢弃";
    not_found: "Not found", "未找到";
    not_found_text: "This page does not exist.", "没有这个页面。";
    search_none: "No results", "未找到结果";
    search_tried: "Searched for a block height or hash, a transaction, an output (txid:vout), an address, a public key and a script hash. A prefix of a hash or address is enough.", "已查找：区块高度或哈希、交易、输出 (txid:vout)、地址、公钥、脚本哈希。输入哈希或地址的前缀即可。";
    search_several: "Several results", "多个结果";
    search_mistyped: "This address is mistyped or incomplete: its checksum does not match. Copy it again from where you got it.", "该地址有误或不完整：校验和不符。请重新复制。";
    search_secret: "This is a secret: a private key or seed phrase. Anyone who has it can spend your coins, and it is now in your browser history. Move the coins to a new wallet if they have value.", "这是私钥或助记词。任何得到它的人都能花费你的币，而且浏览器已记住它。如果这些币有价值，请转移到新的钱包。";
    wrong_network: "This address belongs to another network. This chain uses regtest addresses: bcrt1…, m…, n… or 2….", "这是另一个网络的地址。本链使用 regtest 地址：bcrt1…、m…、n… 或 2…。";
    above_tip: "This height is above the latest block", "该高度高于最新区块";
    unavailable: "Not ready", "尚未就绪";
    unavailable_text: "The explorer is not ready: it is waiting for its node or its index. This page refreshes automatically.", "区块浏览器尚未就绪：正在等待节点或索引。本页会自动刷新。";
    failed: "Something went wrong", "出错了";
    failed_text: "See the service log for the cause.", "原因见服务日志。";
    bad_request: "The request is malformed", "请求格式错误";
    bad_request_text: "The query string of this URL is invalid.", "本页网址的查询参数无效。";
    home: "Home", "首页";
    charts: "Charts", "图表";
    no_samples: "No data yet. A sample is taken every minute.", "每分钟记录一次，暂无数据。";
    charts_text: "Averages over up to 100 block ranges", "按区块区间取平均值，最多 100 个区间";
    maximum: "max.", "最高";
    median_rate: "Median fee rate", "费率中位数";
    miners: "Miners", "矿工";
    miner: "Miner", "矿工";
    last_blocks: "Latest blocks", "最近区块";
    last_block: "Latest block", "最新区块";
    empty_blocks: "Empty blocks", "空区块";
    audit: "Block audit", "区块审计";
    audit_summary: "{found} of {expected} expected transactions are in the block.", "预期的 {expected} 笔交易中有 {found} 笔在该区块中。";
    audit_equal: "The block matches the projected block exactly.", "该区块与内存池所预期的完全一致。";
    audit_missing: "Expected, not in the block", "预期但未入块";
    audit_early: "Expected later", "预期在之后的区块";
    audit_unseen: "Not in the mempool before", "此前不在内存池中";
    relatives: "Ancestors and descendants", "祖先与后代交易";
    relation: "Relation", "关系";
    ancestor: "Ancestor", "祖先";
    descendant: "Descendant", "后代";
    effective_rate: "Effective fee rate", "有效费率";
    fork_tree: "Recent forks", "最近的分叉";
    node_tips: "Chain tip of each node", "各节点的最新区块";
    node: "Node", "节点";
    height: "Height", "高度";
    blocks_behind: "blocks behind:", "落后区块数：";
    ahead: "Ahead of this explorer", "领先于本浏览器";
    other_branch: "On another branch", "在另一分支上";
    reorg: "Reorganization", "链重组";
    slots_missed: "Slots {first}–{last}: {missed} missed", "时隙 {first}–{last}：错过 {missed} 个";
    other_proposers: "Others", "其他";
    names: "Names", "名称";
    names_text: "Names of addresses, transactions and keys. The export (BIP329) also works in wallets and other explorers.", "地址、交易和公钥的名称。导出的文件（BIP329）也可用于钱包和其他浏览器。";
    no_names: "No names yet.", "尚无名称。";
    named: "Refers to", "对应";
    give_name: "Set name", "命名";
    name_ref: "Address, transaction or key", "地址、交易或密钥";
    name_refused: "Only addresses, transactions and keys can have names.", "只有地址、交易和密钥可以命名。";
    import_names: "Import labels", "导入标签";
    labels_label: "Labels (BIP329), one per line", "标签 (BIP329)，每行一个";
    save: "Save", "保存";
    add: "Add", "添加";
    remove: "Remove", "删除";
    show: "Show", "显示";
    developer: "Developer", "开发者";
    raw_label: "Transaction in hex, or a PSBT", "十六进制交易或 PSBT";
    unsigned_rate: "Unknown until all inputs are finalized", "所有输入签名完成后才能确定";
    decode: "Decode", "解码";
    test: "Test", "测试";
    broadcast: "Broadcast", "广播";
    would_accept: "The node would accept this transaction. It was not sent.", "节点会接受该交易。交易并未发送。";
    mine: "Mine blocks", "出块";
    mining_off: "Blocks cannot be mined here.", "此处不能出块。";
    mining_count: "Enter a number of blocks from 1 to 100.", "请输入 1 到 100 之间的区块数。";
    webhooks: "Webhooks", "Webhooks";
    webhooks_text: "The explorer posts JSON to these URLs when there is a new block or a payment.", "有新区块或新支付时，区块浏览器会向这些 URL 发送 JSON。";
    webhook_subject: "Address to watch; empty for blocks", "要关注的地址；留空表示区块";
    webhook_secret: "Secret, sent as x-synod-secret", "密钥，以 x-synod-secret 发送";
    api_docs: "Interactive API reference", "所有接口，可在线试用";
    wallet: "Wallet", "钱包";
    wallet_label: "Descriptor or extended public key", "描述符或扩展公钥";
    wallet_text: "Addresses are scanned up to a gap limit of 20. The key is not stored, but this page's URL stays in your browser history.", "查找地址直到连续 20 个未使用为止。区块浏览器不保存该公钥，但您的网页浏览器会记住本页网址。";
    addresses: "Addresses", "地址";
    used_addresses: "Used addresses", "已使用地址";
    next_address: "next", "下一个";
    fork_at: "Fork after height", "分叉于高度";
    depth: "Blocks replaced", "被替换区块数";
    old_tip: "Old tip", "原最新区块";
    new_tip: "New tip", "现最新区块";
    dropped: "Transactions removed", "移出的交易";
    none_dropped: "No payments were affected.", "没有支付受到影响。";
    fork_diagram: "The two branches after the fork", "分叉后的两条分支";
    faucet_intro: "Coins of this test network have no value outside it. Enter one of your addresses to receive some.", "测试网络的币在网络之外没有价值。可为你的地址申请一些。";
    faucet_amount: "Amount in BTC", "金额 (BTC)";
    faucet_bad_amount: "Enter an amount such as 0.1 (in BTC) or 10000sat.", "金额应写作 0.1（单位 BTC）或 10000sat。";
    faucet_send: "Send coins", "发送";
    faucet_sent: "Sent", "已发送";
    faucet_off: "This explorer has no faucet.", "本浏览器没有水龙头。";
    faucet_most: "At most", "最多";
    faucet_bad_address: "This address cannot be paid.", "无法向该地址付款。";
    faucet_too_much: "The faucet does not pay this amount.", "水龙头不支付该金额。";
    faucet_cannot: "The faucet cannot pay now.", "水龙头现在无法付款。";
    faucet_refused: "The request was rejected", "请求被拒绝";
    histogram: "Fee rates", "费率分布";
    histogram_text: "Unconfirmed virtual bytes by fee rate.", "按费率统计的未确认虚拟字节数。";
    total_fees: "Total fees", "手续费总额";
    by_fee_rate: "All, in mining order", "全部（按矿工选取顺序）";
    newest_transactions: "Newest transactions", "最新进入的交易";
    interval_chart: "Seconds between recent blocks", "最近区块的间隔秒数";
    interval_title: "Block interval", "出块间隔";
    median: "median", "中位数";
    page: "Page", "页";
    state: "State", "状态";
    indexing: "Syncing with the node", "正在与节点同步";
    consensus: "Consensus:", "共识：";
    consensus_title: "Consensus", "共识";
    hash_rate: "Hash rate", "算力";
    next_adjustment: "Next adjustment", "下次难度调整";
    next_proposer: "Next proposer", "下一出块者";
    checkpoint_votes: "Checkpoint votes", "检查点投票";
    reachable: "Reachable", "在线";
    health_summary: "{engine}, {state}", "{engine}，{state}";
    health_notice: "{summary}: {cause}", "{summary}：{cause}";
    health_unknown: "status unknown", "状态未知";
    health_syncing: "syncing", "同步中";
    health_running: "running", "运行中";
    health_idle: "idle", "空闲";
    health_warning: "node has warnings", "节点有警告";
    health_isolated: "isolated", "节点已孤立";
    health_lag: "finality delayed", "最终确定滞后";
    health_halted: "halted", "已停止出块";
    health_stopped: "sync stopped", "同步已停止";
    health_abandoned: "abandoned chain", "链已废弃";
    health_conflict: "conflicting finality", "最终性冲突";
    cause_isolated: "this explorer's node has lost all its peers", "本浏览器的节点已与所有对等节点断开";
    cause_lag: "a third of the validators or more are down or unreachable", "至少三分之一的验证者已离线或无法连接";
    cause_checkpoint: "the last final block of this explorer's node is too old; the node needs a trusted checkpoint", "本浏览器的节点最近一个最终确定的区块已过旧，节点需要可信检查点";
    cause_abandoned: "the network was recovered, and this explorer's node needs the new chain spec", "网络已执行灾难恢复，本浏览器的节点需要新的链配置";
    cause_conflict: "two blocks are final at the same height; do not rely on payments", "同一高度有两个区块被最终确定，请勿信任当前的支付";
    cause_miners: "transactions have waited for many times the target interval; the miners are stopped or too slow", "交易等待时间已远超目标出块间隔，矿工已停止或算力不足";
    cause_validators: "the validators are down, or this explorer's node is cut off from them", "验证者已离线，或本浏览器的节点与其断开";
    cause_members: "the members decide on no blocks, or this explorer's node is cut off from them", "成员未能就区块达成共识，或本浏览器的节点与其断开";
    cause_no_quorum: "{reachable} of {members} members reachable, {quorum} needed", "{members} 名成员中 {reachable} 名在线，需要 {quorum} 名";
    validators: "Validators", "验证者";
    validator: "Validator", "验证者";
    no_validators: "This network has no validators: its consensus engine does not use stake.", "本网络没有验证者：其共识引擎不使用质押。";
    no_such_validator: "There is no such validator.", "未找到该验证者。";
    none_registered: "No validators are registered yet.", "尚无已注册的验证者。";
    finality: "Finality", "最终性";
    no_finality: "Blocks of this network are never final: under proof of work they only gain confirmations.", "本网络的区块没有最终性：它使用工作量证明，只有确认数会增加。";
    members: "Members", "成员";
    no_members: "This network is not permissioned, so it has no members.", "本网络不是许可网络，因此没有成员。";
    quorum: "Quorum", "法定票数";
    may_fail: "Faults tolerated", "可容忍故障数";
    byzantine_faults: "Byzantine faults: no two conflicting blocks become final", "拜占庭故障：不会有两个相互冲突的区块被最终确定";
    crash_faults: "crash faults only, not Byzantine ones", "仅限崩溃故障，不含拜占庭故障";
    rule_bft: "In each round one member proposes a block and the members vote. A block with prevotes and precommits from more than two thirds is final immediately.", "每一轮由一名成员提议区块，全体成员投票。获得超过三分之二预投票和预提交的区块立即最终确定。";
    rule_raft: "The members elect a leader, which appends blocks to the log. A block replicated to a majority is final immediately.", "成员选出领导者，由其逐个追加区块。超过半数成员持有的区块立即成为最终区块。";
    rule_paxos: "A leader whose ballot a majority has promised appends blocks to the log. A block accepted by a majority is final immediately.", "获得超过半数成员承诺的领导者逐个追加区块。超过半数成员接受的区块立即成为最终区块。";
    rule_members: "The members agree on each block before it is published, so every block is final.", "成员在区块公布之前已达成共识，因此每个区块都是最终的。";
    term: "Term", "任期";
    ballot: "Ballot", "提案编号";
    member_key: "Key", "公钥";
    leads: "Leader", "领导者";
    follows: "Follower", "跟随者";
    voter: "Voter", "投票者";
    needs_new_key: "This node has lost its disk, and with it its voting state. It still follows the chain, and votes again once a new key replaces its old one.", "本节点丢失了磁盘数据及其投票状态。它会继续同步；以新密钥取代旧密钥后即可重新投票。";
    unreachable: "Unreachable", "无响应";
    contradicted: "equivocated", "双重签名";
    last_signed: "Last signed block", "最近签名的区块";
    last_heard: "Last message", "最近消息";
    this_node: "this node", "本节点";
    proposed_changes: "Proposed changes", "拟议变更";
    joins: "Joins", "加入";
    leaves: "Leaves", "离开";
    approvals: "Approvals", "批准数";
    decided_by: "Parent signed by", "父区块签名成员数";
    evidence: "Evidence", "作恶证据";
    no_evidence: "No conflicting signatures have been reported.", "尚无双重签名的报告。";
    caught: "Validators that signed conflicting messages", "签署了冲突消息的验证者";
    contradiction: "Offense", "违规行为";
    two_seals: "Two blocks for slot", "同一时隙的两个区块：";
    two_votes: "Two votes for epoch", "同一纪元的两次投票：";
    slashed_in: "Slashed in", "罚没于";
    evidence_open: "Not in a block yet", "尚未入块";
    evidence_included: "Slashed", "已罚没";
    evidence_baseless: "Nothing to slash", "无可罚没";
    seats: "Seats", "席位";
    at_most: "At most", "至多";
    bonded: "Bonded", "已质押";
    turnout: "Share of all coins", "占全部币的比例";
    slot: "Slot", "时隙";
    epoch: "Epoch", "纪元";
    round: "Round", "轮次";
    final_block: "Final block", "最终确定的区块";
    final_up_to: "final up to", "已最终确定至";
    is_final: "Final", "已最终确定";
    not_final: "Not final yet", "尚未最终确定";
    never_reverted: "This block and all before it cannot be reverted.", "该区块及之前的区块永不回滚。";
    justified: "Justified", "已证明 (Justified)";
    prevoted: "Prevoted up to", "预投票至";
    previously_sealed: "Previously sealed", "上次出块高度";
    lag: "Behind the tip", "落后于最新区块";
    published_lag: "at best", "最快";
    blocks_unit: "blocks", "个区块";
    rule_pos: "Validators vote on checkpoints, the last blocks of epochs. Two thirds of the weight justify a checkpoint; it is final when the next one is justified from it.", "验证者对检查点（每个纪元的最后一个区块）投票。三分之二的权重使检查点成为“已证明”；当下一个检查点以它为来源被证明时，它即最终确定。";
    rule_dpos: "Delegates vote with the blocks that they build. A block is final when two thirds of the delegates have built on a chain in which two thirds had built on it.", "受托人以所产出的区块投票。当三分之二的受托人在其上出块、且又有三分之二在此之上出块后，区块即最终确定。";
    votes: "Votes", "投票";
    votes_carried: "Votes included", "包含的投票";
    no_votes: "No votes for the next checkpoint yet.", "下一检查点尚无投票。";
    checkpoint: "Checkpoint", "检查点";
    vote_source: "Source", "来源";
    unknown_block: "unknown", "未知";
    open: "Open", "进行中";
    by_stake: "By stake", "按质押排序";
    stake: "Stake", "质押";
    weight_share: "Share of the weight", "权重占比";
    voting_weight: "Weight", "权重";
    sealed: "Sealed", "已出块";
    missed: "Missed", "错过";
    last_slot: "Last slot", "最近时隙";
    next_slot: "Next slot", "下一时隙";
    next_slots: "Next slots", "接下来的时隙";
    no_turns: "No slots are assigned yet.", "目前尚无已确定的时隙。";
    counted_slots: "Sealed and missed: of the {count} slots up to the latest block", "出块与错过数：统计截至最新区块的 {count} 个时隙";
    sealing: "Sealing", "出块";
    seal: "Seal", "区块签名";
    proposer: "Proposer", "出块者";
    bootstrap_key: "The network's bootstrap key", "网络的引导密钥";
    sealing_key: "Sealing key", "出块公钥";
    rank: "Rank", "排名";
    seat: "Seat", "席位";
    bond: "Bond", "自质押";
    delegated: "Delegated", "委托质押";
    registered_by: "Registered by", "注册交易";
    since_block: "Since block", "始于区块";
    stake_owner: "Owner", "所有者";
    last_vote: "Last vote for epoch", "最近投票纪元";
    benched_until: "Benched until round", "暂停出块至轮次";
    standing_pending: "Pending", "待生效";
    standing_active: "Active", "活跃";
    standing_standby: "Standby", "候补";
    standing_benched: "Benched", "暂停出块";
    standing_unbonding: "Unbonding", "解除质押中";
    standing_slashed: "Slashed", "已罚没";
    prevotes: "Prevotes", "预投票";
    precommits: "Precommits", "预提交";
    nil_vote: "nil vote", "空票";
    no_vote: "no vote received", "未收到投票";
    votes_open: "Voting on block {height}, round {round}", "正在对区块 {height} 投票，第 {round} 轮";
    votes_decided: "Block {height} was decided in round {round}", "区块 {height} 已在第 {round} 轮确定";
    finality_line: "final", "最终确定";
    more_not_final: "more, not final yet", "个区块尚未最终确定";
    legend_square: "One square for each transaction, sized by its virtual size.", "每个方块代表一笔交易，方块越大，虚拟大小越大。";
    network: "Network", "网络";
    nodes: "Nodes", "节点";
    topology: "Diagram of the nodes and their connections; the list of nodes has the same data", "节点及其连接的示意图；节点列表包含相同的数据";
    peer: "Peer", "对等节点";
    followed_node: "This node", "本节点";
    feeds_explorer: "followed by this explorer", "本浏览器的数据来源";
    in_sync: "In sync", "已同步";
    connected: "Connected", "已连接";
    links: "Links", "连接";
    node_stopped: "Stopped", "已停止";
    node_paused: "Paused", "已暂停";
    observer: "Not a member", "非成员";
    no_leader: "No leader", "暂无领导者";
    loss: "loss", "丢包";
    peers_only: "What this explorer's node knows of its peers. A network of synod up also has controls here.", "本浏览器的节点所知的对等节点。由 synod up 启动的网络还可在此操作。";
    view_only: "View only", "仅可查看";
    view_only_text: "To operate this network, open the link that synod up printed (it works once), or enter the token in the file control.token of the data directory.", "要操作本网络，请打开 synod up 输出的链接（仅可使用一次），或输入数据目录中 control.token 文件里的令牌。";
    needs_script: "The controls need JavaScript.", "操作功能需要 JavaScript。";
    control_token: "Control token", "控制令牌";
    sign_in: "Authorize", "授权";
    sign_out: "Sign out", "退出";
    key_refused: "This link was already used, or the token is wrong.", "该链接已被使用，或令牌有误。";
    controls: "Controls", "操作";
    stop: "Stop", "停止";
    start: "Start", "启动";
    partition: "Partition", "网络分区";
    split_off: "Split off", "分离";
    heal: "Heal network", "恢复网络";
    delay: "Delay", "延迟";
    apply: "Apply", "应用";
    any_node: "any node", "任一节点";
    mine_now: "Mine", "出块";
    reorganize: "Reorganize", "重组";
    snapshot: "Snapshot", "快照";
    revert: "Revert to", "回滚到";
    working: "Working…", "正在执行…";
    done: "Done", "已完成";
    restarting: "The services are restarting…", "服务正在重启…";
    no_response: "The explorer does not respond.", "区块浏览器没有响应。";
    demo_wallets: "Demo wallets", "演示钱包";
    demo_text: "Alice, Bob and Carol get test coins from the faucet. Pay between them, and follow the payment from the mempool into a block.", "Alice、Bob 和 Carol 将从水龙头获得测试币。在他们之间转账，并跟踪交易从内存池到入块的过程。";
    create_demo: "Create demo wallets", "创建演示钱包";
    wallets_unavailable: "The wallet service does not respond.", "钱包服务没有响应。";
    payments: "Payments", "转账";
    payer: "From", "付款方";
    payee: "To", "收款方";
    pay: "Pay", "转账";
    top_up: "Top up", "充值";
    bump: "Bump fee", "追加手续费";
    delegate: "Delegate", "委托质押";
    unbond: "Unbond", "解除质押";
    withdraw: "Withdraw", "提取";
    staked_with: "{amount} staked with {validator}", "{amount} 已质押给 {validator}";
    unbonding: "{amount} unbonding", "{amount} 解除质押中";
    unbonding_until: "{amount} unbonding until block {height}", "{amount} 解除质押中，至区块 {height}";
    unbonded: "{amount} unbonded", "{amount} 已解除质押";
    in_time: "in", "还有";
    stake_bonded: "Bonded to", "质押给";
    stake_unbonding: "Unbonding from", "解除质押中，原属";
    ago_s: "s ago", "秒前";
    ago_min: "min ago", "分钟前";
    ago_h: "h ago", "小时前";
    ago_d: "days ago", "天前";
    ago_y: "years ago", "年前";
    just_now: "just now", "刚刚";
    in_future: "in the future", "未来";
}

/// The languages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Language {
    English,
    Chinese,
}

impl Language {
    /// Reads a language's code, or the first one that is known in an `Accept-Language` header.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        text.split(',').find_map(|part| {
            let code = part
                .trim()
                .split([';', '-', '_'])
                .next()
                .unwrap_or_default();
            match code.to_ascii_lowercase().as_str() {
                "en" => Some(Self::English),
                "zh" => Some(Self::Chinese),
                _ => None,
            }
        })
    }

    /// Its code.
    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::Chinese => "zh",
        }
    }

    /// Its texts.
    pub(crate) fn texts(self) -> &'static Texts {
        match self {
            Self::English => &ENGLISH,
            Self::Chinese => &CHINESE,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_known_language_is_taken() {
        for (text, expected) in [
            ("zh-CN,zh;q=0.9,en;q=0.8", Some(Language::Chinese)),
            ("fr, en-GB;q=0.7", Some(Language::English)),
            ("zh_TW", Some(Language::Chinese)),
            ("fr", None),
            ("", None),
        ] {
            assert_eq!(Language::parse(text), expected, "{text}");
        }
    }
}
