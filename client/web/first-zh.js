// The frame and the first page in Chinese. first-en.js has the same keys.
export const zh = {
  // The frame of the page.
  brand: '共济', home: '共济，首页', pages: '页面',
  page: {
    nation: '全国', flow: '资金流', months: '清算', payment: '结算查询', person: '个人查询', node: '节点', proof: '查验',
  },
  search: {
    label: '查找', '': '结算号、金额、省份', unknown: '无法识别。', examples: '例如：47311206-2、单据号、486.20 元、10 月、江苏 河南',
    any: '查询结算号、单据号或金额 {reference}', month: '{id} 清算', person: '个人查询', payment: '结算 {id}',
    reference: '单据号 {reference}', institution: '{id} 的结算', amount: '{id} 元的结算',
  },
  here: '{name}节点', other: 'English', dark: '深色', light: '浅色', keys: '按键：1–7 切换页面，/ 查找，L 语言，D 深浅色',
  copy: '复制', copied: '已复制', details: '详情',
  remedy: '下一步', command: '对应命令',
  asOf: '截至 {time}，账本序号 {index}',
  list: { comma: '、', more: '{first}等 {count} 省' },
  comma: '，', stop: '。',
  state: {
    '': '状态', well: '正常', old: '版本较旧', trouble: '有提示', behind: '落后', down: '失联', fault: '故障',
    differs: '账目不符',
  },
  money: '金额，元', ms: '{count} 毫秒',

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
    UNTESTED_BACKUP: '最近的全量备份未通过试恢复，请运行 gongji backup test。', SLOW_DISK: '磁盘缓慢，请检查。',
    ARCHIVE: '备份服务未正常运行，请查看其日志。',
    REPAIR: '文件曾损坏，现已修复，请检查磁盘。',
    HISTORY: '签名的历史不一致或滞后，详见 gongji status。', COPY: '磁盘由副本恢复。',
    NO_CANDIDATE: '有投票节点缺席，且没有可接替的学习节点，详见 gongji status。',
    DAMAGE: '文件损坏，尚未修复，请确认其他节点运行正常。',
  },
  fitness: {
    REMOVED: '已被移出集群。', BARRED: '其他节点确认其日志之前不投票。', STARTING: '正在启动。',
    INSTALLING: '账本安装完成前不参与投票。',
    UNCALLED: '正在运行，但无法连接，请检查线路。', NOT_APPLYING: '已停止记账，请检查磁盘和线路。',
    NOT_DECIDING: '是主节点，却无法提交交易，请检查投票节点的磁盘、线路和时钟。', DISK_HANGS: '磁盘没有响应。',
    CUT_OFF: '无法连接正常的主节点。', LEFT_BEHIND: '主节点未收到其应答，或其落后过多。',
  },
  tile: { leader: '主', behind: '同步中', absent: '暂未参加', others: '台湾、香港、澳门暂未参加。' },
  role: { leader: '主节点', voter: '投票节点', learner: '学习节点', none: '未设节点' },
  nation: {
    rate: '每秒结算', now: '现在', from: '{seconds} 秒前', commit: '确认用时', today: '今日结算',
    refused: '最近一分钟拒绝', index: '账本序号', digest: '账目校验码', voters: '投票节点', lately: '最近动态',
    amber: '落后或有提示', quiet: '打开本页以来无变化。', lag: '# 后为账目校验码，+ 后为落后条数。',
    level: '蓝色高度表示最近的结算笔数。', map: '本图按方位示意，不作为地图使用。',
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

  // The reader's certificate.
  reader: {
    one: '仅显示与{name}有关的记录。', several: '仅显示与当前证书所列单位有关的记录。', gap: '',
    unseen: '该参保人未登记，或不在当前证书的查看范围内', other: '如需查看，请改用有相应权限的证书登录。', home: '返回首页',
    check: '查看证书', receipt: '保存凭证',
  },
};
