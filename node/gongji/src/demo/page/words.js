// The texts of the page in both languages. `{name}` stands for a value. A headline has its second sentence under `.more`.

/** @type {Record<string, Record<string, string>>} */
export const words = {
  zh: {
    title: '职工医保个人账户跨省共济', demo: '演示', invented: '人员和资金均为虚构；每一步都是真实节点上的真实交易。',
    other: 'English', again: '重新开始', console: '控制台', yuan: '元', steps: '办理步骤',
    'step.bind': '绑定', 'step.give': '设置额度', 'step.charge': '就医结算', 'step.same': '重复结算', 'step.stop': '节点故障',

    account: '女儿的个人账户', 'account.more': '江苏苏州', quota: '父亲的共济额度', 'quota.more': '河南郑州',
    hospital: '已付医院', 'hospital.more': '苏州应付郑州', bound: '已绑定', unbound: '未绑定',
    nodes: '各省节点记录的父亲额度', leader: '主节点', voter: '正常', down: '已停止',
    whole: '{count} 个节点运行正常', electing: '正在选举主节点', reduced: '{count} 个节点继续服务',

    hers: '女儿的手机', 'hers.more': '职工医保', his: '父亲', 'his.more': '居民医保', till: '医院收费窗口', 'till.more': '郑州',
    beneficiary: '被共济人', father: '父亲（河南郑州）', promise: '本人承诺：被共济人是本人的近亲属，所填信息真实。',
    bind: '签署承诺书并绑定', amount: '额度（元）', give: '设置额度', raise: '追加额度', end: '解除共济关系',
    final: '额度只增不减。解除共济关系后，未使用的部分退回个人账户。',
    card: '社会保障卡', noPhone: '父亲无需手机，也无需确认，持本人社保卡即可结算。',
    fee: '总费用 {total} 元，其中基金支付 {fund} 元', share: '个人负担（元）', credential: '就诊凭证',
    'card.father': '父亲的社保卡', 'card.daughter': '女儿的社保卡',
    charge: '结算', same: '同一单据再次结算', stop: '停止主节点并结算',
    aid: '共济支付 {amount}', cash: '现金支付 {amount}', refunded: '已退费',
    payment: '详情', receipt: '下载凭证', proof: '查验凭证', owes: '两省清算', refund: '退费',

    start: '女儿在苏州参保，父亲在郑州就医',
    'start.more': '按 2026 年 10 月起施行的规则，女儿单方绑定后，父亲即可使用她的个人账户资金。',
    isBound: '绑定即时生效，父亲无需办理', 'isBound.more': '双方的医保钱包已自动开通。下一步，女儿为父亲设置共济额度。',
    given: '{amount} 元已成为父亲的共济额度', 'given.more': '这笔资金在女儿的账户中冻结，仅供父亲使用。下一步，父亲在郑州就医结算。',
    paid: '{amount} 元由共济支付，父亲无需付现金', 'paid.more': '女儿的资金即时跨省支付，苏州与郑州按月清算。',
    partly: '共济支付 {amount} 元，现金支付 {cash} 元', 'partly.more': '共济额度已用完，不足部分由父亲在窗口支付。',
    inCash: '{cash} 元全部由现金支付', 'inCash.more': '父亲没有可用的共济额度，女儿的账户没有变动。',
    twice: '重复结算被拒绝，资金没有变动', 'twice.more': '同一单据只能结算一次。下一步，检验主节点突然故障时能否照常结算。',
    stopping: '正在强制停止主节点', 'stopping.more': '主节点为全国的交易排定顺序。它停止的同时，父亲再结算 {amount} 元。',
    stopped: '{leader}主节点已停止，结算正在等待', 'stopped.more': '其余节点正在选举新的主节点，无需人工处理。',
    survived: '{leader}主节点故障，{seconds} 秒后结算成功',
    'survived.more': '新的主节点接续办理，{amount} 元只记账一次。{leader}节点 15 秒后重启，并自动同步。',
    wait: '上一个节点尚未恢复', 'wait.more': '该节点将在 15 秒内重启，请稍后再试。',
    back: '医院已退费 {amount} 元', 'back.more': '资金按原渠道退回。共济关系已解除的，共济支付部分退回女儿的账户。',
    ended: '共济关系已解除', 'ended.more': '未使用的额度已退回女儿的个人账户。',
    refused: '{why}', 'refused.more': '未予办理，资金没有变动。{hint}。',
    noAmount: '金额填写有误', 'noAmount.more': '请填写金额，最多两位小数，例如 650 或 98.60。',
    unknown: '办理结果未知', 'unknown.more': '节点未及时应答，请稍后刷新本页。',
    silent: '演示没有应答', 'silent.more': '如果演示已结束，请重新运行 gongji demo。',
  },
  en: {
    title: 'Mutual aid across provinces', demo: 'Demo',
    invented: 'The people and the money are invented. Each step is a real transaction on real nodes.',
    other: '中文', again: 'Start again', console: 'Console', yuan: 'yuan', steps: 'Steps',
    'step.bind': 'Bind', 'step.give': 'Quota', 'step.charge': 'Pay', 'step.same': 'Same bill', 'step.stop': 'Failure',

    account: 'Her account', 'account.more': 'Suzhou, Jiangsu', quota: 'His quota', 'quota.more': 'Zhengzhou, Henan',
    hospital: 'Paid to hospital', 'hospital.more': 'Owed by Suzhou', bound: 'bound', unbound: 'not bound',
    nodes: 'His quota on each node', leader: 'Leader', voter: 'Running', down: 'Stopped',
    whole: 'All {count} nodes run', electing: 'Electing a leader', reduced: '{count} nodes carry on',

    hers: 'Her phone', 'hers.more': 'Employee insurance', his: 'Her father', 'his.more': 'Resident insurance',
    till: 'The hospital', 'till.more': 'Zhengzhou',
    beneficiary: 'Beneficiary', father: 'My father, in Zhengzhou', promise: 'I declare that he is my close relative, and that these facts are true.',
    bind: 'Sign and bind', amount: 'Quota in yuan', give: 'Set the quota', raise: 'Add to the quota', end: 'End the relation',
    final: 'A quota can only grow. When the relation ends, the unused part returns to the account.',
    card: 'Social security card', noPhone: 'He needs no phone, and confirms nothing. He shows his own card.',
    fee: 'The fee is {total}. Insurance pays {fund}.', share: 'His share in yuan', credential: 'Card shown',
    'card.father': 'His own', 'card.daughter': "His daughter's",
    charge: 'Charge', same: 'Charge the same bill again', stop: 'Stop the leader and charge',
    aid: '{amount} from the quota', cash: '{amount} in cash', refunded: 'Refunded',
    payment: 'Details', receipt: 'Save receipt', proof: 'Check it', owes: 'Clearing', refund: 'Refund',

    start: 'She is insured in Suzhou. Her father sees a doctor in Zhengzhou',
    'start.more': 'Since October 2026, she binds him alone, and he can pay with money from her personal account.',
    isBound: 'They are bound at once. Her father does nothing',
    'isBound.more': 'Both wallets have opened by themselves. Next, she sets a quota for him.',
    given: "{amount} yuan are now her father's quota",
    'given.more': 'The money is frozen in her account, for him alone. Next, he pays at the hospital.',
    paid: 'Her quota pays {amount} yuan. He needs no cash',
    'paid.more': 'Her money pays in another province at once. The two cities settle up each month.',
    partly: 'Her quota pays {amount} yuan, and he pays {cash} in cash', 'partly.more': 'The quota is used up. He pays the rest at the counter.',
    inCash: 'He pays all {cash} yuan in cash', 'inCash.more': 'He has no quota to use, so her account is unchanged.',
    twice: 'The same bill is refused. No money moves', 'twice.more': 'A bill is paid only once. Next, see whether he can pay while the leading node fails.',
    stopping: 'Stopping the leading node', 'stopping.more': 'The leader puts all payments in order. As it is killed, he pays {amount} yuan more.',
    stopped: "{leader}'s node has stopped. The payment waits", 'stopped.more': 'The other nodes elect a new leader. Nobody has to step in.',
    survived: "{leader}'s node failed. The payment took {seconds} seconds",
    'survived.more': 'A new leader booked the {amount} yuan once. {leader} restarts after 15 seconds, and catches up.',
    wait: 'The last node is not back yet', 'wait.more': 'It restarts within 15 seconds. Try again then.',
    back: 'The hospital has refunded {amount} yuan',
    'back.more': "The money goes back the way it came. If the relation has ended, the quota's part goes to her account.",
    ended: 'The relation has ended', 'ended.more': 'The unused quota is back in her account.',
    refused: '{why}', 'refused.more': 'Refused: no money moves. {hint}.',
    noAmount: 'That is not an amount', 'noAmount.more': 'Write an amount with two decimals at most, such as 650 or 98.60.',
    unknown: 'The outcome is not known yet', 'unknown.more': 'The nodes have not answered in time. Reload this page in a moment.',
    silent: 'The demo does not answer', 'silent.more': 'If it has ended, run gongji demo again.',
  },
};

/** The reader's language: `zh` or `en`. */
export const reader = { lang: 'zh' };

/** @typedef {Record<string, string | Record<string, string>>} Values Each is a text, or one for each language. */

/**
 * Returns a text in the reader's language.
 * @param {string} key
 * @param {Values} [values]
 * @returns {string}
 */
export const t = (key, values = {}) => words[reader.lang][key].replace(/\{(\w+)\}/g, (_, name) => {
  const value = values[name];
  return typeof value === 'string' ? value : value[reader.lang];
});

/**
 * Writes an amount as people do: 1,300.00.
 * @param {string} amount
 * @returns {string}
 */
export const money = amount => amount.replace(/\B(?=(\d{3})+\.)/g, ',');

/** @param {string} amount */
export const fen = amount => BigInt(amount.replace('.', ''));

/** Writes fen as an amount of the API. @param {bigint} whole */
export const yuan = whole => String(whole).padStart(3, '0').replace(/..$/, '.$&');
