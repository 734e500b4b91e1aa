// The page in Chinese. en.js has the same keys.
export const zh = {
  // The frame of the page.
  brand: '共济', home: '共济，首页', pages: '页面',
  page: {
    nation: '全国', flow: '资金流', months: '清算', payment: '付款查询', person: '个人查询', node: '节点', proof: '查验',
  },
  search: {
    '': '编号、金额、省', unknown: '看不懂。', examples: '例如：47311206-2、单据号、486.20 元、10 月、江苏 河南',
    day: '只有日期找不到付款，请填编号、单据号或金额', any: '查编号、单据号或金额 {reference}', month: '{id} 清算', person: '个人查询', payment: '付款 {id}',
    reference: '单据 {reference}', institution: '付给 {id}', amount: '{id} 元的付款',
  },
  here: '{name}节点', other: 'English', dark: '深色', light: '浅色', keys: '按键：1–7 换页，/ 查找，L 语言，D 深浅',
  copy: '复制', copied: '已复制',
  command: '对应命令',
  asOf: '截至 {time}，账本序号 {index}',
  list: { comma: '、', more: '{first}等 {count} 省' },
  comma: '，', stop: '。',
  state: {
    '': '状态', well: '正常', old: '版本较旧', trouble: '有提示', behind: '落后', down: '失联', fault: '故障',
    differs: '账目不符',
  },
  money: '金额，元',
  person: {
    '': '本人', first: '现在可以用 {total} 元', both: '自己的账户 {own} 元，{count} 位亲属给的额度还剩 {left} 元。',
    own: '都在自己的账户里，没有亲属给的额度。', quotas: '{count} 位亲属给的额度，自己没有个人账户。',
    nothing: '没有个人账户，也没有亲属给的额度。', suspended: '已暂停联网结算',
    'suspended.more': '从 {since} 起，案号 {file}。', deceased: '已登记死亡',
    'deceased.more': '账户余额只能支付给继承人。', order: '付款时按这个顺序用', cash: '都不够时',
    payments: '付款记录', unpaid: '还没有付款。', more: '更早的', given: '给家人的额度', another: '查另一个人',
    id: '编号', insured: '参保', insurance: '险种', retired: '，退休', status: '状态', wallet: '钱包', open: '已开通',
    closed: '未开通', reserved: '给家人留出', held: '预授权冻结', outside: '由本省记账，余额请向参保地查询',
    names: '账本里没有姓名和证件号。只有参保地的经办机构知道这是谁。',
  },
  raw: '原始记录',

  // Answers that are missing or old. The reasons are those of proto/gongji/v1/reason.proto.
  waiting: '正在等节点回答',
  silent: {
    this: '这个', first: '{node}节点不应答', cut: '{node}节点与主节点失去了联系',
    never: '它启动后还没有联系上主节点，下面的数字可能不对。页面在继续问；别省的节点也有这个页面。',
    more: '下面是 {time} 的数字。页面在继续问；别省的节点也有这个页面。',
    again: '在节点的机器上看它的状态，再运行 systemctl restart gongji。',
  },
  denied: { '401': '请先登录', '403': '这份证书不能看这一页', more: '运行 gongji console，打开它给出的链接。' },
  unformed: {
    '': '{name}节点还没有加入集群',
    more: '新建集群，运行 gongji cluster init。加入已有的集群，在那边运行 gongji cluster add-learner。', next: '新建集群',
  },
  refused: '页面在继续问。', problem: '节点回答了错误 {status}',
  reason: {
    NO_LEADER: '暂无主节点', OVERLOADED: '系统繁忙', NODE_UNWELL: '节点故障，停止服务', NODE_STOPPING: '节点正在停止',
    ANSWER_LATE: '未能在时限内答复',
  },

  // 全国
  verdict: {
    well: '付款正常，{count} 省账目一致', 'well.more': '现在不用做什么。', uncompared: '付款正常',
    behind: '{names}在补账，付款正常',
    'behind.more': '落后约 {lag}条，不影响付款，补完后再比对账目。现在不用做什么。',
    slow: '{names}落后约 {lag}条，正在补账，不影响付款。现在不用做什么。', trouble: '{names}有提示，付款正常',
    'trouble.more': '{trouble}', down: '{names}失联，付款正常',
    'down.more': '请{names}的值班人员查看并重启节点，它会自己补账。', thin: '再坏一个投票节点，付款就会停',
    'thin.more': '{names}失联。请马上查看并重启节点，它会自己补账。',
    few: '请用 gongji cluster promote 增加投票节点。', took: '{name}已接任主节点。',
    unfit: '{names}不可用，付款正常', halted: '付款停了', reason: '{name}：{reason}',
    electing: '正在另选主节点', 'electing.more': '{names}不应答。付款在排队，几秒内继续。现在不用做什么。',
    leaderless: '付款停了：选不出主节点', 'leaderless.more': '检查{names}的线路和时钟。', voters: '投票节点',
    stopped: '付款停了：{voters} 个投票节点只有 {reachable} 个应答',
    'stopped.more': '需要 {needed} 个。请马上重启{names}的节点。如果别省的页面一切正常，就是本节点断了线。',
    differs: '{names}的账目不符',
    'differs.more': '保留所有节点的文件：不符的节点可能独有几笔已确认的付款。然后在各节点运行 gongji audit。',
  },
  warning: {
    CLOCK: '时钟不准，请校准。', CERTIFICATE: '证书快到期或有问题，请续签。', DISK: '磁盘快满了，请扩容。',
    CHECKPOINT: '检查点写得太慢，请查磁盘。', BACKUP: '备份太旧，请运行 gongji backup save。',
    REPAIR: '文件坏过，已重建，请查磁盘。',
    HISTORY: '签名的历史不一致或滞后，请看 gongji status。', COPY: '磁盘由副本恢复。',
  },
  fitness: {
    REMOVED: '已被移出集群。', BARRED: '其他节点确认其日志之前不投票。', INSTALLING: '装好账本之前不投票。',
    UNCALLED: '在运行，但连不上，请查线路。', NOT_APPLYING: '没有在记账，请查磁盘和线路。',
    NOT_DECIDING: '是主节点，却无法提交交易，请查投票节点的磁盘、线路和时钟。', DISK_HANGS: '磁盘没有响应。',
    CUT_OFF: '连不上正常的主节点。', LEFT_BEHIND: '主节点收不到它的应答，或它落后太多。',
  },
  tile: { leader: '主', behind: '补账中' },
  role: { leader: '主节点', voter: '投票', learner: '只同步', none: '没有节点' },
  nation: {
    rate: '每秒付款', now: '现在', from: '{seconds} 秒前', commit: '确认用时', today: '今天付款',
    refused: '最近一分钟拒绝', index: '账本序号', digest: '账目校验码', voters: '投票节点', lately: '最近动态',
    amber: '落后或有提示', quiet: '打开这一页以来没有变化。', lag: '右上的数：落后多少条，不到 100 条不写。', map: '按方位排列，不是地图。',
  },
  margin: {
    spare: '{voters} 票需 {needed} 票，还能容忍 {spare} 个节点故障', none: '{voters} 票需 {needed} 票，再坏一个就不能付款',
    lost: '{voters} 票需 {needed} 票，只有 {reachable} 票',
  },
  event: {
    started: '{names}的节点启动', down: '{names}失联', gone: '{names}已经失联', lasts: '，已 {minutes} 分钟',
    fault: '{names}停止服务', differs: '{names}账目不符',
    behind: '{names}开始落后', back: '{names}回来了', level: '{names}补完了账', leads: '{names}当选主节点',
  },
  drill: { '': '演练：停掉主节点', running: '演练进行中' },

  // 资金流
  flow: {
    now: '最近一分钟', year: '今年', period: '时段', first: '{when}，{total}跨省付出',
    of: '{when}，{name}付出 {paid}，收到 {got}', none: '{when}没有跨省付款', 'none.of': '{when}，{name}没有跨省付款',
    today: '今天到现在共 {count} 笔付款。', most: '最多的是{from}付给{to}。', between: '省与省之间的付款',
    grid: '小方格每格一对省：行付款，列收款', beat: '，付款时亮',
    key: '粗端付款，尖端收款。实心的省付出多于收到，圆越大，差额越大。点一个省，只看它。', yuan: '{when}，元',
    month: '本月到现在', report: '今年的统计报告',
  },

  // 清算
  months: {
    all: '月份', first: '{when}，{name}应付 {owes}，应收 {gets}', open: '还没有关账，数字还会变。',
    clearing: '各省之间共 {total}，其中 {left}还没有付。', cleared: '各省之间共 {total}，都已付清。',
    closing: '{when}正在关账', 'closing.more': '几秒后这里会有数字。', matrix: '32 省应付应收，方向键移动，回车打开',
    read: '行付款，列收款', shade: '颜色越浓，金额越大', list: '列成表格，共 {count} 对省', pair: '付款方 → 收款方',
    home: '{name}与各省', owes: '应付', gets: '应收', got: '已收', left: '{done} {paid}，还差 {left}',
    todo: '{name}要办的 {count} 件', most: '应付最多', to: '应付{name}', from: '{name}应付', statement: '对账单',
    files: '写出 {file} 和 csv 文件',
  },
  line: { open: '未关账', none: '没有往来', paid: '已付', due: '待付款', unconfirmed: '待确认', disputed: '有异议' },
  fund: { '': '预付金', balance: '余额', of: '{balance} / {size}', used: '本月占用',
    none: '没有预付金，因此本省共济人不会因预付金用完而停付。' },
  pair: {
    first: '{when}，{from}应付{to} {amount}', none: '这个月没有往来。', paid: '双方已确认，已付清。',
    due: '双方已确认，等{from}付款。', unconfirmed: '还没有确认完。', disputed: '有异议，先核对明细。',
    back: '← 全部', owes: '{from}应付{to}', disputes: '{count} 项有过异议', net: '轧差', pays: '{name}净应付 ',
    even: '两边相等', uses: '{name}应付，按用途',
  },
  step: { closed: '关账', confirmed: '{name}确认', paid: '付款' },
  use: {
    INSTITUTION: '医疗机构', PHARMACY: '药店', RESIDENT_PREMIUM: '居民医保缴费', CARE_PREMIUM: '长护险缴费',
    OTHER: '其他服务',
  },

  // 付款查询
  lookup: {
    payment: '查一笔付款', 'payment.more': '看它由谁支付、退过多少、清算到哪一步。',
    'payment.missing': '没有找到 {text}',
    forms: '照凭证填一项：付款、退费或预授权的编号，单据号、机构流水号，机构编码，或金额。', latest: '最近的付款',
    older: '更早的', 'of.text': '写有 {value} 的付款', 'of.institution': '付给 {value} 的款', 'of.amount': '{value} 元的付款', 'of.more': '最近的在前，点一笔看它的经过。',
    people: '最近付过款的人', person: '查一个人', 'person.more': '看他现在能用多少钱，钱从哪里来。', 'person.missing': '账本里没有这个人',
    again: '核对编号，再查一次。', find: '查找',
  },
  // The places in which a payment was not found.
  seek: {
    all: '查过了全部付款的个人负担金额。', shares: '查过了最近 {count}笔付款的个人负担金额。',
    sums: '也查过了最近 {count} 笔付款的其他金额。', asked: '查过了最近收款的 {count} 家机构的单据号和流水号。',
    add: '别的机构要先写机构编码，例如 H41010000001 {text}。',
    institution: '{institution} 没有这样的单据号、流水号或金额。核对后再查一次。',
  },
  payment: {
    aid: '{amount} 元，{part}由{city}的{donor}支付', family: '{amount} 元，{part}由 {count} 位亲属支付',
    own: '{amount} 元，{part}由自己的账户支付', all: '全部', some: '其中 {part} 元',
    cash: '{amount} 元，全部付了现金', reversed: '{amount} 元，已冲正', several: '有 {count} 笔付款',
    'several.more': '单据号或流水号都是 {reference}。选一笔。', another: '查另一笔', payment: '编号', institution: '机构编码',
    use: '用途', reference: '机构流水号', bill: '单据号', total: '总费用', fund: '基金支付', check: '凭证',
    passed: '{donor}没有代付', 'passed.more': '{reason}。',
  },
  // Why a relative did not pay, as in proto/gongji/v1/reason.proto.
  passed: {
    ACCOUNT_OUTSIDE: '账户由本省记账，只能使用共济额度',
    ACCOUNT_FROZEN: '账户已冻结', AREA_CLOSED: '统筹区未开通跨省共济', BALANCE_EXCEEDED: '账户没有余额',
    BELOW_FLOOR: '账户只剩安全保障基线', CASE_OPEN: '正在转移接续', DIRECT_LIMIT_REACHED: '设定的限额已用完',
    DIRECT_NOT_ALLOWED: '该省未开通家庭共济', DONOR_NOT_ELIGIBLE: '不是职工医保', FUND_EXCEEDED: '所在省预付金已用完',
    INSURANCE_STOPPED: '参保已暂停', IN_ARREARS: '参保欠费', INSURANCE_TERMINATED: '参保已终止',
    QUOTA_EXPIRED: '额度已过有效期', QUOTA_USED_UP: '额度已用完', PERSON_DECEASED: '已去世',
    PERSON_SUSPENDED: '已被暂停使用', QUOTA_CLOSED: '参保地不能在这里使用额度', RELEASE_UNDER_WAY: '共济关系正在解除',
    WALLET_INACTIVE: '没有开通钱包',
  },
  occasion: {
    INSTITUTION: '在{area}的医疗机构付款', PHARMACY: '在{area}的药店付款',
    RESIDENT_PREMIUM: '缴 {year} 年居民医保费，收款的是{area}', CARE_PREMIUM: '缴 {year} 年长护险费，收款的是{area}',
    OTHER: '在{area}的机构付款', refunded: '，后来退了 {amount} 元。',
  },
  part: {
    own: '自己的账户', quota: '{donor}的额度', direct: '{donor}的账户', cash: '现金', counter: '窗口',
    refunded: '，已退 {amount}', back: '已退 {amount}', reversed: '已冲正',
  },
  life: {
    '': '经过', hold: '预授权，冻结款项', paid: '付款成功', order: '先用{parts}', then: '，再用',
    refund: '退回 {amount} 元', reversed: '冲正，付款不再有效', open: '{month}关账后清算',
    clearing: '计入 {month}清算', owes: '{payer}应付{payee} {amount} 元', confirmed: '两省已确认',
    unconfirmed: '等两省确认', due: '等{payer}付款', settled: '{payer}已付清 {month}的账', next: '待办',
    place: '在日志中的位置',
  },
  hold: {
    HELD: '冻结了 {amount} 元，还没有付款', until: '机构要在 {until} 前确认，否则自动退回。', VOIDED: '预授权已撤销',
    ended: '{amount} 元已退回，没有付款。', TIMED_OUT: '预授权已到期',
  },

  // 个人查询
  kin: {
    UNSPECIFIED: '亲属', SPOUSE: '配偶', PARENT: '父母', CHILD: '子女', SIBLING: '兄弟姐妹',
    PATERNAL_GRANDPARENT: '祖父母', MATERNAL_GRANDPARENT: '外祖父母', SONS_CHILD: '孙子女',
    DAUGHTERS_CHILD: '外孙子女',
  },
  quota: {
    parts: '共 {limit}，已用 {used}', held: '，冻结 {held}', direct: '直接支付', left: '剩 {unused} / {limit}',
  },
  insurance: { EMPLOYEE: '职工医保', RESIDENT: '居民医保' },
  insured: {
    NORMAL: '正常参保', STOPPED: '停保', ARREARS: '欠费', FROZEN: '冻结', TERMINATED: '终止', DECEASED: '死亡',
  },
  column: {
    time: '时间', place: '地点', institution: '机构', amount: '金额', own: '自己', family: '亲属', cash: '现金', province: '省',
    role: '角色', lag: '落后', version: '版本',
  },

  // 节点
  node: {
    well: '{name}节点正常', 'well.more': '现在不用做什么。', old: '{name}节点正常，版本较旧',
    'old.more': '它是 {version}，最新的节点是 {newest}。换上新程序再重启，付款不停。',
    trouble: '{name}节点在服务，有一条提示', 'trouble.more': '{trouble}', behind: '{name}落后 {lag} 条，正在补账',
    'behind.soon': '{name}落后 {lag} 条，约 {minutes} 分钟补完',
    'behind.more': '付款不等它。一小时后还没补完，再查线路和磁盘。', down: '{name}节点不应答', unfit: '{name}节点在运行，但不可用',
    'down.more': '在它的机器上先看状态，再运行 systemctl restart gongji。它会自己补账。', fault: '{name}节点停止了服务',
    'fault.more': '它在停机，或发现了自己的故障。日志里有原因。{trouble}', differs: '{name}的账目与多数省不符',
    'differs.more': '保留它的文件，它可能独有几笔已确认的付款。', none: '没有这个节点',
    'none.more': '集群有 {count} 个节点，都在下面。', next: '下一步', log: '日志', kept: '保留自 {index}',
    snapshot: '快照 {index}', checkpoint: '检查点 {index}', applied: '已记账 {index}', lag: '落后主节点',
    entries: '{shown} 条', id: '节点编号', api: '地址', clock: '时钟快慢', started: '已运行', days: '{days} 天',
    today: '不到一天',
  },

  // 查验
  proof: {
    '': '凭证是真的吗？', more: '凭证文件（.tlog-proof）带有各省的签名，查验它不用信任任何节点。', signed: '选择文件，查验签名',
    paper: '只有纸质凭证', compare: '查这笔付款，对照金额',
  },
};
