//! Declares the kinds of table that offices submit. [`Table`](crate::Table) reads a file according to its
//! declaration.

use spreadsheet::Kind;
use spreadsheet::sheet::Column;
use spreadsheet::sheet::ColumnType::{Day, Document, Id, Money, Words};

/// Declares the kinds, and lists them in `ALL` for the tests of the input checks.
macro_rules! kinds {
    ($($(#[$doc:meta])* $name:ident = $kind:expr;)*) => {
        $($(#[$doc])* pub const $name: Kind<'_> = $kind;)*
        #[cfg(test)]
        pub(crate) const ALL: &[(&str, Kind<'_>)] = &[$((stringify!($name), $name)),*];
    };
}

kinds! {
    /// The first load of persons.
    PERSONS = Kind {
        yields_with: &[("insurance", SUPPLEMENTARY_INSURANCES), ("status", TERMINATED)],
        columns: PERSON_DATA_COLUMNS,
        key: &[&[PERSON.number, PERSON.id]],
        required: &[&["insurance"], AREAS],
        ..Kind::PLAIN
    };
    /// The daily export of persons, with a row for each insurance that a person has or had. It may be a file
    /// of conflicts.
    EXPORT = Kind {
        has_several_rows: true,
        columns: PERSON_DATA_COLUMNS,
        key: &[&[PERSON.number, PERSON.id]],
        required: &[&["status", "area", "poolarea_no", "insuplc_admdvs", "insurance", "retired", "psn_type", "died_on"]],
        ..Kind::PLAIN
    };
    /// The rows of an export that the national agency decides.
    CONFLICTS = Kind { required: &[&["insurance"], &["area"], &["status"], &["accept"]], ..EXPORT };
    /// The opening balances of accounts.
    BALANCES = Kind {
        columns: &[
            DOCUMENT_NUMBER_COLUMN,
            DOCUMENT_TYPE_COLUMN,
            PERSON_ID_COLUMN,
            Column::new("balance", Money, &["余额", "账户余额", "个人账户余额", "个账余额", "期初余额", "balc", "金额", "amount"])
                .with_clues(&["余额", "balance", "balc"]),
        ],
        key: &[&[PERSON.number, PERSON.id]],
        required: &[&["balance"]],
        ..Kind::PLAIN
    };
    /// The relations in a province's book, with their quotas.
    BINDINGS = Kind {
        columns: &[
            Column::new(DONOR.number, Document, &["共济人证件号码"]),
            Column::new(DONOR.kind, Words, &["共济人证件类型"]),
            Column::new(DONOR.id, Id, &["共济人ID", "donor id"]),
            Column::new(BENEFICIARY.number, Document, &["被共济人证件号码"]),
            Column::new(BENEFICIARY.kind, Words, &["被共济人证件类型"]),
            Column::new(BENEFICIARY.id, Id, &["被共济人ID", "beneficiary id"]),
            Column::new("kinship", Words, &["亲属关系", "关系", "与共济人关系", "与授权人关系"]),
            Column::new("since", Day, &["建立日期", "绑定日期", "绑定时间", "建立时间", "开始日期", "生效日期"]),
            Column::new(
                "quota",
                Money,
                &["额度", "共济额度", "剩余额度", "可用额度", "历史额度", "冻结金额", "冻结余额", "frozen", "金额", "amount"],
            )
            .with_clues(&["额度", "quota", "已用", "已使用", "金额", "支付", "支出", "amount", "_used"]),
            Column::new("freeze", Id, &["冻结流水号", "冻结编号", "冻结单号", "reference"]),
            Column::new("direct", Words, &["家庭共济", "是否家庭共济"]),
            Column::new("payment_max", Money, &["每笔上限"]).with_clues(&["每笔", "单笔", "单次", "payment"]),
            Column::new("month_max", Money, &["每月上限"]).with_clues(&["每月", "月度", "月限", "月上限", "month"]),
        ],
        key: &[&[DONOR.number, DONOR.id], &[BENEFICIARY.number, BENEFICIARY.id]],
        required: &[&["kinship"], &["since"]],
        ..Kind::PLAIN
    };
    /// The designated institutions. A void row stops its institution.
    INSTITUTIONS = Kind {
        reads_void_rows: true,
        columns: &[
            Column { en: "institution", ..INSTITUTION_COLUMN },
            AREA_COLUMN,
            Column::new("fix_blng_admdvs", Words, &["定点归属医保区划", "所属医保区划"]),
            DISTRICT_COLUMN,
            STATUS_COLUMN,
            Column::new("name", Words, &["机构名称", "fixmedins_name", "定点医药机构名称", "定点机构名称"]),
        ],
        key: &[&["institution"]],
        required: &[INSTITUTION_AREA_COLUMN_NAMES],
        ..Kind::PLAIN
    };
    /// A province's own accounts, for `accounts compare`. A second row of a person is a difference.
    BOOK = Kind {
        has_several_rows: true,
        columns: &[
            DOCUMENT_NUMBER_COLUMN,
            DOCUMENT_TYPE_COLUMN,
            PERSON_ID_COLUMN,
            Column::new("amount", Money, &["金额"]),
            Column::new("balance", Money, &["余额", "账户余额", "个人账户余额", "个账余额", "期初余额", "balc"]),
            Column::new("frozen", Money, &["冻结金额", "冻结余额"]).with_clues(&["冻结金额", "冻结余额", "冻结额", "frozen_am"]),
            Column::new("spent", Money, &["累计支出"]).with_clues(&["累计支出", "spent"]),
        ],
        key: &[&[PERSON.number, PERSON.id]],
        required: &[&["amount", "balance", "frozen"]],
        ..Kind::PLAIN
    };
    /// The persons whose ids `person ids` prints. Each row gets its id, whatever the others say.
    DOCUMENTS = Kind {
        has_several_rows: true,
        reads_void_rows: true,
        columns: &[DOCUMENT_NUMBER_COLUMN, DOCUMENT_TYPE_COLUMN],
        key: &[&[PERSON.number]],
        ..Kind::PLAIN
    };
    /// The rows of tills, for `reenter`. A void row was reversed, so a bill that is both valid and void is
    /// listed as in doubt.
    TILL_ROWS = Kind {
        has_several_rows: true,
        reads_void_rows: true,
        columns: &[
            SETTLEMENT_ID_COLUMN,
            ORIGINAL_SETTLEMENT_COLUMN,
            MESSAGE_ID_COLUMN,
            INSTITUTION_COLUMN,
            AID_COLUMN,
            FAMILY_AID_COLUMN,
            REFUND_FLAG_COLUMN,
            DOCUMENT_NUMBER_COLUMN,
            DOCUMENT_TYPE_COLUMN,
            PERSON_NUMBER_COLUMN,
            Column::new("insutype", Id, &["险种类型", "险种"]),
            Column::new("clr_type", Id, &["清算类别"]),
            Column::new("clr_optins", Id, &["清算经办机构"]),
            Column::new("setl_time", Day, &["结算时间"]),
        ],
        key: &[&["setl_id"]],
        required: &[
            &["fixmedins_code"], &["init_setl_id"], &["vali_flag"], &["medins_setl_id"], &["psn_no"], &[PERSON.kind],
            &[PERSON.number], &["acct_mulaid_pay"], &["insutype"], &["clr_type"], &["clr_optins"], &["setl_time"],
            &["exported_at"],
        ],
        ..Kind::PLAIN
    };
    /// The other side's payments and refunds, for `reconcile`. A bill may be refunded in parts, and be paid
    /// again.
    SETTLEMENTS = Kind {
        has_several_rows: true,
        columns: &[
            SETTLEMENT_ID_COLUMN,
            MESSAGE_ID_COLUMN,
            Column::new("msgid", Id, &["发送方报文ID", "报文ID", "交易流水号"]),
            Column::new("reference", Id, &["机构流水号", "流水号"]),
            Column::new("bill", Id, &["单据号", "账单号"]),
            ORIGINAL_SETTLEMENT_COLUMN,
            INSTITUTION_COLUMN,
            Column::new("psn_part_amt", Money, &["个人负担总金额", "个人负担金额", "个人负担"]),
            Column::new("acct_pay", Money, &["个人账户支出", "个人账户支付", "个人账户支付金额"]),
            AID_COLUMN,
            Column::new("psn_cash_pay", Money, &["个人现金支出", "个人现金支付", "现金支付", "现金支付金额"]),
            Column::new("medfee_sumamt", Money, &["医疗费总额"]),
            FAMILY_AID_COLUMN,
            REFUND_FLAG_COLUMN,
        ],
        key: &[&["setl_id", "medins_setl_id", "msgid", "reference", "bill"]],
        required: &[&["psn_part_amt"], &["acct_pay"], &["acct_mulaid_pay"], &["psn_cash_pay"]],
        ..Kind::PLAIN
    };
    /// Settlements, for `reconcile --aid-only`.
    AID_OF_SETTLEMENTS = Kind { required: &[&["acct_mulaid_pay"]], ..SETTLEMENTS };
    /// The bills of the test patients, for `platform check`.
    PLATFORM_BILLS = Kind {
        columns: &[
            SETTLEMENT_ID_COLUMN,
            DOCUMENT_NUMBER_COLUMN,
            Column::new("aid", Money, &[]).with_clues(&["aid_", "_aid"]),
            Column::new("share", Money, &[]),
            Column::new("unsent", Words, &[]),
        ],
        key: &[&["setl_id"], &[PERSON.number]],
        required: &[&["share"], &["aid"], &["unsent"]],
        ..Kind::PLAIN
    };
}

/// The columns that a table of any kind may have. The last two come with rejected rows.
pub const COMMON_COLUMNS: &[Column] = &[
    Column::new("vali_flag", Words, &["有效标志"]).with_clues(&["有效标", "是否有效", "作废", "vali_"]),
    Column::new("exported_at", Day, &["导出时间", "原导出时间"]),
    Column::new("source_line", Words, &["原行号"]),
    Column::new("reject_reason", Words, &["未导入原因"]),
];

/// The columns that name a person: by the number and the type of an identity document, or by the id.
#[derive(Clone, Copy, Debug)]
pub struct PersonColumns {
    pub number: &'static str,
    pub kind: &'static str,
    pub id: &'static str,
}

pub const PERSON: PersonColumns = PersonColumns { number: "certno", kind: "cert_type", id: "person" };
pub const DONOR: PersonColumns =
    PersonColumns { number: "donor_certno", kind: "donor_cert_type", id: "donor" };
pub const BENEFICIARY: PersonColumns =
    PersonColumns { number: "beneficiary_certno", kind: "beneficiary_cert_type", id: "beneficiary" };
pub const FORMER_DOCUMENT_COLUMNS: PersonColumns =
    PersonColumns { number: "former_certno", kind: "former_cert_type", id: "" };

/// The columns with the area of a person or of an institution. The last ones often have a district.
pub const AREAS: &[&str] = &["area", "poolarea_no", "insuplc_admdvs"];
pub const INSTITUTION_AREA_COLUMN_NAMES: &[&str] = &["area", "fix_blng_admdvs", "insuplc_admdvs"];

/// The words for an insurance that has ended for good.
pub const TERMINATED: &[&str] = &["4", "terminated", "终止", "终止参保"];
/// The platform's codes and names of insurances that people have beside the basic one.
pub const SUPPLEMENTARY_INSURANCES: &[&str] = &[
    "320",
    "330",
    "340",
    "350",
    "360",
    "370",
    "392",
    "399",
    "410",
    "510",
    "公务员医疗补助",
    "大额医疗费用补助",
    "离休人员医疗保障",
    "企业补充医疗保险",
    "城乡居民大病医疗保险",
    "长期照护保险",
    "长期护理保险",
    "生育保险",
];

const PERSON_DATA_COLUMNS: &[Column] = &[
    DOCUMENT_NUMBER_COLUMN,
    DOCUMENT_TYPE_COLUMN,
    PERSON_ID_COLUMN,
    Column::new("insurance", Words, &["险种", "险种类型", "险种代码", "参保险种", "insutype"]),
    AREA_COLUMN,
    Column::new("poolarea_no", Words, &["统筹区编号"]),
    DISTRICT_COLUMN,
    STATUS_COLUMN,
    Column::new("retired", Words, &["是否退休", "退休", "退休标志"]),
    Column::new("psn_type", Words, &["人员类别", "人员类型"]),
    Column::new("died_on", Day, &["死亡日期", "死亡时间", "death_date"])
        .with_clues(&["死亡", "去世", "身故", "death", "died", "deceased"]),
    Column::new(FORMER_DOCUMENT_COLUMNS.number, Document, &["原证件号码", "曾用证件号码"]).with_clues(&[
        "原证件号",
        "旧证件号",
        "old_certno",
    ]),
    Column::new(FORMER_DOCUMENT_COLUMNS.kind, Words, &["原证件类型", "曾用证件类型"]),
    Column::new("accept", Words, &["采纳"]),
];

const DOCUMENT_NUMBER_COLUMN: Column =
    Column::new(PERSON.number, Document, &["证件号码", "certificate number", "id number"]);
const DOCUMENT_TYPE_COLUMN: Column =
    Column::new(PERSON.kind, Words, &["证件类型", "证件类别", "psn_cert_type", "certificate type"]);
const PERSON_ID_COLUMN: Column = Column::new(PERSON.id, Id, &["参保人ID", "人员ID", "person id"]);
/// The platform's own number for a person.
pub const PERSON_NUMBER_COLUMN: Column = Column::new("psn_no", Id, &["人员编号", "个人编号"]);
const AREA_COLUMN: Column = Column::new("area", Words, &["统筹区", "统筹区代码", "统筹区编码"]);
const DISTRICT_COLUMN: Column =
    Column::new("insuplc_admdvs", Words, &["参保地", "参保地医保区划", "医保区划", "insu_admdvs"]);
const STATUS_COLUMN: Column =
    Column::new("status", Words, &["状态", "参保状态", "人员参保状态", "psn_insu_stas"])
        .with_clues(&["状态", "情况", "status", "stas", "aac008"]);

const INSTITUTION_COLUMN: Column = Column::new(
    "fixmedins_code",
    Id,
    &[
        "定点医药机构编号",
        "定点医药机构代码",
        "定点医药机构编码",
        "定点机构编号",
        "医药机构编码",
        "机构编码",
        "机构编号",
        "机构代码",
        "fixmedins_code",
    ],
);
const SETTLEMENT_ID_COLUMN: Column =
    Column::new("setl_id", Id, &["结算ID", "结算编号", "结算号", "结算流水号"]);
const ORIGINAL_SETTLEMENT_COLUMN: Column =
    Column::new("init_setl_id", Id, &["原结算ID", "原结算编号", "原结算号"]);
const MESSAGE_ID_COLUMN: Column = Column::new("medins_setl_id", Id, &["医药机构结算ID", "机构结算ID"]);
const AID_COLUMN: Column = Column::new(
    "acct_mulaid_pay",
    Money,
    &["个人账户共济支付金额", "账户共济支付金额", "共济支付", "共济支付金额"],
)
.with_clues(&["共济支付", "共济金额", "mulaid_pay", "mulaid_am"]);
const FAMILY_AID_COLUMN: Column =
    Column::new("family_aid_pay", Money, &["家庭共济支付金额", "家庭共济支付", "平台共济支付金额"]);
const REFUND_FLAG_COLUMN: Column = Column::new("refd_setl_flag", Words, &["退费结算标志", "退费标志"])
    .with_clues(&["是否退费", "退费标", "refd", "refund_flag"]);
