//! The texts of the list of transactions, and of the axes of charts.

catalogue! {
    ListTexts {}
    kind: "Kind", "类型";
    any_kind: "All but block rewards", "全部（不含区块奖励）";
    record: "Record", "记录";
    from_date: "From (UTC)", "起始日期 (UTC)";
    to_date: "To (UTC)", "截止日期 (UTC)";
    sender: "From", "付款方";
    recipient: "Amount and recipient", "金额与收款方";
    no_match: "No transactions match these filters.", "没有符合筛选条件的交易。";
    too_long: "A CSV file is limited to 50,000 rows. Choose a shorter period, or page through /v1/transactions.", "CSV 文件最多 50,000 行。请缩短时间范围，或通过 /v1/transactions 分页读取。";
    payments: "Payments", "支付笔数";
    time_axis: "Time (UTC)", "时间 (UTC)";
}
