//! The texts of the sign-in, and the errors of forms.

catalogue! {
    FormTexts {}
    sign_in: "Sign in", "登录";
    sign_out: "Sign out", "退出";
    token: "Token", "令牌";
    network_token_text: "To sign in, open the link that synod up printed (it works once), or enter the token: the value of SYNOD_UP_TOKEN, or else of the file control.token in the data directory.", "要登录，请打开 synod up 输出的链接（仅可使用一次），或输入令牌：SYNOD_UP_TOKEN 的值，未设置时为数据目录中 control.token 文件的内容。";
    explorer_token_text: "To sign in, enter the explorer's token. It is in the file named token in its data directory.", "要登录，请输入区块浏览器的令牌，它位于其数据目录下名为 token 的文件中。";
    needs_script: "Signing in needs JavaScript.", "登录需要 JavaScript。";
    key_refused: "This link was already used, or the token is wrong.", "该链接已被使用，或令牌有误。";
    signed_out: "This browser is not signed in. Sign in, and try again.", "此浏览器尚未登录。请登录后重试。";
    read_only: "This explorer is read-only for visitors. Sign in to set names.", "本浏览器对访客只读。请登录后再设置名称。";
    working: "Working…", "正在执行…";
    done: "Done", "已完成";
    restarting: "The services are restarting…", "服务正在重启…";
    no_response: "No response came, so the result is unknown.", "没有收到响应，因此结果未知。";
    offline: "Disconnected from the explorer. This page shows its last known state.", "与区块浏览器的连接已断开。本页显示的是最后已知的状态。";
    secret: "This contains a private key or seed phrase, so it was discarded. The explorer never needs one. Move the coins to a new wallet if they have value.", "其中含有私钥或助记词，已被丢弃。区块浏览器从不需要它们。如果这些币有价值，请转移到新的钱包。";
    check_filter: "Check the filter", "请检查筛选条件";
    bad_address: "This address is mistyped or incomplete.", "该地址有误或不完整。";
    bad_owner: "Enter the 40 hexadecimal digits of a stake owner.", "请输入质押所有者的 40 位十六进制标识。";
    bad_reference: "Enter an address, the 64 digits of a transaction id, or a key.", "请输入地址、64 位的交易 ID 或公钥。";
    bad_labels: "Each line must be a BIP329 label in JSON, but line {line} is not.", "每一行都必须是 JSON 格式的 BIP329 标签，但第 {line} 行不是。";
    bad_url: "Enter a URL that begins with http:// or https://.", "请输入以 http:// 或 https:// 开头的 URL。";
    bad_webhook_secret: "Use up to 200 ASCII characters without spaces. After whsec_, give 24 to 64 bytes in base64.", "请使用不超过 200 个 ASCII 字符，不含空格。以 whsec_ 开头时，其后应为 base64 编码的 24 到 64 字节。";
    bad_transaction: "This is neither a whole transaction in hex, nor a PSBT of version 0 in base64 or hex.", "这既不是完整的十六进制交易，也不是 base64 或十六进制的第 0 版 PSBT。";
    bad_output: "The amounts of the outputs are out of range.", "输出的金额超出范围。";
    unsigned: "Some inputs lack a valid signature. Sign the PSBT first; if it has more than 100 inputs, finalize it too.", "部分输入缺少有效签名。请先签署 PSBT；若输入超过 100 个，还需先将其定稿（finalize）。";
    rejected: "The node rejects this transaction.", "节点拒绝了该交易。";
    unknown_fee: "Unknown: an input spends a coin that the explorer does not know", "未知：有输入花费了区块浏览器不知道的币";
    overspent: "None: the outputs exceed the inputs by {amount}", "无：输出比输入多 {amount}";
    faucet_range: "The faucet pays from {least} to {most} to this address.", "水龙头向该地址支付的金额为 {least} 至 {most}。";
    unknown_payment: "This payment is neither in the chain nor in the mempool.", "链上和内存池中都没有这笔付款。";
    refused: "The request was refused ({code}).", "请求被拒绝（{code}）。";
    bad_value: "A value is missing or invalid.", "有的值缺失或无效。";
    dust: "This amount is too small to be sent.", "金额太小，无法发送。";
    no_funds: "The wallet does not have enough coins that can be spent.", "钱包中可花费的币不足。";
    locked_wallet: "The wallet is locked.", "钱包已锁定。";
    unreachable: "A node or service that this needs is not running.", "所需的节点或服务没有运行。";
    needs_repair: "Heal the network and start what is stopped, then try again.", "请先恢复网络并启动已停止的服务，然后重试。";
    too_deep: "So many blocks cannot be replaced.", "无法替换这么多区块。";
    known_snapshot: "A snapshot has this name already.", "已有同名的快照。";
    leased: "A test holds a lease on the network.", "网络正被某个测试租用。";
    timeout: "The time limit has passed, so the result is unknown.", "已超时，因此结果未知。";
    bad_label_subject: "Line {line} names an address, a transaction or a key that is mistyped, or belongs to another network.", "第 {line} 行的地址、交易或公钥有误，或属于其他网络。";
    bad_snapshot_name: "A snapshot's name has up to 64 ASCII letters, digits, dots, - and _, and does not begin with a dot.", "快照名称最多 64 个字符，只能包含英文字母、数字、点、- 和 _，且不能以点开头。";
    bad_partition: "Select at least one node, but not all.", "请至少选择一个节点，但不要全选。";
    bad_delay: "Select a node, and a delay from 0 to 2000 ms.", "请选择节点，并输入 0 到 2000 毫秒的延迟。";
    bad_block_count: "Enter a number of blocks from 1 to 100, and no more than the chain has to replace.", "请输入 1 到 100 的区块数；替换区块时不能超过链上已有的区块数。";
    delivery_failing: "Failing", "投递失败";
    pending_messages: "Messages waiting:", "待投递消息：";
}
