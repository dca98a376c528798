//! The texts about key-value records.

catalogue! {
    RecordTexts {}
    title: "Records", "记录";
    store: "Store", "存储";
    stores_text: "Key-value stores on this chain. The owner of a store chooses its writers; writes by anyone else are ignored.", "本链上的键值存储。写入者由存储的所有者指定，其他人的写入将被忽略。";
    no_stores: "No stores yet. Create one with synod-wallet record create.", "尚无存储。可用 synod-wallet record create 创建。";
    no_such_store: "There is no such store.", "未找到该存储。";
    owner: "Owner", "所有者";
    writer: "Writer", "写入者";
    writers: "Writers", "写入者";
    only_owner: "Only the owner", "仅所有者";
    writers_set_by: "Writers set by", "设置写入者的交易";
    key: "Key", "键";
    keys: "Keys", "键";
    value: "Value", "值";
    prefix: "Key prefix", "键前缀";
    more_pending: "This store has too many pending writes to show. The newest appear as earlier ones confirm.", "该存储的待确认写入过多，无法全部显示。较早的写入确认后，最新的写入才会出现。";
    no_keys: "No keys.", "没有键。";
    no_versions: "This key has never been written.", "该键从未被写入。";
    deleted: "Deleted", "已删除";
    current_value: "Current value", "当前值";
    earlier_value: "Earlier value", "较早的值";
    currently_deleted: "Deleted; no current value", "已删除，当前没有值";
    deleted_keys: "Recently deleted keys", "最近删除的键";
    pending: "Pending", "待确认";
    write: "Record write", "记录写入";
    summary_create: "Creation of store {store}", "创建存储 {store}";
    summary_marker: "Preparation of an address for writing records", "为写入记录准备地址";
    outputs_text: "A writer's change usually goes to a new address, so these outputs need not be payments.", "写入者的找零通常转到新地址，因此这些输出不一定是支付。";
    summary_writers: "Change of writers in store {store}", "更改存储 {store} 的写入者";
    summary_put: "Write of {keys} in store {store}", "写入存储 {store} 的 {keys}";
    summary_delete: "Deletion of {keys} in store {store}", "删除存储 {store} 的 {keys}";
    summary_batch: "Write of {keys} keys in store {store}", "写入存储 {store} 的 {keys} 个键";
    action: "Action", "操作";
    creates: "Create the store", "创建存储";
    sets_writers: "Set the writers", "设置写入者";
    changes: "Change keys", "修改键";
    condition: "Condition", "条件";
    if_absent: "{key} is absent", "{key} 不存在";
    if_version: "{key} has version {version}", "{key} 的版本为 {version}";
    delete: "Delete", "删除";
    not_listed: "Conditions and changes not listed here", "未列出的条件和修改";
    outcome: "Outcome", "结果";
    provisional: "Expected outcome", "预期结果";
    applied: "Applied", "已生效";
    conflict: "Ignored: a condition failed", "已忽略：条件不满足";
    unauthorized: "Ignored: not authorized", "已忽略：无权写入";
    no_store: "Ignored: no such store", "已忽略：存储不存在";
    store_exists: "Ignored: the name is taken", "已忽略：名称已被占用";
    not_in_chain: "None: not on the active chain", "无：不在主链上";
}
