// The page in Chinese. en.js has the same keys.
export const zh = {
  // The frame of the page.
  brand: '共济', home: '共济，首页', pages: '页面',
  page: {
    nation: '全国', flow: '资金流', months: '清算', payment: '付款查询', person: '个人查询', node: '节点', proof: '查验',
  },
  search: {
    '': '结算号、金额、省份', unknown: '无法识别。', examples: '例如：47311206-2、单据号、486.20 元、10 月、江苏 河南',
    any: '查询结算号、单据号或金额 {reference}', month: '{id} 清算', person: '个人查询', payment: '付款 {id}',
    reference: '单据号 {reference}', institution: '付给 {id}', amount: '{id} 元的付款',
  },
  here: '{name}节点', other: 'English', dark: '深色', light: '浅色', keys: '按键：1–7 切换页面，/ 查找，L 语言，D 深浅色',
  copy: '复制', copied: '已复制',
  command: '对应命令',
  asOf: '截至 {time}，账本序号 {index}',
  list: { comma: '、', more: '{first}等 {count} 省' },
  comma: '，', stop: '。',
  state: {
    '': '状态', well: '正常', old: '版本较旧', trouble: '有提示', behind: '落后', down: '失联', fault: '故障',
    differs: '账目不符',
  },
  money: '金额，元', ms: '{count} 毫秒',
  person: {
    '': '本人', first: '当前可用 {total} 元', suspended: '已暂停联网结算',
    'suspended.more': '自 {since} 起，案号 {file}。', deceased: '已登记死亡',
    'deceased.more': '账户余额只能支付给继承人。', order: '扣款顺序', cash: '不足部分',
    payments: '本人结算记录', more: '更早记录', given: '为亲属设置的额度', another: '查询其他参保人',
    id: '参保人编号', insured: '参保', insurance: '险种', retired: '，退休', provisional: '，待参保地确认', status: '状态', wallet: '钱包', open: '已开通',
    closed: '未开通', reserved: '共济冻结', held: '预授权冻结', outside: '由本省记账，余额请向参保地查询',
    quotas: '共济额度', uncovered: '冻结资金不足，暂停使用',
    names: '账本不保存姓名和证件号码，身份信息请向参保地经办机构查询。',
  },
  raw: '原始记录',

  // Answers that are missing or old. The reasons are those of proto/gongji/v1/reason.proto.
  waiting: '正在等待节点应答',
  silent: {
    this: '本', first: '{node}节点不应答', cut: '{node}节点与主节点的连接已中断',
    never: '该节点启动后尚未连接主节点，以下数据可能不准确。页面将自动重试，也可改用其他省份的节点。',
    more: '以下为 {time} 的数据。页面将自动重试，也可改用其他省份的节点。',
    again: '请在节点所在服务器上查看状态，再运行 systemctl restart gongji。',
  },
  denied: { '401': '请先登录', '403': '当前证书无权查看此页面', more: '请运行 gongji console，并打开其生成的链接。' },
  unformed: {
    '': '{name}节点尚未加入集群',
    more: '新建集群请运行 gongji cluster init；加入已有集群，请对该集群运行 gongji cluster add-learner。', next: '新建集群',
  },
  refused: '页面将自动重试。', problem: '节点返回错误 {status}',
  reason: {
    NO_LEADER: '暂无主节点', OVERLOADED: '系统繁忙', NODE_UNWELL: '节点故障，停止服务', NODE_STOPPING: '节点正在停止',
    ANSWER_LATE: '未能在时限内答复',
  },

  // 全国
  verdict: {
    well: '付款正常，{count} 省账目一致', 'well.more': '运行正常，无需处理。', uncompared: '付款正常',
    behind: '{names}正在同步，付款正常',
    'behind.more': '落后约 {lag}条，不影响付款，同步完成后再比对账目，无需处理。',
    slow: '{names}落后约 {lag}条，正在同步，不影响付款，无需处理。', trouble: '{names}有提示，付款正常',
    'trouble.more': '{trouble}', down: '{names}失联，付款正常',
    'down.more': '请{names}的值班人员检查并重启节点，数据将自动同步。', thin: '再有一个投票节点故障，付款将中断',
    'thin.more': '{names}失联。请立即检查并重启节点，数据将自动同步。',
    few: '请用 gongji cluster promote 增加投票节点。', took: '{name}已接任主节点。',
    unfit: '{names}不可用，付款正常', halted: '付款已中断', reason: '{name}：{reason}',
    electing: '正在选举主节点', 'electing.more': '{names}不应答。付款正在排队，数秒内恢复，无需处理。',
    leaderless: '付款已中断：无法选出主节点', 'leaderless.more': '检查{names}的线路和时钟。', voters: '投票节点',
    stopped: '付款已中断：{voters} 个投票节点只有 {reachable} 个应答',
    'stopped.more': '需要 {needed} 个。请立即重启{names}的节点。如其他省份的页面显示正常，则是本节点线路中断。',
    differs: '{names}的账目不符',
    'differs.more': '保留所有节点的文件：不符的节点可能独有几笔已确认的付款。然后在各节点运行 gongji audit。',
  },
  warning: {
    CLOCK: '时钟不准，请校准。', CERTIFICATE: '证书即将到期或存在异常，请续期。', DISK: '磁盘空间不足，请扩容。',
    CHECKPOINT: '检查点写入过慢，请检查磁盘。', BACKUP: '长时间未备份，请运行 gongji backup save。',
    REPAIR: '文件曾损坏，现已修复，请检查磁盘。', SLOW_DISK: '磁盘缓慢，请检查。',
    HISTORY: '签名的历史不一致或滞后，详见 gongji status。', COPY: '磁盘由副本恢复。',
    NO_CANDIDATE: '有投票节点缺席，且没有可接替的学习节点，详见 gongji status。',
  },
  fitness: {
    REMOVED: '已被移出集群。', BARRED: '其他节点确认其日志之前不投票。', INSTALLING: '账本安装完成前不参与投票。',
    STARTING: '正在启动。', UNCALLED: '正在运行，但无法连接，请检查线路。', NOT_APPLYING: '已停止记账，请检查磁盘和线路。',
    NOT_DECIDING: '是主节点，却无法提交交易，请检查投票节点的磁盘、线路和时钟。', DISK_HANGS: '磁盘没有响应。',
    CUT_OFF: '无法连接正常的主节点。', LEFT_BEHIND: '主节点未收到其应答，或其落后过多。',
  },
  tile: { leader: '主', behind: '同步中', absent: '暂未参加', others: '台湾、香港、澳门暂未参加。' },
  role: { leader: '主节点', voter: '投票节点', learner: '学习节点', none: '未设节点' },
  nation: {
    rate: '每秒付款', now: '现在', from: '{seconds} 秒前', commit: '确认用时', today: '今日付款',
    refused: '最近一分钟拒绝', index: '账本序号', digest: '账目校验码', voters: '投票节点', lately: '最近动态',
    amber: '落后或有提示', quiet: '打开本页以来无变化。', lag: '# 后为账目校验码，+ 后为落后条数。',
    level: '蓝色高度表示最近的付款笔数。', map: '本图按方位示意，不作为地图使用。',
  },
  margin: {
    spare: '{voters} 票需 {needed} 票，还能容忍 {spare} 个节点故障', none: '{voters} 票需 {needed} 票，不能再有节点故障',
    lost: '{voters} 票需 {needed} 票，只有 {reachable} 票',
  },
  event: {
    started: '{names}的节点启动', down: '{names}失联', gone: '{names}已经失联', lasts: '，已 {minutes} 分钟',
    fault: '{names}停止服务', differs: '{names}账目不符',
    behind: '{names}开始落后', back: '{names}已恢复', level: '{names}同步完成', leads: '{names}当选主节点',
  },
  drill: { '': '演练：停止主节点', running: '演练进行中' },

  // 资金流
  flow: {
    now: '最近一分钟', year: '今年', period: '时段', first: '{when}，跨省支出 {total}',
    of: '{when}，{name}支出 {paid}，收入 {got}', none: '{when}没有跨省付款', 'none.of': '{when}，{name}没有跨省付款',
    today: '今日累计 {count} 笔付款。', most: '{from}付给{to}的金额最大。', between: '省际付款',
    grid: '方格图的行为付款省，列为收款省', beat: '，发生付款时高亮',
    key: '连线粗端为付款省，尖端为收款省。实心表示支出大于收入，圆越大，净额越大。点击省份可单独查看。', yuan: '{when}，元',
    month: '本月累计', report: '今年的统计报告',
  },

  // 清算
  months: {
    all: '月份', first: '{when}，{name}应付 {owes}，应收 {gets}', open: '尚未关账，数据仍会变动。',
    clearing: '各省之间共 {total}，其中 {left}尚未支付。', cleared: '各省之间共 {total}，均已付清。',
    closing: '{when}正在关账', 'closing.more': '数秒后显示数据。', matrix: '32 省应付应收，方向键移动，回车打开',
    read: '行为付款省，列为收款省', shade: '颜色越深，金额越大', list: '以表格显示，共 {count} 对省', pair: '付款方 → 收款方',
    home: '{name}与各省', owes: '应付', gets: '应收', got: '已收', left: '{done} {paid}，未付 {left}',
    todo: '{name}待办 {count} 项', most: '应付最多', to: '应付{name}', from: '应收{name}', statement: '对账单',
    files: '生成 {file} 和 csv 文件',
  },
  line: { open: '未关账', none: '无往来', paid: '已付', due: '待付款', unconfirmed: '待确认', disputed: '有异议' },
  fund: { '': '预付金', balance: '余额', of: '{balance} / {size}', used: '本月占用',
    none: '未设预付金，本省不适用预付金用完即停付的规则。' },
  pair: {
    first: '{when}，{from}应付{to} {amount}', none: '该月无往来。', paid: '双方已确认，已付清。',
    due: '双方已确认，待{from}付款。', unconfirmed: '双方尚未全部确认。', disputed: '有异议，请先核对明细。',
    back: '← 全部', owes: '{from}应付{to}', disputes: '{count} 项曾有异议', net: '净额', pays: '{name}净应付 ',
    even: '双方持平', uses: '{name}应付，按用途',
  },
  step: { closed: '关账', confirmed: '{name}确认', paid: '付款' },
  use: {
    INSTITUTION: '医疗机构', PHARMACY: '药店', RESIDENT_PREMIUM: '居民医保缴费', CARE_PREMIUM: '长护险缴费',
    OTHER: '其他服务',
  },

  // 付款查询
  lookup: {
    payment: '查询付款', 'payment.more': '查看支付来源、退费金额和清算进度。',
    'payment.missing': '未找到 {text}',
    forms: '请输入以下任一项：结算号、退费或预授权编号、单据号、机构流水号、机构编码、金额。', latest: '最近的付款',
    older: '更早记录', 'of.text': '与 {value} 有关的付款', 'of.institution': '付给 {value} 的款项', 'of.amount': '{value} 元的付款', 'of.more': '按时间倒序排列，点击可查看办理过程。',
    people: '最近付款的参保人', person: '查询参保人', 'person.more': '查看当前可用金额及其来源。', 'person.missing': '该参保人未登记',
    again: '请核对编号后重新查询。', find: '查找',
  },
  // The places in which a payment was not found.
  seek: {
    all: '已检索全部付款的个人负担金额。', shares: '已检索最近 {count}笔付款的个人负担金额。',
    sums: '另已检索最近 {count} 笔付款的其他金额。', asked: '已检索最近收款的 {count} 家机构的单据号和机构流水号。',
    add: '其他机构请先输入机构编码，例如 H41010000001 {text}。',
    institution: '{institution} 无此单据号、机构流水号或金额，请核对后重新查询。',
  },
  payment: {
    aid: '{amount} 元，{part}由{city}的{donor}支付', family: '{amount} 元，{part}由 {count} 位亲属支付',
    own: '{amount} 元，{part}由本人账户支付', all: '全部', some: '其中 {part} 元',
    cash: '{amount} 元，全部由现金支付', reversed: '{amount} 元，已冲正', several: '有 {count} 笔付款',
    'several.more': '单据号或机构流水号均为 {reference}，请选择一笔。', another: '查询其他付款', payment: '结算号', institution: '机构编码',
    use: '用途', reference: '机构流水号', bill: '单据号', total: '总费用', fund: '基金支付', check: '凭证',
  },
  // A payment of which the reader sees only what donors have paid.
  partial: {
    '': '共济人支付部分', paid: '为亲属支付 {amount} 元', obstacles: '共济额度未能支付的原因',
    more: '仅显示本地共济人支付的部分。完整结算信息和凭证请向被共济人的参保地经办机构查询。',
  },
  // Why a relative did not pay, as in proto/gongji/v1/reason.proto.
  passed: {
    ACCOUNT_OUTSIDE: '账户由本省记账，只能使用共济额度',
    ACCOUNT_FROZEN: '账户已冻结', AREA_CLOSED: '统筹区未开通跨省共济', BALANCE_EXCEEDED: '账户没有余额',
    BELOW_FLOOR: '账户只剩安全保障基线', CASE_OPEN: '正在转移接续', DIRECT_LIMIT_REACHED: '设定的限额已用完',
    DIRECT_NOT_ALLOWED: '该省未开通家庭共济', DONOR_NOT_ELIGIBLE: '不是职工医保', FUND_EXCEEDED: '所在省预付金已用完',
    INSURANCE_STOPPED: '已停保', IN_ARREARS: '参保欠费', INSURANCE_TERMINATED: '参保已终止',
    QUOTA_EXPIRED: '额度已过有效期', QUOTA_USED_UP: '额度已用完', PERSON_DECEASED: '已登记死亡',
    PERSON_SUSPENDED: '已暂停联网结算', QUOTA_CLOSED: '参保地未开通该类支付', RELEASE_UNDER_WAY: '共济关系正在解除',
    QUOTA_UNCOVERED: '冻结资金不足，额度暂停使用', WALLET_INACTIVE: '医保钱包未开通', MONEY_RETAINED: '撤销结算尚待平台应答',
  },
  occasion: {
    INSTITUTION: '在{area}的医疗机构付款', PHARMACY: '在{area}的药店付款',
    RESIDENT_PREMIUM: '缴 {year} 年居民医保费，收款方为{area}', CARE_PREMIUM: '缴 {year} 年长护险费，收款方为{area}',
    OTHER: '在{area}的机构付款', refunded: '，已退费 {amount} 元。',
  },
  part: {
    own: '本人账户', quota: '{donor}的额度', direct: '{donor}的账户', cash: '现金', counter: '窗口',
    refunded: '，已退 {amount}', back: '已退 {amount}', reversed: '已冲正',
  },
  life: {
    '': '办理过程', hold: '预授权，冻结款项', paid: '付款成功', order: '先用{parts}', then: '，再用',
    refund: '退回 {amount} 元', reversed: '冲正，付款不再有效', open: '{month}关账后清算',
    clearing: '计入 {month}清算', owes: '{payer}应付{payee} {amount} 元', confirmed: '两省已确认',
    unconfirmed: '待两省确认', due: '待{payer}付款', settled: '{payer}已付清 {month}款项', next: '待办',
    place: '交易位置',
  },
  hold: {
    HELD: '已冻结 {amount} 元，尚未付款', until: '机构须在 {until} 前确认，否则自动退回。', VOIDED: '预授权已撤销',
    ended: '{amount} 元已退回，未付款。', TIMED_OUT: '预授权已到期',
  },

  // 个人查询
  kin: {
    UNSPECIFIED: '亲属', SPOUSE: '配偶', PARENT: '父母', CHILD: '子女', SIBLING: '兄弟姐妹',
    PATERNAL_GRANDPARENT: '祖父母', MATERNAL_GRANDPARENT: '外祖父母', SONS_CHILD: '孙子女',
    DAUGHTERS_CHILD: '外孙子女',
  },
  quota: {
    parts: '共 {limit}，已用 {used}', held: '，冻结 {held}', direct: '直接支付',
  },
  insurance: { EMPLOYEE: '职工医保', RESIDENT: '居民医保' },
  insured: {
    NORMAL: '正常参保', STOPPED: '停保', ARREARS: '欠费', FROZEN: '冻结', TERMINATED: '终止', DECEASED: '死亡',
  },
  column: {
    time: '时间', place: '地点', institution: '机构', amount: '金额', own: '本人', family: '亲属', cash: '现金', province: '省份',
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
    paper: '仅有纸质凭证', compare: '查询该笔付款，核对金额',
  },

  // The reader's certificate.
  reader: {
    one: '仅显示与{name}有关的记录。', several: '仅显示与当前证书所列单位有关的记录。', gap: '',
    unseen: '该参保人未登记，或不在当前证书的查看范围内', other: '如需查看，请改用有相应权限的证书登录。', home: '返回首页',
    check: '查看证书', receipt: '保存凭证',
  },
  // The payments of a day.
  daily: {
    '': '按日期和状态查询', of: '{day} 的付款', day: '日期', all: '全部状态', show: '筛选', save: '保存为 csv',
    none: '该日无符合条件的付款。', share: '个人负担', aid: '共济支付', refunded: '已退费', reconcile: '对账命令',
    PAID: '已结算', PARTLY_REFUNDED: '部分退费', REFUNDED: '全额退费', REVERSED: '已冲正',
  },
  refund: {
    undone: '撤销退费 {amount} 元', less: '因退费，{payer}应付{payee}减少 {amount} 元', missing: '另有较早的退费未列出',
    'missing.more': '退费计入其发生的月份，以下清算金额未扣除这些退费。',
  },
  advanced: '其中预付金已垫付 {advanced} 元，应归还预付金，不再付给收款方；已归还 {refilled} 元。',
  dispute: {
    '': '{day} {name}提出异议：{reason}，案号 {file}', SUM_DIFFERS: '金额不符', SETTLEMENT_UNKNOWN: '没有该笔结算',
    COUNTED_TWICE: '重复计算', OTHER: '其他',
  },
  // The page of a person.
  overview: {
    in: '按在{area}的定点医药机构结算计算。', at: '按在{area}的机构 {institution} 结算计算。',
    barred: '另有 {count} 项资金暂不可用，原因见下。', nothing: '本人无个人账户，也无有效的共济关系。',
    refused: '当前不能结算：{why}', place: '按结算机构查询', code: '请输入 12 位机构编码',
    identity: '账本不保存证件号码，请勿在此输入。请运行 gongji query overview，由证件号码查得参保人编号。',
    short: '这是缩写，请输入完整的参保人编号', available: '账户可用余额', returning: '{day} 退回', credited: '累计划入',
    debited: '累计扣减', paid_out: '累计支取', relation: '共济关系编号', direct: '家庭共济，累计已用 {used}',
    until: '，有效期至 {time}', returned: '，已退回共济人 {amount}', unused: '未使用 {amount}', to: '共济给{kin}',
    from: '由{kin}共济', cash: '现金支付 {cash} 元的原因', unpaid: '本人暂无就医购药或缴费记录。', aid: '为亲属支付的记录',
    proposed: '待接受的共济关系', 'ended.received': '已结束的共济关系（本人为被共济人）',
    'ended.given': '已结束的共济关系（本人为共济人）', grants: '额度设置记录', used: '累计已用 {used}', stopped: '当前不能使用：{why}',
  },
  obstacle: {
    '': '{who}：{why}', NO_OWN_MONEY: '本人账户无可用余额，或未选择使用', NO_QUOTA: '无可用共济额度',
    NOT_ACCEPTED: '共济关系未经对方接受', ENDED: '共济关系已于 {day} 解除（{cause}）', NO_RELATION: '无亲属提供共济',
    INSTITUTION_UNKNOWN: '该机构未登记', INSTITUTION_CLOSED: '该机构未开通医保钱包支付', INSTITUTION_SUSPENDED: '该机构已暂停联网结算',
    skipped: '未参与支付的亲属', ask: '其他原因请向参保地经办机构查询。',
  },
  relation: { PROPOSED: '待对方接受', CLOSED: '{day} 结束，未建立', RELEASED: '{day} 解除（{cause}）' },
  cause: {
    DONOR: '共济人解除', BENEFICIARY: '被共济人解除', TRANSFER: '一方转移接续', TERMINATION: '一方终止参保', DEATH: '一方死亡',
    INSURANCE_CHANGE: '一方变更险种', CHANGEOVER: '改为本省记账',
  },
  application: { '': '共济申请', OPEN: '待本省落实', FUNDED: '已落实', DECLINED: '已驳回：{reason}', LAPSED: '已失效' },
  declined: {
    BALANCE_EXCEEDED: '可用余额不足', BELOW_FLOOR: '低于安全保障基线', ACCOUNT_UNKNOWN: '没有该个人账户',
    ACCOUNT_BLOCKED: '账户已止付', OTHER: '其他',
  },
  booking: {
    '': '划入和扣减（无机构流水号的划入仅计入累计）', CREDIT: '划入：{why}', FUNDING: '额度资金冻结', DEBIT: '扣减：{why}',
    CONTRIBUTION: '缴费划入', OPENING_BALANCE: '期初余额', INTEREST: '利息', CORRECTION: '更正',
    SPENT_AT_HOME: '已在本省平台使用', RETURNED: '退回本省账簿',
  },
};
