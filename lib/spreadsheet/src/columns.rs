//! The columns that the reader knows by their Chinese headings.

use crate::sheet::{Column, ColumnType, column};

/// The name of a column, and other headings that it may have. The first of them is the usual Chinese one.
pub struct Aliases {
    pub name: &'static str,
    pub headings: &'static [&'static str],
}

const fn aliases(name: &'static str, headings: &'static [&'static str]) -> Aliases {
    Aliases { name, headings }
}

/// The columns of all pages of a statement that are read back.
pub fn statement_columns() -> impl DoubleEndedIterator<Item = &'static Column> {
    [DETAILS, SUMMARY, LINES, ORDER].into_iter().flatten()
}

/// The columns in the files of hospitals and agencies. Their headings are without spaces and units.
pub const ALIASES: &[Aliases] = &[
    aliases("setl_id", &["结算id", "结算编号", "结算号", "结算流水号"]),
    aliases("medins_setl_id", &["医药机构结算id", "机构结算id"]),
    aliases("msgid", &["发送方报文id", "报文id", "交易流水号"]),
    aliases("reference", &["机构流水号", "流水号"]),
    aliases("bill", &["单据号", "账单号"]),
    aliases("psn_part_amt", &["个人负担总金额", "个人负担金额", "个人负担"]),
    aliases("acct_pay", &["个人账户支出", "个人账户支付", "个人账户支付金额"]),
    aliases("acct_mulaid_pay", &["个人账户共济支付金额", "账户共济支付金额", "共济支付", "共济支付金额"]),
    aliases("psn_cash_pay", &["个人现金支出", "个人现金支付", "现金支付", "现金支付金额"]),
    aliases("refd_setl_flag", &["退费结算标志", "退费标志"]),
    aliases("family_aid_pay", &["家庭共济支付金额", "家庭共济支付", "平台共济支付金额"]),
    aliases(
        "fixmedins_code",
        &["定点医药机构编号", "定点医药机构编码", "定点机构编号", "机构编码", "机构编号"],
    ),
    aliases("init_setl_id", &["原结算id", "原结算编号", "原结算号"]),
    aliases("vali_flag", &["有效标志"]),
    aliases("psn_no", &["人员编号"]),
    aliases("psn_cert_type", &["人员证件类型", "证件类型"]),
    aliases("certno", &["证件号码", "身份证号码", "身份证号"]),
    aliases("insutype", &["险种类型", "险种"]),
    aliases("clr_type", &["清算类别"]),
    aliases("clr_optins", &["清算经办机构"]),
    aliases("setl_time", &["结算时间"]),
    aliases("exported_at", &["导出时间"]),
    aliases("area", &["统筹区", "统筹区代码"]),
    aliases("from", &["生效日期"]),
    aliases("floor", &["保留金额", "安全保障基线"]),
    aliases("here", &["本地使用"]),
    aliases("elsewhere", &["异地使用"]),
    aliases("premiums", &["缴纳保费"]),
    aliases("late", &["次月退回"]),
];

