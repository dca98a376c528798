//! The texts of lists, statements and payments, and of the axes of charts.

catalogue! {
    ListTexts {}
    kind: "Kind", "类型";
    any_kind: "All but block rewards", "全部（不含区块奖励）";
    record: "Record", "记录";
    from_date: "From (UTC)", "起始日期 (UTC)";
    to_date: "To (UTC)", "截止日期 (UTC)";
    bad_date: "Write a date as 2026, 2026-01 or 2026-01-31.", "日期请写作 2026、2026-01 或 2026-01-31。";
    reversed_period: "The period ends before it begins.", "截止日期早于起始日期。";
    empty_period: "Nothing in this period.", "此期间没有记录。";
    earned_in_period: "Earned in this period", "期间收益";
    lost_in_period: "Slashed in this period", "期间罚没";
    sender: "From", "付款方";
    recipient: "Amount and recipient", "金额与收款方";
    no_match: "No transactions match these filters.", "没有符合筛选条件的交易。";
    omitted: "Not shown here:", "此处未显示的数量：";
    more_matches: "There are more matches than these. Enter more characters.", "还有更多匹配结果，请输入更多字符。";
    partial_search: "The search is incomplete: too many entries begin with these characters. Enter more of the beginning.", "搜索不完整：以这些字符开头的条目过多，请输入更长的开头部分。";
    retention: "The explorer keeps only the most recent replaced and dropped transactions.", "区块浏览器只保留最近被替换或丢弃的交易。";
    unnamed_addresses: "This wallet's newest addresses are counted here, but other pages show them without its name and do not recognize them as change.", "此钱包最新的地址已计入本页，但其他页面不会为其显示钱包名称，也不会将其识别为找零。";
    by_output: "Payments", "支付明细";
    by_output_text: "One row for each output. Change to a new address looks like a payment.", "每个输出一行。找零到新地址时无法与支付区分。";
    payee: "To", "收款方";
    change: "Change", "找零";
    more_outputs: "More outputs:", "其余输出：";
    paid_instead: "✓ Paid by the replacement", "✓ 已由替换交易支付";
    pending_instead: "In the unconfirmed replacement", "在未确认的替换交易中";
    reduced: "Reduced to {amount}", "减少为 {amount}";
    replaced_with_less: "Replaced with a smaller amount", "已替换，金额减少";
    partly_replaced: "Replaced without some outputs", "已替换，部分输出未支付";
    double_spent: "Not paid: double spend", "未支付：双花";
    statement: "Statement", "对账单";
    one_subject: "A statement needs one of the parameters address, wallet, owner and validator.", "对账单需要 address、wallet、owner、validator 参数之一。";
    without_stake: "Stake, its rewards and slashings are not included. To add them, enter the owner hash that your wallet reports.", "未包含质押及其奖励和罚没。如需包含，请输入钱包显示的所有者哈希。";
    opening: "Opening balance", "期初余额";
    closing: "Closing balance", "期末余额";
    transfers: "Received less sent", "净转入";
    received: "Received", "转入";
    sent: "Sent", "转出";
    oldest: "Oldest", "最早";
    validator_balance: "The balance is the bonded and unbonding stake that names this validator. Rewards go to its payout address and its delegators, and do not change it.", "余额是指向该验证者的质押（含正在解除的部分）。奖励支付给其收款地址和委托人，不改变此余额。";
    payments: "Payments", "支付笔数";
    in_replacement: "Also in the replacement", "替换交易中也有此输出";
    first_balance: "First balance", "初始余额";
    pool_payment: "Accrued rewards", "累积奖励";
    pays_first: "First balance of {amount} to {to}", "初始余额 {amount} 归 {to}";
    pays_accrued: "Accrued rewards of {amount} to {to}", "累积奖励 {amount} 支付给 {to}";
    accrues: "Block reward of {amount}, to be paid later", "区块奖励 {amount}，稍后支付";
    no_reward: "No block reward", "无区块奖励";
    supply: "Supply", "发行总量";
    filter: "Filter", "筛选";
    time_axis: "Time (UTC)", "时间 (UTC)";
}
