//! The columns that the reader knows by their Chinese headings.

use super::sheet::{Column, ColumnType, column};

/// Chinese headings in files of others, without spaces and units, by the name of their column.
pub const HEADINGS: &[(&str, &[&str])] = &[
    ("setl_id", &["结算id", "结算编号", "结算号", "结算流水号"]),
    ("medins_setl_id", &["医药机构结算id", "机构结算id"]),
    ("msgid", &["发送方报文id", "报文id", "交易流水号"]),
    ("reference", &["机构流水号", "流水号"]),
    ("bill", &["单据号", "账单号"]),
    ("psn_part_amt", &["个人负担总金额", "个人负担金额", "个人负担"]),
    ("acct_pay", &["个人账户支出", "个人账户支付", "个人账户支付金额"]),
    ("acct_mulaid_pay", &["个人账户共济支付金额", "账户共济支付金额", "共济支付", "共济支付金额"]),
    ("psn_cash_pay", &["个人现金支出", "个人现金支付", "现金支付", "现金支付金额"]),
    ("area", &["统筹区", "统筹区代码"]),
    ("from", &["生效日期"]),
    ("floor", &["保留金额", "安全保障基线"]),
    ("here", &["本地使用"]),
    ("elsewhere", &["异地使用"]),
    ("premiums", &["缴纳保费"]),
    ("late", &["次月退回"]),
];

/// The headings of a statement's page of details.
pub const DETAILS: &[Column] = &[
    column("月份", "month", ColumnType::Id, 9),
    column("省份", "province", ColumnType::Id, 6),
    column("行号", "row", ColumnType::Id, 13),
    column("业务号", "transaction", ColumnType::Id, 12),
    column("日期", "day", ColumnType::Day, 11),
    column("时间", "time", ColumnType::Words, 9),
    column("类型", "kind", ColumnType::Words, 9),
    column("方向", "direction", ColumnType::Words, 6),
    column("付方统筹区", "payer", ColumnType::Id, 9),
    column("付方名称", "payer name", ColumnType::Words, 13),
    column("收方统筹区", "payee", ColumnType::Id, 9),
    column("收方名称", "payee name", ColumnType::Words, 13),
    column("用途", "use", ColumnType::Words, 12),
    column("金额", "amount", ColumnType::Money, 16),
    column("结算号", "payment", ColumnType::Id, 12),
    column("共济关系", "relation", ColumnType::Id, 12),
    column("转移接续案号", "case", ColumnType::Id, 12),
    column("机构编码", "institution", ColumnType::Id, 14),
    column("机构流水号", "reference", ColumnType::Id, 22),
    column("单据号", "bill", ColumnType::Id, 20),
    column("医疗费总额", "total fee", ColumnType::Money, 15),
    column("基金支付", "paid by the fund", ColumnType::Money, 15),
    column("未代付的亲属", "relatives who did not pay", ColumnType::Words, 30),
];

/// The headings of a statement's page of pairs.
pub const SUMMARY: &[Column] = &[
    column("月份", "month", ColumnType::Id, 10),
    column("省份", "province", ColumnType::Id, 6),
    column("范围", "scope", ColumnType::Words, 12),
    column("本方统筹区", "our area", ColumnType::Id, 10),
    column("本方名称", "our name", ColumnType::Words, 12),
    column("对方统筹区", "their area", ColumnType::Id, 10),
    column("对方名称", "their name", ColumnType::Words, 12),
    column("对方省份", "their province", ColumnType::Words, 10),
    column("应付", "payable", ColumnType::Money, 16),
    column("应收", "receivable", ColumnType::Money, 16),
    column("净额", "net", ColumnType::Money, 16),
    column("其中：医疗机构", "net institutions", ColumnType::Money, 16),
    column("其中：零售药店", "net pharmacies", ColumnType::Money, 16),
    column("其中：居民医保费", "net resident premiums", ColumnType::Money, 16),
    column("其中：长护险费", "net care premiums", ColumnType::Money, 16),
    column("其中：其他", "net other", ColumnType::Money, 16),
    column("应付：付方已确认", "payable confirmed by us", ColumnType::Words, 10),
    column("应付：收方已确认", "payable confirmed by them", ColumnType::Words, 10),
    column("应付：预付金垫付", "payable advanced", ColumnType::Money, 16),
    column("应付：已付", "payable paid", ColumnType::Money, 16),
    column("应付：未付", "payable outstanding", ColumnType::Money, 16),
    column("应收：付方已确认", "receivable confirmed by them", ColumnType::Words, 10),
    column("应收：收方已确认", "receivable confirmed by us", ColumnType::Words, 10),
    column("应收：预付金垫付", "receivable advanced", ColumnType::Money, 16),
    column("应收：已收", "receivable paid", ColumnType::Money, 16),
    column("应收：未收", "receivable outstanding", ColumnType::Money, 16),
    column("异议", "disputes", ColumnType::Count, 8),
];

/// The columns of a statement's sheet of clearing lines.
pub const LINES: &[Column] = &[
    column("方向", "direction", ColumnType::Words, 13),
    column("付方地区", "payer place", ColumnType::Words, 20),
    column("收方地区", "payee place", ColumnType::Words, 20),
    column("清算金额", "line", ColumnType::Money, 16),
    column("已付金额", "paid", ColumnType::Money, 16),
    column("未付金额", "outstanding", ColumnType::Money, 16),
    column("确认情况", "confirmed", ColumnType::Words, 15),
    column("异议", "disputes", ColumnType::Count, 6),
    column("处理", "mark", ColumnType::Entry, 20),
    column("异议案号或银行流水号", "number", ColumnType::Entry, 24),
    column("月份", "month", ColumnType::Id, 9),
    column("省份", "province", ColumnType::Id, 6),
    column("付方统筹区", "payer", ColumnType::Id, 9),
    column("收方统筹区", "payee", ColumnType::Id, 9),
];
