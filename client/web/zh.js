// The page in Chinese. en.js has the same keys.
import { zh as first } from './first-zh.js';

export const zh = {
  ...first,
  person: {
    first: '本人当前可用 {total} 元', suspended: '已暂停联网结算', stopped: '个人账户已止付，共济额度仍可使用',
    'suspended.more': '自 {since} 起，原因：{reason}，案号 {file}。', 'suspended.by': '由{office}决定。',
    former: '曾用参保人编号', 'former.asked': '所查编号为曾用编号，以下为现用编号的记录。',
    releasing: '共济关系正在解除（{cause}），均已不能使用。',
    payments: '本人结算记录', more: '更早记录', another: '查询其他参保人',
    id: '参保人编号', insured: '参保地', insurance: '险种', retired: '，退休', provisional: '，待参保地确认', status: '状态', wallet: '医保钱包', open: '已开通',
    closed: '未开通', reserved: '共济冻结', held: '预授权冻结',
    quotas: '共济额度', uncovered: '冻结资金不足，暂停使用',
  },
  family: {
    '': '共济关系', ended: '已结束的共济关系', none: '暂无共济关系', proposed: '共济申请待接受',
    elsewhere: '异地参保', turn: '第 {number} 顺位扣款',
    to: '共济给{kin}', 'to.many': '共济给 {count} 位亲属', from: '由{kin}共济', 'from.many': '由 {count} 位亲属共济',
    granted: '累计额度', paid: '已使用', returned: '已退回', left: '剩余',
  },

  // 资金流
  flow: {
    now: '最近一分钟', year: '今年', period: '时段', first: '{when}，跨省支出 {total}',
    of: '{when}，{name}支出 {paid}，收入 {got}', none: '{when}没有跨省结算', 'none.of': '{when}，{name}没有跨省结算',
    today: '今日累计 {count} 笔结算。', most: '{from}付给{to}的金额最大。', between: '省际付款',
    grid: '方格图的行为付款省，列为收款省', beat: '，发生付款时高亮',
    key: '连线粗端为付款省，尖端为收款省。实心表示支出大于收入，圆越大，净额越大。点击省份可单独查看。', yuan: '{when}，元',
    month: '本月累计', report: '今年的统计报告',
  },

  // 清算
  months: {
    all: '月份', first: '{when}，{name}应付 {owes}，应收 {gets}', open: '尚未关账，数据仍会变动。',
    clearing: '各省之间共 {total}，付款方尚未支付 {left}。', cleared: '各省之间共 {total}，均已付清。',
    recalled: '各省之间共 {total}，均已付款，但有撤回申请待确认。',
    closing: '{when}正在关账', 'closing.more': '数秒后显示数据。', matrix: '32 省应付应收，方向键移动，回车打开',
    read: '行为付款省，列为收款省', shade: '颜色越深，金额越大', list: '以表格显示，共 {count} 对省', pair: '付款方 → 收款方',
    home: '{name}与各省', owes: '应付', gets: '应收', remarks: '异议与撤回申请',
    todo: '{name}待办 {count} 项', most: '应付最多', to: '应付{name}', from: '应收{name}', statement: '对账单',
    files: '生成 {file} 和 csv 文件',
  },
  line: {
    open: '未关账', none: '无往来', paid: '已付', due: '待付款', unconfirmed: '待确认', disputed: '有异议', recall: '撤回待确认',
  },
  progress: {
    payer: '已付 {paid}，未付 {outstanding}',
    'payer.fund': '已付 {paid}，未付 {outstanding}，其中付给收方 {toPayee}，归还预付金 {toFund}',
    payee: '已收 {received}，未收 {toPayee}', 'payee.fund': '预付金垫付 {advanced}，已收 {received}，未收 {toPayee}',
    recall: '{from}申请撤回付款 {amount} 元，待{to}确认，确认前仍计为已付',
  },
  city: {
    closed: '已关账。确认和付款由省级经办机构办理。', home: '{name}与其他统筹区', other: '对方统筹区', unpaid: '未付', awaited: '未收',
  },
  fund: { '': '预付金', balance: '余额', of: '{balance} / {size}', used: '本月占用',
    none: '未设预付金，本省不适用预付金用完即停付的规则。' },
  pair: {
    first: '{when}，{from}应付{to} {amount}', none: '该月无往来。', paid: '双方已确认，已付清。',
    due: '双方已确认，待{from}付款。', unconfirmed: '双方尚未全部确认。', disputed: '有异议，请先核对明细。',
    recall: '{from}申请撤回付款，待{to}确认。', side: '{name}：{words}',
    back: '← 全部', owes: '{from}应付{to}', disputes: '{count} 项曾有异议', net: '净额', pays: '{name}净应付 ',
    even: '双方持平', uses: '{name}应付，按用途',
  },
  step: { closed: '关账', confirmed: '{name}确认', paid: '付款' },
  use: {
    INSTITUTION: '医疗机构', PHARMACY: '药店', RESIDENT_PREMIUM: '居民医保缴费', CARE_PREMIUM: '长护险缴费',
    OTHER: '其他服务',
  },

  // 结算查询
  lookup: {
    payment: '查询结算', 'payment.more': '查看支付来源、退费金额和清算进度。',
    'payment.missing': '未找到 {text}',
    forms: '请输入以下任一项：结算号、退费或预授权编号、单据号、机构流水号、机构编码、金额。', latest: '最近的结算',
    older: '更早记录', 'of.text': '与 {value} 有关的结算', 'of.institution': '{value} 的结算', 'of.amount': '{value} 元的结算', 'of.more': '按时间倒序排列，点击可查看办理过程。',
    people: '最近结算的参保人', person: '查询参保人', 'person.more': '查看当前可用金额及其来源。', 'person.missing': '该参保人未登记',
    again: '请核对编号后重新查询。', freed: '请核对编号后重新查询。已释放的编号不再指向原参保人。', find: '查找',
  },
  // The places in which a payment was not found.
  seek: {
    all: '已检索全部结算的个人负担金额。', shares: '已检索最近 {count}笔结算的个人负担金额。',
    sums: '另已检索最近 {count} 笔结算的其他金额。', asked: '已检索最近收款的 {count} 家机构的单据号和机构流水号。',
    add: '其他机构请先输入机构编码，例如 H41010000001 {text}。',
    bills: '金额有过调整的单据，请在参保人页面按当前金额查找。',
    institution: '{institution} 无此单据号、机构流水号或金额，请核对后重新查询。',
  },
  payment: {
    aid: '{amount} 元，{part}由{city}的{donor}支付', family: '{amount} 元，{part}由 {count} 位亲属支付',
    own: '{amount} 元，{part}由本人账户支付', all: '全部', some: '其中 {part} 元',
    cash: '{amount} 元，全部由现金支付', reversed: '{amount} 元，已冲正', several: '有 {count} 笔结算',
    'several.more': '单据号或机构流水号均为 {reference}，请选择一笔。', another: '查询其他结算', payment: '结算号', institution: '机构编码',
    use: '用途', reference: '机构流水号', bill: '单据号', total: '总费用', fund: '基金支付', check: '凭证',
    med_type: '医疗类别', treated_on: '就医日期', booked_on: '记账日期', outside: '其他渠道支付',
    rest: '其他渠道支付 {amount} 元；其余 {rest}',
    'rest.more': '其他渠道通常是本人账户，明细以医保平台为准。',
    patient: '参保人', 'patient.open': '查看',
  },
  // A bill that was sent as revisions.
  revised: {
    aid: '该单据由亲属共济支付 {aid} 元', none: '该单据现无共济支付',
    recovered: '该单据共济支付 {aid} 元，其中已追回 {recovered} 元', of: '{place}，单据号 {number}。',
    zero: '该单据已不再申请共济支付',
    'zero.more': '可能是单据已撤销，也可能是结算时未及时收到应答，已改用其他方式支付。具体情况请向收费单位查询。',
    whole: '现申请 {asked} 元，已全部由共济支付',
    short: '现申请 {asked} 元，其中 {unaided} 元未能共济',
    asks: '现申请 {asked} 元', replaced: '该单据已重新结算，查看新的结算',
    unexplained: '未能共济的原因没有记录。',
    till: '以下只列出共济支付的变动。单据的其他调整，以及其余部分如何收取或退还，以收费单位的记录为准。',
    paid: '共济支付 {amount} 元', changed: '共济支付变为 {amount} 元', asked: '申请 {amount}', leg: '{donor}支付 {amount}',
    back: '退回{donor} {amount}', again: '{donor}重新支付 {amount}', replaces: '重新结算',
    then: '当时有 {cash} 元未能共济', lowered: '共济支付已退回 {amount}', gap: '；',
  },
  // The list of a person's bills.
  bills: {
    amount: '当前金额', recovered: '已追回', own: '本人账户 {amount}', part: '其中本人共济 {amount}', debt: '统筹区补付 {amount}',
    why: '未能全额支付的原因', SETTLED: '已结算', RECOVERED: '有追回', CANCELLED: '已撤销',
    PREMIUM_RESIDENT: '{year} 年居民医保费', PREMIUM_CARE: '{year} 年长护险费',
    find: '按金额查找', none: '没有金额为 {amount} 元的单据', odd: '请输入金额，例如 700 或 700.50', failed: '查询失败，请重试',
  },
  // A payment of which the reader sees only what donors have paid.
  partial: {
    '': '共济人支付部分', paid: '为亲属支付 {amount} 元', obstacles: '共济额度未能支付的原因',
    more: '仅显示本地共济人支付的部分。完整结算信息和凭证请向被共济人的参保地经办机构查询。',
  },
  // Why a relative did not pay, as in proto/gongji/v1/reason.proto.
  passed: {
    ACCOUNT_OUTSIDE: '个人账户须通过参保地医保系统支付',
    ACCOUNT_FROZEN: '账户已冻结', AREA_CLOSED: '统筹区未开通跨省共济', BALANCE_EXCEEDED: '账户没有余额',
    BELOW_FLOOR: '账户只剩安全保障基线', CASE_OPEN: '正在转移接续', DIRECT_LIMIT_REACHED: '设定的限额已用完',
    DIRECT_NOT_ALLOWED: '该省未开通家庭共济', DONOR_NOT_ELIGIBLE: '不是职工医保', FUND_EXCEEDED: '所在省预付金已用完',
    INSURANCE_STOPPED: '已停保', IN_ARREARS: '参保欠费', INSURANCE_TERMINATED: '参保已终止',
    QUOTA_EXPIRED: '额度已过有效期', QUOTA_USED_UP: '额度已用完', PERSON_DECEASED: '已登记死亡',
    PERSON_SUSPENDED: '已暂停联网结算', QUOTA_CLOSED: '被共济人的参保地未开通该类支付', RELEASE_UNDER_WAY: '共济关系正在解除',
    QUOTA_UNCOVERED: '冻结资金不足，额度暂停使用', WALLET_INACTIVE: '医保钱包未开通', MONEY_RETAINED: '撤销结算尚待平台应答',
  },
  occasion: {
    INSTITUTION: '在{area}的医疗机构结算', PHARMACY: '在{area}的药店结算',
    RESIDENT_PREMIUM: '缴 {year} 年居民医保费，收款方为{area}', CARE_PREMIUM: '缴 {year} 年长护险费，收款方为{area}',
    OTHER: '在{area}的机构结算', back: '，{back} 元。',
  },
  part: {
    own: '本人账户', quota: '{donor}的额度', direct: '{donor}的账户', cash: '现金', counter: '窗口',
    refunded: '，已退回 {amount}', back: '已退 {amount}', recovered: '已追回 {amount}', reversed: '已冲正',
  },
  life: {
    '': '办理过程', hold: '预授权，冻结款项', paid: '结算成功', order: '先用{parts}', then: '，再用',
    refund: '退费 {amount} 元', reversed: '冲正，结算不再有效', open: '{month}关账后清算',
    clearing: '计入 {month}清算', owes: '{payer}应付{payee} {amount} 元', confirmed: '两省已确认',
    unconfirmed: '待两省确认', due: '待{payer}付款', settled: '{payer}已付清 {month}款项', next: '待办',
  },
  hold: {
    HELD: '已冻结 {amount} 元，尚未结算', until: '机构须在 {until} 前确认，否则自动退回。', VOIDED: '预授权已撤销',
    ended: '{amount} 元已退回，未结算。', TIMED_OUT: '预授权已到期',
  },

  // 个人查询
  kin: {
    UNSPECIFIED: '亲属', SPOUSE: '配偶', PARENT: '父母', CHILD: '子女', SIBLING: '兄弟姐妹',
    PATERNAL_GRANDPARENT: '祖父母', MATERNAL_GRANDPARENT: '外祖父母', SONS_CHILD: '孙子女',
    DAUGHTERS_CHILD: '外孙子女',
  },
  quota: {
    held: '预授权冻结 {amount}', direct: '不设额度',
    historic: '剩余额度中含历史额度 {amount}',
    frozen: '另有 {amount} 元尚未解冻，最迟 {time} 退回共济人',
    until: '有效期至 {time}', month: '本月已用 {amount}',
    payment_max: '每笔上限 {amount}', month_max: '每月上限 {amount}',
    applications: '{count} 笔额度申请待参保地确认，尚未生效', offers: '{count} 笔额度待被共济人确认',
    now: '当前可用 {amount}',
  },
  insurance: { EMPLOYEE: '职工医保', RESIDENT: '居民医保' },
  insured: {
    NORMAL: '正常参保', STOPPED: '停保', ARREARS: '欠费', FROZEN: '冻结', TERMINATED: '终止', DECEASED: '死亡',
  },
  column: {
    time: '时间', place: '地点', institution: '医药机构', amount: '金额', province: '省份',
    role: '角色', lag: '落后', version: '版本',
  },

  // 节点
  node: {
    well: '{name}节点运行正常', 'well.more': '无需处理。', old: '{name}节点运行正常，版本较旧',
    'old.more': '当前版本 {version}，集群中最新版本 {newest}。请升级后重启，不影响付款。',
    trouble: '{name}节点正在服务，有提示', 'trouble.more': '{trouble}', behind: '{name}落后 {lag} 条，正在同步',
    'behind.soon': '{name}落后 {lag} 条，约 {minutes} 分钟后完成同步',
    'behind.more': '不影响付款。如一小时后仍未完成，请检查线路和磁盘。', down: '{name}节点不应答', unfit: '{name}节点正在运行，但不可用',
    'down.more': '请在其服务器上查看状态，再运行 systemctl restart gongji。数据将自动同步。', fault: '{name}节点已停止服务',
    'fault.more': '节点正在停机，或自检发现故障，原因见日志。{trouble}', differs: '{name}的账目与多数省不符',
    'differs.more': '请保留其文件，其中可能独有几笔已确认的付款。', none: '该节点不存在',
    'none.more': '集群有 {count} 个节点，详见列表。', next: '下一步', log: '日志', kept: '保留自 {index}',
    snapshot: '快照 {index}', checkpoint: '检查点 {index}', applied: '已记账 {index}', lag: '落后主节点',
    entries: '{shown} 条', id: '节点编号', api: '地址', clock: '时钟偏差', started: '已运行', days: '{days} 天',
    today: '不足一天',
  },

  // 查验
  proof: {
    '': '查验凭证真伪', more: '凭证文件（.tlog-proof）带有各省的签名，查验不依赖任何节点。', signed: '选择文件，查验签名',
    paper: '仅有纸质凭证', compare: '查询该笔结算，核对金额',
  },

  // The payments of a day.
  daily: {
    '': '按日期和状态查询', of: '{day} 的结算', day: '日期', all: '全部状态', show: '筛选', save: '保存为 csv',
    none: '该日无符合条件的结算。', share: '个人负担', aid: '共济支付', refunded: '已退费', recovered: '其中追回', reconcile: '对账命令',
    PAID: '已结算', PARTLY_REFUNDED: '部分退费', REFUNDED: '全额退费', REVERSED: '已冲正',
  },
  refund: {
    undone: '撤销退费 {amount} 元', less: '因退费，{payer}应付{payee}减少 {amount} 元', missing: '另有较早的退费未列出',
    'missing.more': '退费计入其发生的月份，以下清算金额未扣除这些退费。',
    recovered: '{office}追回 {amount} 元，案号 {file}', unrecovered: '撤销追回 {amount} 元，案号 {file}', void: '（已撤销）',
    withdrawal: '撤回追回 {amount} 元，案号 {file}', retaken: '该追回已撤回（案号 {file}），款项已重新扣取',
    kept: '该追回已撤回（案号 {file}），款项不再扣取，改由统筹区承担', debt: '追回已撤回，统筹区应向该机构补付 {amount} 元。',
    account: '（记入共济人账户）', transit: '（记入转移途中的余额）',
  },
  cancellation: {
    confirmed: '医保平台已撤销结算', unanswered: '撤销结算尚待医保平台应答', reversed: '撤销结算已被冲正', failed: '撤销结算未生效',
    number: '平台编号 {number}',
  },
  dispute: {
    '': '{day} {name}提出异议：{reason}，案号 {file}', SUM_DIFFERS: '金额不符', SETTLEMENT_UNKNOWN: '没有该笔结算',
    COUNTED_TWICE: '重复计算', OTHER: '其他',
  },
  // The page of a person.
  overview: {
    in: '按在{area}的定点医药机构结算计算。', at: '按在{area}的{institution}结算计算。',
    refused: '当前不能结算：{why}', place: '按医药机构查询可用金额', code: '请输入 12 位机构编码',
    identity: '请勿在此输入证件号码。请运行 gongji query overview，由证件号码查得参保人编号。',
    short: '这是缩写，请输入完整的参保人编号', available: '账户可用余额', returning: '其中 {day} 退回',
    retained: '近期退费', 'retained.until': '已含在以上金额中，最迟 {day} 解冻', credited: '累计划入',
    debited: '累计扣减', paid_out: '累计支取', relation: '共济关系编号',
    unused: '剩余额度 {amount} 元',
    cash: '现金支付 {cash} 元的原因', unpaid: '暂无记录。', aid: '亲属的消费记录',
    grants: '额度设置记录', stopped: '当前不能使用：{why}',
  },
  // The own account, above all one that its province keeps.
  own: {
    'outside.more': '个人账户余额请在{province}医保系统查询。', aid: '本人可用额度 {total} 元',
    balance: '账户余额', unknown: '请在{province}医保系统查询',
    returns: '待解冻', area: '账户所在地',
    bookings: '共济资金变动',
    used_up: '本人账户可用余额已用完', unused: '本人账户未参与本笔结算',
    payments: '共济消费记录',
  },
  deceased: {
    '': '已登记死亡', dated: '已登记死亡，死亡日期 {day}', heirs: '账户余额支付给继承人。', no_account: '本人无个人账户，共济额度不再支付。',
    bills: '死亡当日及以前的就医费用，可由本人账户结算至 {last}（生前已冻结或终止参保的除外）；其余余额支付给继承人。',
    late: '生前就医费用的结算期限已于 {last} 届满。', other: '对方已登记死亡',
    revoked: '该死亡登记已撤销；已解除的共济关系不自动恢复',
    unseen: '登记死亡的是对方，除非本人曾被误登记死亡；已解除的共济关系不自动恢复',
  },
  suspension: { IMPERSONATION: '冒名就医', FALSE_SETTLEMENT: '虚假结算', OTHER: '其他' },
  transfer: {
    '': '转移接续 {id}（{from} → {to}）：{state}。', unseen: '有转移接续业务，编号 {id}。', balance: '转移金额 {amount} 元。',
    due: '应于 {due} 前办结。', overdue: '有步骤已超期，应于 {due} 前办结。', APPLIED: '已申请', ACCEPTED: '已受理', SENT: '余额已转出',
    RECEIVED: '余额已到账', COMPLETED: '已办结', ABANDONED: '已放弃', FAILED: '已失败',
  },
  party: { donor: '共济人', beneficiary: '被共济人' },
  agency: { area: '{name}经办机构', province: '{name}省级经办机构', national: '国家经办机构' },
  acted: {
    '': '由{office}办理', proposed: '由{office}代办申请', accepted: '由{office}代办接受', ended: '由{office}代办解除',
    imported: '始于 {since}，由{office}导入',
  },
  obstacle: {
    '': '{who}：{why}', NO_OWN_MONEY: '本人账户无可用余额，或未选择使用', NO_QUOTA: '无可用共济额度',
    NOT_ACCEPTED: '共济关系未经对方接受', ENDED: '共济关系已于 {day} 解除（{cause}）', NO_RELATION: '无亲属提供共济',
    INSTITUTION_UNKNOWN: '该机构未登记', INSTITUTION_CLOSED: '该机构未开通医保钱包支付', INSTITUTION_SUSPENDED: '该机构已暂停联网结算',
    skipped: '未参与支付的亲属', ask: '其他原因请向参保地经办机构查询。',
  },
  relation: { PROPOSED: '待{who}接受，{time} 前未接受则失效', CLOSED: '{day} 结束，未建立', RELEASED: '{day} 解除（{cause}）' },
  cause: {
    DONOR: '共济人解除', BENEFICIARY: '被共济人解除', TRANSFER: '一方转移接续', TERMINATION: '一方终止参保', DEATH: '一方曾登记死亡',
    INSURANCE_CHANGE: '一方变更险种', CHANGEOVER: '参保地调整账户管理方式',
  },
  application: {
    '': '未生效的额度申请', OPEN: '待参保地确认', FUNDED: '已生效', DECLINED: '未通过：{reason}', LAPSED: '已失效',
    id: '申请编号 {id}，共济关系编号 {relation}', lapses: '{time} 前未确认则失效',
  },
  declined: {
    BALANCE_EXCEEDED: '可用余额不足', BELOW_FLOOR: '低于安全保障基线', ACCOUNT_UNKNOWN: '没有该个人账户',
    ACCOUNT_BLOCKED: '账户已止付', OTHER: '其他',
  },
  booking: {
    '': '划入和扣减（无机构流水号的划入仅计入累计）', CREDIT: '划入：{why}', FUNDING: '为共济额度冻结', DEBIT: '扣减：{why}',
    CONTRIBUTION: '缴费划入', OPENING_BALANCE: '期初余额', INTEREST: '利息', CORRECTION: '更正',
    SPENT_AT_HOME: '已在参保地使用', RETURNED: '解冻，退回个人账户',
  },
};
