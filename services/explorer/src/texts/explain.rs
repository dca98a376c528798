//! The texts that explain headers, seals, Merkle paths and signatures.

catalogue! {
    ExplainTexts {}
    block_details: "Header and details", "区块头与详情";
    in_chain: "In the chain", "链上信息";
    header_text: "These six fields are the 80 bytes that identify the block. The bytes of each number and hash are stored in reverse order.", "这六个字段共 80 字节，唯一确定一个区块。每个数字和哈希的字节都按倒序存储。";
    bytes: "Bytes", "字节";
    version_text: "The version of the block's rules.", "区块所用规则的版本。";
    previous_hash: "Previous hash", "前一区块哈希";
    previous_hash_text: "The hash of the block before. If that block changed, this link would break.", "前一个区块的哈希。那个区块一旦改动，这个链接就会断开。";
    first_block_text: "The first block has no block before it.", "第一个区块之前没有区块。";
    merkle_root_text: "One hash over all transactions of the block. If one of them changed, so would this.", "由区块内全部交易算出的一个哈希。任何一笔交易改动，它都会随之改变。";
    time_text: "By the clock of the block's producer, in seconds since 1970.", "出块者时钟上的时间，以 1970 年以来的秒数存储。";
    bits_text: "The target in short form. The block's hash must not exceed the target.", "目标值的简写形式。区块哈希不得大于目标值。";
    nonce_text: "The number that a miner varies until the hash meets the target.", "矿工不断改变这个数，直到哈希满足目标值。";
    unused_bits: "Unused (bits)", "未使用 (bits)";
    unused_nonce: "Unused (nonce)", "未使用 (nonce)";
    unused_text: "Only keeps Bitcoin's format: a signature replaces the work.", "仅为保持比特币的格式：签名取代了工作量。";
    hash: "Block hash", "区块哈希";
    hash_text: "SHA-256, applied twice to the 80 bytes, and written in reverse order.", "对这 80 字节做两次 SHA-256，再按倒序写出。";

    try_title: "Try another nonce", "试试另一个随机数";
    try_button: "Compute the hash", "计算哈希";
    tried_hash: "Hash with this nonce", "此随机数的哈希";
    bad_nonce: "A nonce is a whole number from 0 to 4,294,967,295.", "随机数必须是 0 到 4,294,967,295 之间的整数。";
    meets: "Meets the target", "满足目标值";
    misses: "Above the target", "大于目标值";
    own_nonce_text: "This is the block's own nonce.", "这正是该区块自己的随机数。";
    meets_text: "This nonce would have been valid work too, but for a block with another hash.", "这个随机数同样是有效的工作量，但得到的是另一个哈希不同的区块。";
    misses_text: "Nodes would reject this header, so a miner tries the next nonce.", "节点会拒绝这个区块头，因此矿工会接着尝试下一个随机数。";
    odds: "About 1 in {count} nonces meets this target.", "大约每 {count} 个随机数中有 1 个满足此目标值。";

    seal_text: "The proposer signed this block with its sealing key. Nodes check that signature in place of proof of work.", "出块者用出块密钥为这个区块签名。节点检查的是这个签名，而不是工作量证明。";
    finalized_by: "Made final by", "最终确定投票者";
    finalized_text: "Their votes finalized the checkpoint of epoch {epoch}, and all blocks up to it. A vote is listed once a block includes it.", "它们的投票最终确定了纪元 {epoch} 的检查点及其之前的所有区块。投票被区块包含后才会列出。";
    certified_text: "This is one quorum. More members may have signed, and the next block may store another.", "这只是一组法定人数。可能还有其他成员签名，下一个区块保存的可能是另一组。";
    timestamp: "Timestamp", "时间戳";
    timestamps: "Timestamp of the hash {hash}", "哈希 {hash} 的时间戳";
    certified_by: "Certified by", "认证成员";

    path_title: "Merkle path to the block's header", "通往区块头的默克尔路径";
    path_text: "Each row is hashed (SHA-256, twice) into the highlighted value below it. The last value is in the block's header, so a change to this transaction would change the header. Values are shown with their bytes reversed.", "每一行的两个值经两次 SHA-256 得到下一行中高亮的值。最后一个值写在区块头里，因此改动这笔交易就会改变区块头。各个值按字节倒序显示。";
    path_alone: "This is the block's only transaction, so its id is the Merkle root.", "这是区块中唯一的交易，因此它的交易 ID 就是默克尔根。";
    path_start: "This transaction", "本交易";
    path_computed: "Hash of the row above", "上一行的哈希";
    path_neighbor: "Transaction {position}", "第 {position} 号交易";
    path_range: "Transactions {first}–{last}", "第 {first}–{last} 号交易";
    path_copy: "Repeated, for lack of a partner", "没有配对，重复一次";
    path_header: "in the header of block {height}", "位于区块 {height} 的区块头";

    signature: "Signature", "签名";
    signatures: "Signatures", "签名";
    public_key: "Public key", "公钥";
    public_keys: "Public keys", "公钥";
    signature_text: "Only the holder of the private key can make this signature. Anyone can check it with the public key.", "只有私钥的持有者才能生成这个签名；任何人都可以用公钥验证它。";
    multisig_text: "A spend needs signatures by {required} of these {count} keys.", "花费需要这 {count} 个公钥中 {required} 个的签名。";
    derivation: "From key to address", "从公钥到地址";
    step_key_hash: "The public key's hash (SHA-256, then RIPEMD-160):", "公钥的哈希（先 SHA-256，再 RIPEMD-160）：";
    step_multisig: "The script that lists the keys:", "列出这些公钥的脚本：";
    step_sha256: "The script's hash (SHA-256):", "该脚本的哈希 (SHA-256)：";
    step_wrapped: "The redeem script, which contains that hash:", "包含该哈希的赎回脚本：";
    step_hash160: "The script's hash (SHA-256, then RIPEMD-160):", "该脚本的哈希（先 SHA-256，再 RIPEMD-160）：";
    step_taproot_key: "Taproot uses the public key itself, without a hash:", "Taproot 直接使用公钥本身，不做哈希：";
    step_internal_key: "The internal key, from the last witness item:", "内部公钥，取自最后一项见证数据：";
    step_tweaked_key: "That key, tweaked with the hash of the script tree (BIP341):", "用脚本树的哈希调整该公钥 (BIP341)：";
    step_address: "With a prefix and a checksum, in {encoding}:", "加上前缀和校验和，以 {encoding} 编码：";

    flow_new: "New", "新币";

    bad_signature: "An input does not unlock the coin that it spends. Usually its signature does not match: the transaction was changed after signing, or was signed with another key.", "有一个输入无法解锁它要花费的币。通常是签名不匹配：交易在签名之后被改动过，或者是用别的密钥签名的。";
}
