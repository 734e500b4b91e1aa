// Supervision and the shared form in Chinese. office-en.js has the same keys.
export const zh = {
  page: {
    office: '业务台账', risks: '风险线索', other: '其他业务',
  },
  verb: {
    suspend: '暂停联网结算', lift_suspension: '解除暂停', recover: '追回付款或更正保费',
  },
  will: {
    suspend: '暂停后，该参保人或机构不能发生新的共济支付。退费和追回不受影响。',
    lift: '恢复该参保人或机构的联网结算。',
    recover: '追回 {amount} 元，退回原付款人。额度如属冒办，还须收回额度或解除共济关系。',
  },
  records: {
    more: '本单位经办台的业务记录。按业务单号、银行流水号或案号查找时，不限日期。',
    from: '起始日期', until: '截止日期', clerk: '经办人或复核人', term: '业务单号、银行流水号或案号',
    none: '没有符合条件的业务。', export: '全部导出（csv）',
  },
  risk: {
    title: '{month}：{total} 条风险线索',
    more: '线索仅供核查，不构成认定，也不影响患者结算。再婚、多子女或住院的家庭也可能列入。只统计本单位可查看的记录。',
    first: '分值最高的 {count} 条', score: '{points} 分，本月支付 {amount} 元', SPOUSES: '{count} 名配偶',
    PARENTS: '{count} 名父母', GRANDPARENTS: '{count} 名祖父母或外祖父母', DONORS: '{count} 名共济人',
    CASH_OUT: '{count} 笔额度在一周内设置、使用并解除', clusters: '线索集中的机构和经办人',
    who: '机构或经办人', cases: '线索数', paid: '共济支付（元）', used: '累计使用（元）', ended: '解除时间',
    measures: '处理', 'suspend.person': '暂停该参保人', 'suspend.institution': '暂停该机构',
  },
  measure: {
    title: '暂停与追回', party: '对象', person: '证件号码或参保人编号', institution: '机构编码',
    reason: '暂停原因', FALSE_SETTLEMENT: '虚假结算', IMPERSONATION: '冒名就医', OTHER: '其他',
    'suspend.intro': '由参保地或机构所在地经办，省级复核。外省的对象，请移交该省或国家经办机构。',
    'recover.intro': '由收款地经办机构办理。保费金额录入过多的，追回多缴的部分即可。',
    amount: '追回金额（元）', recovered: '追回金额', cash: '其中退现金', payment: '查看该笔结算',
  },
  general: {
    title: '登记与设置', more: '以下业务均须双人复核。', intro: '不适用的项目请留空。',
    will: '按以下内容办理“{what}”。', yes: '是', no: '否', yuan: '{label}（元）', card: '{label}（证件号码）',
    area: '六位医保区划代码，例如 320500。', province: '两位省份代码，例如 32。', example: '例如 {example}。',
    time: '北京时间，例如 {day} 或 {day} 09:00。生效时间须晚于复核时间。', list: '多项之间用逗号分隔。',
    days: '请填写全年的日期，用逗号分隔，例如 2027-01-01，2027-10-01~2027-10-07。',
    either: '此项与“{other}”只能填写一项。',
  },
};
