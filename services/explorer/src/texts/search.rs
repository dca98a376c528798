//! The texts of search, and of wallets that cannot be read.

catalogue! {
    SearchTexts {}
    one_result: "One result", "一个结果";
    too_short: "Enter at least six characters of a hash or address.", "请至少输入哈希或地址的前六个字符。";
    above_tip_or_short: "This height is above the latest block. If it is the start of a hash, enter at least six characters.", "该高度高于最新区块。如果这是哈希的开头，请至少输入六个字符。";
    unknown_hash: "No block, transaction or script has this hash. A transaction is found only once it has been broadcast. A stamped document is not found by its own hash: check it with “synod-wallet stamp verify FILE”.", "没有区块、交易或脚本具有该哈希。交易在广播之后才能查到。盖过时间戳的文档无法通过其自身的哈希查到：请用“synod-wallet stamp verify FILE”验证。";
    references: "Payments with this reference", "带有该附言的付款";
    references_text: "Anyone can publish any reference. Check the recipient, the amount and the state.", "任何人都可以发布任意附言。请核对收款方、金额和状态。";
    all_payments: "All confirmed ones", "全部已确认的付款";
    more_payments: "More payments have this reference than are listed here.", "带有该附言的付款多于此处所列。";
    bad_reference: "A payment reference has at most 35 bytes, and no control characters.", "付款附言最多 35 字节，且不能包含控制字符。";
    invalid_key: "This is not a valid extended public key.", "这不是有效的扩展公钥。";
    cut_off: "This descriptor is incomplete. Copy it again, up to its last character.", "该描述符不完整。请重新复制，直到最后一个字符。";
    invalid_descriptor: "This descriptor is mistyped, or of a kind that the explorer cannot read. Copy it again from “synod-wallet export descriptors”.", "该描述符有误，或属于浏览器无法读取的类型。请从“synod-wallet export descriptors”重新复制。";
    hardened: "A public key cannot derive a hardened step, such as /0h. Use the extended public key of the account.", "公钥无法派生强化路径（如 /0h）。请使用账户的扩展公钥。";
    too_many_branches: "A wallet can have at most 16 branches.", "一个钱包最多可有 16 个分支。";
    too_deep: "A derivation path is deeper than the 255 levels that BIP32 allows.", "派生路径超过了 BIP32 允许的 255 层。";
    timestamps: "These timestamps publish this hash. Anyone can publish any hash: check a document with “synod-wallet stamp verify FILE”.", "以下时间戳公开了该哈希。任何人都可以公开任意哈希：请用“synod-wallet stamp verify FILE”验证文档。";
}
