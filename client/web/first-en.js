// The frame and the first page in English. first-zh.js has the same keys.
export const en = {
  // The frame of the page.
  brand: 'Gongji', home: 'Gongji, home', pages: 'Pages',
  page: {
    nation: 'Nation', flow: 'Flow', months: 'Months', payment: 'Payment', person: 'Person', node: 'Nodes',
    proof: 'Check',
  },
  search: {
    label: 'Find', '': 'Id, amount, place', unknown: 'Not understood. ',
    examples: 'For example: 47311206-2, a reference, 486.20 yuan, October, Jiangsu Henan',
    any: 'Find the id, reference or amount {reference}', month: 'Month {id}', person: 'Person', payment: 'Payment {id}',
    reference: 'Reference {reference}', institution: 'Payments to {id}', amount: 'Payments of {id}',
  },
  here: "{name}'s node", other: '中文', dark: 'Dark', light: 'Light',
  keys: 'Keys: 1–7 pages, / find, L language, D dark', copy: 'Copy', copied: 'Copied', details: 'Details',
  remedy: 'Next', command: 'As a command',
  asOf: 'As of {time}, log index {index}',
  list: { comma: ', ', more: '{first} and {others} others' },
  comma: ', ', stop: '.',
  state: {
    '': 'State', well: 'Healthy', old: 'Older version', trouble: 'Notice', behind: 'Behind', down: 'Down',
    fault: 'Fault', differs: 'Ledger differs',
  },
  money: 'Yuan', ms: '{count} ms',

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
    BACKUP: 'The last backup is old: run gongji backup save. ',
    UNTESTED_BACKUP: 'The last full backup has not passed a test restore: run gongji backup test. ', SLOW_DISK: 'The disk is slow: check it. ',
    ARCHIVE: 'The backup service has stopped working: see its log. ',
    REPAIR: 'Damaged files were rebuilt: check the disk. ',
    HISTORY: 'Its signed history differs or is late: see gongji status. ', COPY: 'Its disk came back from a copy. ',
    NO_CANDIDATE: 'A voter is absent, and no learner can replace it: see gongji status. ',
    DAMAGE: 'Damaged files are not repaired yet: see that the other nodes run. ',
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

  // The reader's certificate.
  reader: {
    one: 'Only records that concern {name} are shown.', several: 'Only records that concern the names in your certificate are shown.',
    gap: ' ', unseen: 'There is no such person, or your certificate does not show them',
    other: 'To see it, sign in with a certificate that has the right.', home: 'To the first page', check: 'Your certificate',
    receipt: 'Save the receipt',
  },
};
