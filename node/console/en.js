// The page in English. zh.js has the same keys.
export const en = {
  // The frame of the page.
  brand: 'Gongji', home: 'Gongji, home', pages: 'Pages',
  page: {
    nation: 'Nation', flow: 'Flow', months: 'Months', payment: 'Payment', person: 'Person', node: 'Nodes',
    proof: 'Check',
  },
  search: {
    '': 'Id, amount, place', unknown: 'Not understood. ',
    examples: 'For example: 47311206-2, a reference, 486.20 yuan, October, Jiangsu Henan',
    any: 'Find the id, reference or amount {reference}', month: 'Month {id}', person: 'Person', payment: 'Payment {id}',
    reference: 'Reference {reference}', institution: 'Payments to {id}', amount: 'Payments of {id}',
  },
  here: "{name}'s node", other: '中文', dark: 'Dark', light: 'Light',
  keys: 'Keys: 1–7 pages, / find, L language, D dark', copy: 'Copy', copied: 'Copied',
  command: 'As a command',
  asOf: 'As of {time}, log index {index}',
  list: { comma: ', ', more: '{first} and {others} others' },
  comma: ', ', stop: '.',
  state: {
    '': 'State', well: 'Healthy', old: 'Older version', trouble: 'Notice', behind: 'Behind', down: 'Down',
    fault: 'Fault', differs: 'Ledger differs',
  },
  money: 'Yuan', ms: '{count} ms',
  person: {
    '': 'Person', first: '{total} yuan can be spent now',
    suspended: 'Payments are suspended',
    'suspended.more': 'Since {since}, case {file}.', deceased: 'Registered as deceased',
    'deceased.more': 'The balance can only be paid to the heirs.', order: 'Spent in this order',
    cash: 'When nothing else is left', payments: 'Payments', more: 'Earlier ones',
    given: 'Quotas for the family', another: 'Find another person', id: 'Person', insured: 'Insured in',
    insurance: 'Insurance', retired: ', retired', provisional: ', not confirmed by the agency', status: 'Status', wallet: 'Wallet', open: 'Open',
    closed: 'Not open', reserved: 'Kept for relatives', held: 'Held', outside: 'Kept by the province, which knows its balance',
    quotas: 'Quotas', uncovered: 'Stopped, because the province has not frozen enough',
    names: 'The ledger has no names and no ID numbers. Only the agency where the person is insured knows who it is.',
  },
  raw: 'As recorded',

  // Answers that are missing or old. The reasons are those of proto/gongji/v1/reason.proto.
  waiting: 'Waiting for the node',
  silent: {
    this: 'This', first: "{node}'s node does not answer", cut: "{node}'s node has lost the leader",
    never: 'It has not heard from the leader since it started. The figures below may be wrong. The page goes on asking.',
    more: 'The figures below are of {time}. The page goes on asking. Other nodes have this page, too.',
    again: " Check the node's state on its machine, then run systemctl restart gongji.",
  },
  denied: {
    '401': 'Please sign in', '403': 'This certificate does not allow this page',
    more: 'Run gongji console, and open its link.',
  },
  unformed: {
    '': "{name}'s node has no cluster yet",
    more: 'Run gongji cluster init for a new cluster. To join one, run gongji cluster add-learner there.',
    next: 'A new cluster',
  },
  refused: 'The page goes on asking.', problem: 'The node answered with error {status}',
  reason: {
    NO_LEADER: 'The cluster has no leader now', OVERLOADED: 'The node is busy',
    NODE_UNWELL: 'The node has found a fault in itself', NODE_STOPPING: 'The node is stopping',
    ANSWER_LATE: 'The query was not answered before the deadline',
  },

  // 全国
  verdict: {
    well: 'Payments are running. All {count} provinces agree', 'well.more': 'Nothing to do now.',
    uncompared: 'Payments are running', behind: '{names} {n:is|are} catching up. Payments are running',
    'behind.more':
      '{lag} entries behind. Payments do not wait, and states are compared afterwards. Nothing to do now.',
    slow: '{names} {n:is|are} {lag} entries behind and catching up. Payments do not wait. Nothing to do now.',
    trouble: '{names} {n:has|have} a notice. Payments are running', 'trouble.more': '{trouble}',
    down: '{names} {n:is|are} down. Payments are running',
    'down.more': 'Ask the operator in {names} to check and restart the node. It catches up by itself.',
    thin: 'If one more voter fails, payments stop',
    'thin.more': 'Down: {names}. Check and restart it at once; it catches up by itself.',
    few: 'Let more nodes vote: gongji cluster promote.', took: '{name} took over as leader. ',
    unfit: '{names} {n:is|are} unfit. Payments are running', halted: 'Payments have stopped', reason: '{name}: {reason}',
    electing: 'Electing a new leader',
    'electing.more': 'No answer from {names}. Payments wait, and go on within seconds. Nothing to do now.',
    leaderless: 'Payments have stopped: no leader is elected',
    'leaderless.more': 'Check the links and clocks of {names}.', voters: 'the voters',
    stopped: 'Payments have stopped: only {reachable} of {voters} voters answer',
    'stopped.more':
      "{needed} are needed. Restart {names} at once. If other provinces' pages are fine, this node is cut off.",
    differs: 'The state differs in {names}',
    'differs.more':
      'Keep the files of all nodes: the one that differs may alone have some acknowledged payments. Then run gongji audit on each.',
  },
  warning: {
    CLOCK: 'The clock is off: set it. ', CERTIFICATE: 'Renew the certificate. ',
    DISK: 'The disk is nearly full: enlarge it. ', CHECKPOINT: 'Checkpoints are slow: check the disk. ',
    BACKUP: 'The last backup is old: run gongji backup save. ', SLOW_DISK: 'The disk is slow: check it. ',
    REPAIR: 'Damaged files were rebuilt: check the disk. ',
    HISTORY: 'Its signed history differs or is late: see gongji status. ', COPY: 'Its disk came back from a copy. ',
    NO_CANDIDATE: 'A voter is absent, and no learner can replace it: see gongji status. ',
  },
  fitness: {
    REMOVED: 'It was removed from the cluster. ', BARRED: 'It does not vote until the others have confirmed its log. ',
    STARTING: 'It is starting. ', INSTALLING: 'It does not vote until it has installed the ledger. ',
    UNCALLED: 'It runs, but cannot be called: check the way to it. ',
    NOT_APPLYING: 'It applies no entries: check its disk and link. ',
    NOT_DECIDING: "It leads, but decides nothing: check the voters' disks, links and clocks. ",
    DISK_HANGS: 'Its disk does not answer. ', CUT_OFF: 'It reaches no leader that works. ',
    LEFT_BEHIND: 'The leader does not hear it, or it is far behind. ',
  },
  tile: { leader: 'Lead', behind: 'catching up', absent: 'Not taking part', others: 'Taiwan, Hong Kong and Macao are not taking part. ' },
  role: { leader: 'Leader', voter: 'Votes', learner: 'No vote', none: 'No node' },
  nation: {
    rate: 'Payments a second', now: 'now', from: '{seconds} s ago', commit: 'Time to commit', today: 'Payments today',
    refused: 'Refused in the last minute', index: 'Log index', digest: 'State digest', voters: 'Voters',
    lately: 'Recent events', amber: 'Behind, or with a warning', quiet: 'No change since this page was opened.',
    lag: '# is the state digest, + the entries behind. ', level: 'The blue level shows recent payments.',
    map: 'Placed by direction; not a map.',
  },
  margin: {
    spare: '{needed} of {voters} needed, {spare} more may fail',
    none: '{needed} of {voters} needed. One more down, and payments stop',
    lost: '{needed} of {voters} needed, only {reachable} answer',
  },
  event: {
    started: '{names}: started', down: '{names}: down', gone: '{names}: already down',
    lasts: ', for {minutes} min', fault: '{names}: stopped serving',
    differs: '{names}: state differs', behind: '{names}: falling behind', back: '{names}: back',
    level: '{names}: caught up', leads: '{names}: elected leader',
  },
  drill: { '': 'Drill: stop the leader', running: 'Drill under way' },

  // 资金流
  flow: {
    now: 'Last minute', year: 'This year', period: 'Period', first: '{when}: {total} crossed provinces',
    of: '{when}: {name} paid {paid} and got {got}', none: '{when}: nothing crossed provinces',
    'none.of': '{when}: nothing to or from {name}', today: '{count} payments today so far. ',
    most: 'The largest flow is from {from} to {to}.', between: 'Payments between provinces',
    grid: 'A small square is a pair: rows pay, columns receive', beat: '; lit when they pay',
    key:
      'Wide ends pay, pointed ends receive. Filled provinces pay more than they get; the larger, the more. Choose one to see only its own.',
    yuan: '{when}, yuan', month: 'This month so far', report: "This year's report",
  },

  // 清算
  months: {
    all: 'Months', first: 'For {when}, {name} owes {owes} and is owed {gets}',
    open: 'Not closed yet; figures still change.',
    clearing: '{total} between all provinces, {left} of it not paid yet.',
    cleared: '{total} between all provinces, all of it paid.', closing: '{when} is being closed',
    'closing.more': 'Its figures will be here in some seconds.',
    matrix: 'What 32 provinces owe one another; arrows move, Enter opens', read: 'Rows pay, columns receive',
    shade: 'Stronger colour, more yuan', list: 'As a table of {count} pairs', pair: 'Payer → payee',
    home: '{name} and the others', owes: 'Owes', gets: 'Is owed', got: 'Received', left: '{done} {paid}, left {left}',
    todo: '{count} {count:thing|things} for {name} to do', most: 'Largest payables', to: 'To {name}',
    from: 'From {name}', statement: 'Statement', files: 'Writes {file} and csv files',
  },
  line: {
    open: 'Open', none: 'Nothing owed', paid: 'Paid', due: 'To be paid', unconfirmed: 'To be confirmed',
    disputed: 'Disputed',
  },
  fund: { '': 'Prepayment fund', balance: 'Balance', of: '{balance} of {size}', used: 'Used by this month',
    none: 'The province has none, so no fund limits its payments.' },
  pair: {
    first: '{from} owes {to} {amount} for {when}', none: 'Nothing was owed in this month.',
    paid: 'Both confirmed; paid.', due: 'Both confirmed; {from} has yet to pay.',
    unconfirmed: 'Not all of it is confirmed yet.', disputed: 'Disputed: compare the details first.', back: '← All',
    owes: '{from} owes {to}', disputes: '{count} {count:line was|lines were} disputed', net: 'Net',
    pays: '{name} owes ', even: 'Both are equal', uses: 'What {name} owes, by use',
  },
  step: { closed: 'Closing', confirmed: '{name} confirms', paid: 'Payment' },
  use: {
    INSTITUTION: 'Hospitals and clinics', PHARMACY: 'Pharmacies', RESIDENT_PREMIUM: "Residents' premiums",
    CARE_PREMIUM: 'Care premiums', OTHER: 'Other services',
  },

  // 付款查询
  lookup: {
    payment: 'Find a payment',
    'payment.more': 'See who paid it, what was refunded, and how far its clearing has come.',
    'payment.missing': '{text} was not found',
    forms: 'Enter what the receipt has: the id of a payment, refund or hold, a reference or bill, an institution, or an amount.',
    latest: 'Latest payments', older: 'Older ones', 'of.text': 'Payments with {value}', 'of.institution': 'Payments to {value}',
    'of.amount': 'Payments of {value} yuan', 'of.more': 'The newest first. Choose one to see what became of it.',
    people: 'People who paid recently', person: 'Find a person',
    'person.more': 'See what can be spent now, and where it comes from.',
    'person.missing': 'The ledger has no such person', again: 'Check the id, and try again.', find: 'Find',
  },
  // The places in which a payment was not found.
  seek: {
    all: 'Looked at the personal share of all payments. ',
    shares: 'Looked at the personal share of the latest {count} payments. ',
    sums: 'Looked at the other sums of the latest {count} payments. ',
    asked: 'Looked at the references and bills of {count} {count:institution|institutions} with payments lately. ',
    add: 'For another institution, write its code first: H41010000001 {text}.',
    institution: '{institution} has no such reference, bill or amount. Check them, and try again.',
  },
  payment: {
    aid: '{amount} yuan, {part} paid by their {donor} in {city}',
    family: '{amount} yuan, {part} paid by {count} relatives', own: '{amount} yuan, {part} from their own account',
    all: 'all of it', some: '{part} of it', cash: '{amount} yuan, all of it in cash',
    reversed: '{amount} yuan, reversed', several: '{count} payments',
    'several.more': 'All have the reference {reference}. Choose one.', another: 'Find another payment',
    payment: 'Payment', institution: 'Institution', use: 'For', reference: 'Reference', bill: 'Bill',
    total: 'Whole fee', fund: 'Paid by the fund', check: 'Receipt',
  },
  // A payment of which the reader sees only what donors have paid.
  partial: {
    '': "Donors' part", paid: '{amount} yuan were paid for a relative', obstacles: 'What stood in the way of the quota',
    more: "Only the part of your donors is shown. The patient's agency has the whole bill and its receipt.",
  },
  // Why a relative did not pay, as in proto/gongji/v1/reason.proto.
  passed: {
    ACCOUNT_OUTSIDE: 'The province keeps the account itself, so only quotas pay',
    ACCOUNT_FROZEN: 'The account is frozen', AREA_CLOSED: 'An area is not open for aid between provinces',
    BALANCE_EXCEEDED: 'The account is empty', BELOW_FLOOR: 'The account has only what its area requires',
    CASE_OPEN: 'The insurance is being transferred', DIRECT_LIMIT_REACHED: 'The limits of the aid are used up',
    DIRECT_NOT_ALLOWED: 'The province does not allow direct aid', DONOR_NOT_ELIGIBLE: 'They have no employee insurance',
    FUND_EXCEEDED: "Their province's prepayment fund is used up", INSURANCE_STOPPED: 'The insurance is stopped',
    IN_ARREARS: 'The insurance is in arrears', INSURANCE_TERMINATED: 'The insurance has ended',
    QUOTA_EXPIRED: 'The quota has expired', QUOTA_USED_UP: 'The quota is used up',
    PERSON_DECEASED: 'They have died', PERSON_SUSPENDED: 'They are suspended',
    QUOTA_CLOSED: "The patient's area does not let quotas pay here", RELEASE_UNDER_WAY: 'The relation is ending',
    QUOTA_UNCOVERED: 'Their province has not frozen enough for the quota',
    WALLET_INACTIVE: 'The wallet is not active', MONEY_RETAINED: 'A cancellation waits for its answer',
  },
  occasion: {
    INSTITUTION: 'For treatment at a hospital or clinic in {area}', PHARMACY: 'At a pharmacy in {area}',
    RESIDENT_PREMIUM: "The residents' premium of {year}, paid to {area}",
    CARE_PREMIUM: 'The care premium of {year}, paid to {area}', OTHER: 'For a service in {area}',
    refunded: '. {amount} yuan were refunded later.',
  },
  part: {
    own: 'Own account', quota: 'Quota from a {donor}', direct: 'Account of a {donor}', cash: 'Cash',
    counter: 'At the counter', refunded: ', {amount} refunded', back: '{amount} refunded', reversed: 'Reversed',
  },
  life: {
    '': 'What happened', hold: 'Money held', paid: 'Paid', order: '{parts}', then: ', then ',
    refund: '{amount} refunded', reversed: 'Reversed: it has no effect any more',
    open: 'To be cleared when {month} is closed', clearing: 'Counted in the clearing of {month}',
    owes: '{payer} owes {payee} {amount} yuan', confirmed: 'Both provinces confirmed',
    unconfirmed: 'Both provinces have yet to confirm', due: '{payer} has yet to pay',
    settled: '{payer} has paid for {month}', next: 'Next', place: 'Place in the log',
  },
  hold: {
    HELD: '{amount} yuan are held, not paid yet', until: 'The institution must confirm by {until}, or it goes back.',
    VOIDED: 'The hold was released', ended: '{amount} yuan went back; nothing was paid.',
    TIMED_OUT: 'The hold has expired',
  },

  // 个人查询
  kin: {
    UNSPECIFIED: 'relative', SPOUSE: 'spouse', PARENT: 'parent', CHILD: 'child', SIBLING: 'sibling',
    PATERNAL_GRANDPARENT: 'grandparent', MATERNAL_GRANDPARENT: 'grandparent', SONS_CHILD: 'grandchild',
    DAUGHTERS_CHILD: 'grandchild',
  },
  quota: {
    parts: '{limit} in all, {used} used', held: ', {held} held', direct: 'Paid directly',
  },
  insurance: { EMPLOYEE: "Employees'", RESIDENT: "Residents'" },
  insured: {
    NORMAL: 'Insured', STOPPED: 'Stopped', ARREARS: 'In arrears', FROZEN: 'Frozen', TERMINATED: 'Terminated',
    DECEASED: 'Deceased',
  },
  column: {
    time: 'Time', place: 'Where', institution: 'Institution', amount: 'Amount', own: 'Own', family: 'Family',
    cash: 'Cash', province: 'Province', role: 'Role', lag: 'Lag', version: 'Version',
  },

  // 节点
  node: {
    well: '{name} is healthy', 'well.more': 'Nothing to do now.', old: '{name} is healthy, with an older version',
    'old.more':
      'It runs {version}, the newest node {newest}. Put the new program in place and restart; payments go on.',
    trouble: '{name} serves, and has a notice', 'trouble.more': '{trouble}',
    behind: '{name} is {lag} entries behind and catching up',
    'behind.soon': '{name} is {lag} entries behind, about {minutes} min',
    'behind.more': 'Payments do not wait for it. If it lasts an hour, check its link and disk.',
    down: '{name} does not answer', unfit: '{name} runs, but is unfit',
    'down.more': 'On its machine, check its state, then run systemctl restart gongji. It catches up by itself.',
    fault: '{name} has stopped serving',
    'fault.more': 'It is stopping, or has found a fault in itself. Its log has the reason. {trouble}',
    differs: "{name}'s state is not that of most provinces",
    'differs.more': 'Keep its files: it may alone have some acknowledged payments.', none: 'There is no such node',
    'none.more': 'The cluster has {count} nodes, all of them below.', next: 'Next', log: 'Log',
    kept: 'Kept from {index}', snapshot: 'Snapshot {index}', checkpoint: 'Checkpoint {index}',
    applied: 'Applied {index}', lag: 'Behind the leader', entries: '{shown} {count:entry|entries}', id: 'Node id',
    api: 'Address', clock: 'Clock', started: 'Up for', days: '{days} {days:day|days}', today: 'less than a day',
  },

  // 查验
  proof: {
    '': 'Is a receipt true?',
    more: 'A receipt file (.tlog-proof) has the signatures of the provinces, and needs no trust in a node.',
    signed: 'Choose a file, and check its signatures', paper: 'On paper only',
    compare: 'Find the payment, and compare the amounts',
  },

  // The reader's certificate.
  reader: {
    one: 'Only records that concern {name} are shown.', several: 'Only records that concern the names in your certificate are shown.',
    gap: ' ', unseen: 'There is no such person, or your certificate does not show them',
    other: 'To see it, sign in with a certificate that has the right.', home: 'To the first page', check: 'Your certificate',
    receipt: 'Save the receipt',
  },
  // The payments of a day.
  daily: {
    '': 'List by day and state', of: 'Payments of {day}', day: 'Day', all: 'All states', show: 'Show', save: 'Save as csv',
    none: 'There is no such payment on this day.', share: 'Personal share', aid: 'Mutual aid', refunded: 'Refunded',
    reconcile: 'To reconcile',
    PAID: 'Paid', PARTLY_REFUNDED: 'Partly refunded', REFUNDED: 'Fully refunded', REVERSED: 'Reversed',
  },
  refund: {
    undone: 'A refund of {amount} was reversed', less: 'After refunds, {payer} owes {payee} {amount} yuan less',
    missing: 'Earlier refunds are not listed',
    'missing.more': 'They count in the months in which they were made. The amounts below leave them out.',
  },
  advanced: 'The prepayment fund has advanced {advanced} of it. That goes back to the fund, not to the payee; {refilled} is back.',
  dispute: {
    '': 'Disputed by {name} on {day}: {reason}, case {file}', SUM_DIFFERS: 'the sum differs',
    SETTLEMENT_UNKNOWN: 'a settlement is unknown', COUNTED_TWICE: 'counted twice', OTHER: 'another reason',
  },
  // The page of a person.
  overview: {
    in: 'For a bill of an institution in {area}.', at: 'For a bill of {institution} in {area}.',
    barred: ' {count} other {count:source|sources} cannot pay; the reasons are below.',
    nothing: ' They have no account of their own, and no relation.', refused: 'No bill can be paid now. {why}',
    place: 'For a bill of this institution', code: 'Enter the 12 characters of its code',
    identity: 'Do not enter identity numbers here: the ledger has none. gongji query overview finds the id for a number.',
    short: 'This is a short form: enter the whole id', available: 'Available in the account', returning: 'Returns on {day}',
    credited: 'All credits', debited: 'All debits', paid_out: 'All payouts', relation: 'relation',
    direct: 'Direct aid, {used} used so far', until: ', valid until {time}', returned: ', {amount} returned to the donor',
    unused: '{amount} unused', to: 'To a {kin}', from: 'From a {kin}', cash: 'Why {cash} was paid in cash',
    unpaid: 'No bill or premium of their own yet.', aid: 'Paid for relatives', proposed: 'Relations that are not accepted yet',
    'ended.received': 'Ended relations, as beneficiary', 'ended.given': 'Ended relations, as donor', grants: 'Added to quotas',
    used: '{used} used', stopped: 'It cannot pay now. {why}',
  },
  obstacle: {
    '': '{who}: {why}', NO_OWN_MONEY: 'The own account has no money left, or was not chosen', NO_QUOTA: 'There is no quota to pay from',
    NOT_ACCEPTED: 'The relation was not accepted', ENDED: 'The relation ended on {day} ({cause})',
    NO_RELATION: 'No relative gives money', INSTITUTION_UNKNOWN: 'The institution is not registered',
    INSTITUTION_CLOSED: 'The institution does not accept the wallet', INSTITUTION_SUSPENDED: 'The institution is suspended',
    skipped: 'Relatives who were passed over', ask: "The patient's agency can tell of other reasons.",
  },
  relation: { PROPOSED: 'Not accepted yet', CLOSED: 'Closed on {day}, never accepted', RELEASED: 'Ended on {day} ({cause})' },
  cause: {
    DONOR: 'by the donor', BENEFICIARY: 'by the beneficiary', TRANSFER: 'a party transferred the insurance',
    TERMINATION: "a party's insurance ended", DEATH: 'a party died', INSURANCE_CHANGE: 'a party changed the kind of insurance',
    CHANGEOVER: 'the province now keeps the accounts itself',
  },
  application: {
    '': 'Applications for quota', OPEN: 'Waits for the province', FUNDED: 'Funded', DECLINED: 'Declined: {reason}', LAPSED: 'Lapsed',
  },
  declined: {
    BALANCE_EXCEEDED: 'the balance is too low', BELOW_FLOOR: 'too little would stay in the account',
    ACCOUNT_UNKNOWN: 'there is no such account', ACCOUNT_BLOCKED: 'the account is blocked', OTHER: 'another reason',
  },
  booking: {
    '': 'Credits and debits (credits without a reference are only in the total)', CREDIT: 'Credit: {why}',
    FUNDING: 'Frozen by the province for a quota', DEBIT: 'Debit: {why}', CONTRIBUTION: 'contribution',
    OPENING_BALANCE: 'opening balance', INTEREST: 'interest', CORRECTION: 'correction',
    SPENT_AT_HOME: "spent through the province's platform", RETURNED: "returned to the province's book",
  },
};
