// The texts of the page in both languages. `{name}` stands for a value. A headline has its second sentence under `.more`.

/** @type {Record<string, Record<string, string>>} */
export const words = {
  zh: {
    title: '职工医保个人账户跨省共济', demo: '演示', invented: '人员、资金、江苏账簿和河南平台均为虚构；节点、桥接程序、网关和经办台均为真实运行。',
    other: 'English', again: '重新开始', console: '控制台', yuan: '元', steps: '办理步骤', loading: '正在加载…',
    'step.bind': '绑定', 'step.give': '冻结额度', 'step.charge': '就医结算', 'step.stop': '节点故障', 'step.submit': '清算', 'step.approve': '复核',

    account: '女儿的可用余额', 'account.more': '记在江苏本省账簿', quota: '为父亲冻结', 'quota.more': '经桥接程序冻结',
    hospital: '已付医院', 'hospital.more': '经河南网关结算', bound: '已绑定', unbound: '未绑定',
    nodes: '各省节点记录的父亲额度', leader: '主节点', voter: '正常', down: '已停止',
    whole: '{count} 个节点运行正常', electing: '正在选举主节点', reduced: '{count} 个节点继续服务',

    hers: '女儿的手机', 'hers.more': '江苏苏州', till: '医院收费窗口', 'till.more': '河南郑州', desk: '江苏经办台', 'desk.more': '{month} 已关账',
    beneficiary: '被共济人', father: '父亲（河南郑州）', promise: '本人承诺：被共济人是本人的近亲属，所填信息真实。',
    bind: '签署承诺书并绑定', amount: '额度（元）', give: '申请额度', raise: '追加额度', end: '解除共济关系',
    half: '医保基金支付总费用的一半，其余由个人负担。', fee: '总费用（元）',
    charge: '结算', same: '重发同一报文', stop: '停止主节点并结算',
    owed: '苏州应付郑州', line: '{amount}，未付 {rest}', transfer: '付款金额（元）', submit: '陈静提交复核',
    own: '陈静自行复核', approve: '赵磊复核通过', settled: '该笔清算款已由两名经办人员办理付清。',
    asMaker: '打开陈静的经办台', asApprover: '打开赵磊的经办台',

    book: '江苏账簿', 'book.more': '全部账户的最新记录', his: '父亲的结算', 'his.more': '账本记录',
    open: '本月清算', 'open.more': '{month} 尚未关账',
    'column.time': '时间', 'column.account': '账户', 'column.action': '操作', 'column.amount': '金额', 'column.frozen': '冻结余额',
    'column.payment': '结算号', 'owner.hers': '女儿', 'owner.terminal': '终端', 'owner.other': '其他',
    'action.freeze': '冻结', 'action.spend': '支出', 'action.give_back': '退回', 'action.unfreeze': '解冻',
    noPhone: '父亲无需手机，也无需确认，持本人社保卡即可结算。',
    aid: '共济支付 {amount}', cash: '现金支付 {amount}', refunded: '已退费',
    payment: '详情', receipt: '下载凭证', proof: '查验已下载的凭证', cancel: '撤销',

    start: '女儿在苏州参保，父亲在郑州就医',
    'start.more': '她的个人账户记在江苏本省的账簿中。她单方绑定后，父亲即可使用其中的一部分。',
    isBound: '绑定即时生效，父亲无需办理', 'isBound.more': '双方的医保钱包已自动开通。下一步，女儿为父亲申请共济额度。',
    given: '江苏账簿已为父亲冻结 {amount} 元', 'given.more': '桥接程序先在账簿中冻结，再在账本中落实额度。下一步，父亲在郑州就医结算。',
    declined: '江苏驳回了共济申请', 'declined.more': '账簿中女儿的可用余额不足，没有冻结任何资金。',
    paid: '{amount} 元由共济支付，父亲无需付现金', 'paid.more': '河南网关用共济额度支付个人负担，江苏账簿随即记为支出。下一步，检验节点故障。',
    partly: '共济支付 {amount} 元，现金支付 {cash} 元', 'partly.more': '共济额度已用完，不足部分由父亲在窗口支付。',
    inCash: '{cash} 元全部由现金支付', 'inCash.more': '父亲没有可用的共济额度，女儿的账户没有变动。',
    late: '账本未及时应答，{cash} 元由现金支付', 'late.more': '就医不等待账本，女儿的账户没有变动。请再试一次。',
    twice: '同一报文得到同一结果，资金没有变动', 'twice.more': '医院断线后可以重发报文，不会重复付款。',
    stopping: '正在强制停止主节点', 'stopping.more': '主节点为全国的交易排定顺序。它停止的同时，父亲再结算一次。',
    stopped: '{leader}主节点已停止，结算正在等待', 'stopped.more': '其余节点正在选举新的主节点，无需人工处理。',
    survived: '{leader}主节点故障，{seconds} 秒后结算成功',
    'survived.more': '{amount} 元只记账一次，计入本月清算。上月已经关账，下一步由江苏办理付款。',
    finished: '{leader}主节点故障，{seconds} 秒后结算成功',
    'finished.more': '{amount} 元只记账一次，计入本月清算。上月清算款已经付清，演示到此结束。',
    wait: '上一个节点尚未恢复', 'wait.more': '该节点将在 15 秒内重启，请稍后再试。',
    submitted: '陈静已提交 {amount} 元的清算付款', 'submitted.more': '两省均已确认 {month} 的金额。经第二人复核后，经办台才提交账本。',
    tooMuch: '账本不会接受该金额', 'tooMuch.more': '付款金额须大于零，且不超过未付的 {amount} 元。',
    ownItem: '经办人不能复核本人的业务单', 'ownItem.more': '经办台要求双人复核，该笔付款仍在等待赵磊。',
    cleared: '双人复核完成，{month} 已付 {amount} 元', 'cleared.more': '账本记录了两名经办人员。父亲本月的结算将在下月以同样方式清算。',
    back: '医院已撤销结算', 'back.more': '共济支付部分已退回江苏账簿，仍处于冻结状态。',
    ended: '共济关系已解除', 'ended.more': '江苏账簿解冻未使用的额度。撤销结算退回的资金一周后解冻。',
    refused: '{why}', 'refused.more': '未予办理，资金没有变动。',
    notDone: '本次未办理', 'notDone.more': '资金没有变动，请再试一次。',
    noAmount: '金额填写有误', 'noAmount.more': '请填写金额，最多两位小数，例如 650 或 98.60。',
    unknown: '办理结果未知', 'unknown.more': '节点未及时应答，请稍后刷新本页。',
    silent: '演示没有应答', 'silent.more': '如果演示已结束，请重新运行 gongji demo。',
  },
  en: {
    title: 'Mutual aid across provinces', demo: 'Demo',
    invented: "The people, the money, Jiangsu's book and Henan's platform are invented. The nodes, the bridge, the gateway and the desk are real.",
    other: '中文', again: 'Start again', console: 'Console', yuan: 'yuan', steps: 'Steps', loading: 'Loading…',
    'step.bind': 'Bind', 'step.give': 'Freeze', 'step.charge': 'Pay', 'step.stop': 'Failure', 'step.submit': 'Clear', 'step.approve': 'Approve',

    account: 'Free in her account', 'account.more': "In Jiangsu's own book", quota: 'Frozen for him', 'quota.more': 'By the bridge',
    hospital: 'Paid to hospital', 'hospital.more': "By Henan's gateway", bound: 'bound', unbound: 'not bound',
    nodes: 'His quota on each node', leader: 'Leader', voter: 'Running', down: 'Stopped',
    whole: 'All {count} nodes run', electing: 'Electing a leader', reduced: '{count} nodes carry on',

    hers: 'Her phone', 'hers.more': 'Suzhou, Jiangsu', till: 'The hospital', 'till.more': 'Zhengzhou, Henan',
    desk: "Jiangsu's desk", 'desk.more': '{month}, closed',
    beneficiary: 'Beneficiary', father: 'My father, in Zhengzhou', promise: 'I declare that he is my close relative.',
    bind: 'Sign and bind', amount: 'Quota in yuan', give: 'Apply for the quota', raise: 'Apply for more', end: 'End the relation',
    half: 'The insurance fund pays half of the fee. The rest is his share.', fee: 'Fee in yuan',
    charge: 'Charge', same: 'Send the same message again', stop: 'Stop the leader and charge',
    owed: 'Suzhou owes Zhengzhou', line: '{amount}, unpaid {rest}', transfer: 'Payment in yuan', submit: 'Chen Jing submits',
    own: 'Chen Jing approves it herself', approve: 'Zhao Lei approves', settled: 'Two clerks have paid this line in full.',
    asMaker: "Open Chen Jing's desk", asApprover: "Open Zhao Lei's desk",

    book: "Jiangsu's book", 'book.more': 'Latest entries, all accounts', his: 'His payments', 'his.more': 'In the ledger',
    open: "This month's clearing", 'open.more': '{month}, open',
    'column.time': 'UTC+8', 'column.account': 'Account', 'column.action': 'Call', 'column.amount': 'Amount', 'column.frozen': 'Frozen',
    'column.payment': 'Payment', 'owner.hers': 'Hers', 'owner.terminal': 'Terminal', 'owner.other': 'Another',
    'action.freeze': 'freeze', 'action.spend': 'spend', 'action.give_back': 'give back', 'action.unfreeze': 'unfreeze',
    noPhone: 'He needs no phone, and confirms nothing. He shows his own card.',
    aid: '{amount} from the quota', cash: '{amount} in cash', refunded: 'Refunded',
    payment: 'Details', receipt: 'Save receipt', proof: 'Check saved receipt', cancel: 'Cancel',

    start: 'She is insured in Suzhou. Her father sees a doctor in Zhengzhou',
    'start.more': "Her personal account is in Jiangsu's own book. Once she has bound him, he can pay with a part of it.",
    isBound: 'They are bound at once',
    'isBound.more': 'Her father need not confirm it. Next, she applies for a quota for him.',
    given: "Jiangsu's book has frozen {amount} yuan for him",
    'given.more': 'The bridge froze the money first, and then funded his quota in the ledger. Next, he pays at the hospital.',
    declined: 'Jiangsu declines the application', 'declined.more': 'Too little of her balance is free in the book, so nothing is frozen.',
    paid: 'Her quota pays {amount} yuan. He needs no cash',
    'paid.more': "Henan's gateway took his share from the quota, and her book spends it. Next, let a node fail.",
    partly: 'Her quota pays {amount} yuan, and he pays {cash} in cash', 'partly.more': 'The quota is used up. He pays the rest at the counter.',
    inCash: 'He pays all {cash} yuan in cash', 'inCash.more': 'He has no quota to use, so her account is unchanged.',
    late: 'The ledger was too slow, so he pays {cash} yuan in cash', 'late.more': 'Treatment never waits, and her account is unchanged. Try again.',
    twice: 'The same message gets the same answer. No money moves', 'twice.more': 'A hospital whose line has dropped may send again. Nothing is paid twice.',
    stopping: 'Stopping the leading node', 'stopping.more': 'The leader puts all payments in order. As it is killed, he pays once more.',
    stopped: "{leader}'s node has stopped. The payment waits", 'stopped.more': 'The other nodes elect a new leader. Nobody has to step in.',
    survived: "{leader}'s node failed. The payment took {seconds} seconds",
    'survived.more': "The {amount} yuan stand once in this month's clearing. Last month is closed, and Jiangsu pays it next.",
    finished: "{leader}'s node failed. The payment took {seconds} seconds",
    'finished.more': "The {amount} yuan stand once in this month's clearing. Last month is paid already, so the story ends here.",
    wait: 'The last node is not back yet', 'wait.more': 'It restarts within 15 seconds. Try again then.',
    submitted: 'Chen Jing has entered a payment of {amount} yuan',
    'submitted.more': 'Both provinces have confirmed {month}. The desk holds the payment back until a second clerk approves.',
    tooMuch: 'The ledger would refuse this amount', 'tooMuch.more': 'A payment is more than zero, and at most the unpaid {amount} yuan.',
    ownItem: 'Nobody approves her own item', 'ownItem.more': 'The desk needs a second clerk, so the payment still waits for Zhao Lei.',
    cleared: 'Two clerks have cleared {amount} yuan of {month}',
    'cleared.more': "The ledger names both of them. Her father's payments are cleared in the same way next month.",
    back: 'The hospital has cancelled the settlement', 'back.more': "The quota's part is back in her book, and stays frozen.",
    ended: 'The relation has ended', 'ended.more': 'Her book unfreezes the unused quota. Money of a cancelled settlement follows after a week.',
    refused: '{why}', 'refused.more': 'Refused: no money moves.',
    notDone: 'That was not done', 'notDone.more': 'No money has moved. Try again.',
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