/// The columns of a province's book.
pub const BOOK: &[Aliases] = &[
    aliases("person", &["参保人id", "人员id", "person id"]),
    aliases("cert_type", &["证件类型", "证件类别", "psn_cert_type", "certificate type"]),
    aliases("certno", &["证件号码", "certificate number", "id number"]),
    aliases("psn_no", &["人员编号", "个人编号"]),
    aliases("insurance", &["险种", "险种类型", "险种代码", "参保险种", "insutype"]),
    aliases("area", &["统筹区", "统筹区代码", "统筹区编码"]),
    aliases("poolarea_no", &["统筹区编号"]),
    aliases("insuplc_admdvs", &["参保地", "参保地医保区划", "医保区划", "insu_admdvs"]),
    aliases("vali_flag", &["有效标志"]),
    aliases("status", &["参保状态", "人员参保状态", "状态", "psn_insu_stas"]),
    aliases("retired", &["是否退休", "退休", "退休标志"]),
    aliases("psn_type", &["人员类别", "人员类型"]),
    aliases("died_on", &["死亡日期", "死亡时间", "death_date"]),
    aliases("former_cert_type", &["原证件类型", "曾用证件类型"]),
    aliases("former_certno", &["原证件号码", "曾用证件号码"]),
    aliases("balance", &["余额", "账户余额", "个人账户余额", "个账余额", "期初余额", "balc"]),
    aliases("amount", &["金额"]),
    aliases("frozen", &["冻结金额", "冻结余额"]),
    aliases("spent", &["累计支出"]),
    aliases("donor", &["共济人id", "donor id"]),
    aliases("donor_cert_type", &["共济人证件类型"]),
    aliases("donor_certno", &["共济人证件号码"]),
    aliases("beneficiary", &["被共济人id", "beneficiary id"]),
    aliases("beneficiary_cert_type", &["被共济人证件类型"]),
    aliases("beneficiary_certno", &["被共济人证件号码"]),
    aliases("kinship", &["亲属关系", "关系", "与共济人关系", "与授权人关系"]),
    aliases("since", &["建立日期", "绑定日期", "绑定时间", "建立时间", "开始日期", "生效日期"]),
    aliases("quota", &["额度", "共济额度", "剩余额度", "可用额度", "历史额度"]),
    aliases("freeze", &["冻结流水号", "冻结编号", "冻结单号", "reference"]),
    aliases("direct", &["家庭共济", "是否家庭共济"]),
    aliases("payment_max", &["每笔上限"]),
    aliases("month_max", &["每月上限"]),
    aliases(
        "institution",
        &[
            "fixmedins_code",
            "定点医药机构编号",
            "定点医药机构代码",
            "定点医药机构编码",
            "医药机构编码",
            "机构编码",
            "机构代码",
        ],
    ),
    aliases("fix_blng_admdvs", &["定点归属医保区划", "所属医保区划"]),
    aliases("accept", &["采纳"]),
    aliases("exported_at", &["原导出时间", "导出时间"]),
    aliases("source_line", &["原行号"]),
    aliases("reject_reason", &["未导入原因"]),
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
    column("应付：尚需付给收方", "payable to the payee", ColumnType::Money, 16),
    column("应付：尚需归还预付金", "payable to the fund", ColumnType::Money, 16),
    column("应收：尚待到账", "receivable to the payee", ColumnType::Money, 16),
    column("应收：对方尚需归还预付金", "receivable to the fund", ColumnType::Money, 16),
    column("异议内容", "reasons of disputes", ColumnType::Remarks, 30),
];

/// The columns of a statement's sheet of clearing lines. New ones go to the end, because programs count them.
pub const LINES: &[Column] = &[
    column("方向", "direction", ColumnType::Words, 10),
    column("付方地区", "payer place", ColumnType::Words, 13),
    column("收方地区", "payee place", ColumnType::Words, 13),
    column("清算金额", "line", ColumnType::Money, 11),
    column("已付金额", "paid", ColumnType::Money, 11),
    column("未付金额", "outstanding", ColumnType::Money, 11),
    column("确认情况", "confirmed", ColumnType::Words, 13),
    column("异议", "disputes", ColumnType::Count, 6),
    column("处理", "mark", ColumnType::Entry, 17),
    column("异议案号或银行流水号", "number", ColumnType::Entry, 20),
    column("月份", "month", ColumnType::Id, 9),
    column("省份", "province", ColumnType::Id, 6),
    column("付方统筹区", "payer", ColumnType::Id, 9),
    column("收方统筹区", "payee", ColumnType::Id, 9),
    column("部分付款金额", "part", ColumnType::Entry, 11),
    column("尚需付给收方", "left to the payee", ColumnType::Money, 11),
    column("尚需归还预付金", "left to the fund", ColumnType::Money, 11),
    column("预付金垫付", "advanced", ColumnType::Money, 11),
    column("异议内容", "reasons of disputes", ColumnType::Remarks, 28),
    column("待确认的撤回", "recall", ColumnType::Money, 13),
];

/// The columns of a statement's payment order, which has a row for each other province and direction.
pub const ORDER: &[Column] = &[
    column("方向", "direction", ColumnType::Words, 11),
    column("对方省份", "their province", ColumnType::Words, 22),
    column("清算项数", "lines", ColumnType::Count, 10),
    column("清算金额", "line", ColumnType::Money, 15),
    column("已付金额", "paid", ColumnType::Money, 15),
    column("待双方确认", "unconfirmed", ColumnType::Money, 15),
    column("付给收方", "to the payee", ColumnType::Money, 15),
    column("归还预付金", "to the fund", ColumnType::Money, 15),
    column("处理", "mark", ColumnType::Entry, 12),
    column("银行流水号", "number", ColumnType::Entry, 24),
    column("月份", "month", ColumnType::Id, 9),
    column("省份", "province", ColumnType::Id, 6),
    column("对方省份代码", "their code", ColumnType::Id, 9),
];
