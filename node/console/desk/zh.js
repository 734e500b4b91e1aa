// The desk in Chinese. en.js has the same keys. A text of ../zh.js that stands here, too, is replaced.
export const zh = {
  // The frame of the page.
  brand: '共济经办台', home: '共济经办台，首页',
  page: { counter: '窗口', month: '月结', inbox: '待复核', mine: '我的业务', item: '业务单', person: '参保人' },
  search: { '': '身份证号、结算号', examples: '例如：身份证号码、47311206-2、单据号、486.20 元' },
  waiting: '正在办理，请稍候',
  silent: { first: '无法连接经办台' },
  denied: { '401': '尚未登录，或登录已过期', '403': '当前岗位无权查看此页面' },
  reader: {
    several: '仅显示与本单位有关的记录。', unseen: '该参保人未登记，或不在本单位的查看范围内',
    other: '如因工作需要，请联系本单位系统管理员调整岗位。',
  },
  overview: { identity: '也可输入身份证号码，按回车键查询参保人。' },
  desk: { nation: '国家', province: '{name}省级', clerk: '{name}（{login}）', failed: '系统未能处理，请稍后重试；如仍不成功，请联系系统管理员' },
  job: { viewer: '查询', counter: '窗口经办', finance: '财务', approver: '复核' },
  trouble: {
    signin: '请通过本单位的统一登录入口登录，或插入个人数字证书后重新打开浏览器。', reload: '重新加载',
    unknown: '该账号尚未开通经办台', 'unknown.more': '请联系本单位系统管理员，登记所属统筹区和岗位。', ledger: '账本暂时无法应答',
    wait: '页面将自动重试。已提交的业务不会丢失，也不会重复办理。如长时间未恢复，请联系系统管理员。',
  },

  // Forms.
  form: {
    optional: '选填', empty: '请填写{label}。', unchosen: '请选择一项。', choose: '请选择',
    amount: '请填写以元为单位的金额，最多两位小数，例如 200 或 200.50。', zero: '金额须大于零。',
    day: '日期无法识别，请按 2026-10-03 的格式填写。', 'day.hint': '例如 2026-10-03 或 20261003',
    file: '案号', 'file.hint': '本单位的案号或文号，例如 YB-2026-12。请勿填写姓名或证件号码。',
    note: '备注', 'note.hint': '仅保存在经办台。请勿填写姓名或证件号码。', other: '查看该业务单',
    check: '下一步', cancel: '取消', confirm: '确认办理', submit: '提交复核', will: '办理内容，请核对',
    once: '尚未办理。确认后立即生效。', eyes: '尚未办理。本业务须双人复核，复核通过后生效。',
  },
  hint: { at_most: '最多可填 {amount} 元', exactly: '应为 {amount} 元', missing: '还差 {amount} 元', from: '{day} 起可以办理' },
  // Refusals whose words in the catalogue are meant for programs, or for another situation.
  refusal: {
    CHECK_DIGIT: '号码的校验位不符，可能输错了一位。请对照证件重新输入。', BIRTH_DATE: '号码中的出生日期无效。请对照证件重新输入。',
    FORM: '居民身份证号码应为 18 位（旧证 15 位）。其他证件请先选择证件类型。',
    SAME_PERSON: '这是参保人本人的证件号码，请填写亲属的证件号码。', DATE_IN_FUTURE: '日期不能晚于今天。',
    NOT_PERMITTED: '本单位无权办理此项业务，请到有关参保人的参保地经办机构办理。',
    WALLET_INACTIVE: '有关参保人的医保钱包未开通，请先由其参保地经办机构或本人开通。',
    ID_IN_USE: '该号码正在使用，请填写正确的证件号码。', AREA_UNKNOWN: '该统筹区尚未接入，请核对参保地。',
    BALANCE_EXCEEDED: '共济人的账户可用余额不足。', QUOTA_EXCEEDED: '超过未使用的额度。',
  },

  // 窗口
  counter: {
    title: '查询参保人', more: '请输入或读取证件号码，按回车键。', find: '查询',
    private: '证件号码仅用于在经办台换算参保人编号，不写入账本，也不保存。',
  },
  card: {
    number: '证件号码', type: '证件类型', code: '证件类型代码', 'code.hint': '与医保信息平台登记的代码一致。',
    'code.wrong': '证件类型代码为 1 至 6 位数字。', odd: '已与证件原件核对，号码确实如此，按此号码办理',
    keyless: '本经办台不受理证件号码，请输入完整的参保人编号。',
  },
  document: { '01': '居民身份证', 990201: '出生医学证明', other: '其他证件' },
  stranger: {
    title: '未查到该参保人', card: '证件号码 {number}', again: '重新输入证件号码',
    typo: '请核对证件类型和号码。参保人更换过证件的，请用原证件查询。',
    elsewhere: '此处只能查到{office}的参保人。在其他地区参保的，请到参保地办理；如需为其共济，请查询本地参保的亲属，再绑定此人。',
    bind: '在本地参保但账本尚未登记的，可直接绑定亲属，同时登记参保信息。', new: '参保信息也可能尚未登记到账本。',
  },
  task: {
    '': '办理业务', bind: '绑定亲属', accept: '接受申请', decline: '拒绝或撤回申请', offer: '确认额度', quota: '设置额度',
    release: '解除共济', wallet: '开通钱包', premium: '缴纳保费', recall: '收回误设额度', death: '登记死亡', date: '更正死亡日期',
    revoke: '撤销死亡登记', correct: '更正证件号码',
    waiting: '{maker}已提交“{what}”，待复核，尚未生效。',
    'recall.intro': '仅用于更正录入错误。未使用的额度退回共济人，共济关系保留。', 'revoke.intro': '仅用于参保人被误登记死亡的情形。',
  },
  field: {
    relative: '用亲属的证件号码选择或核对', 'relative.none': '以上共济关系中没有该亲属。', 'relative.other': '所选共济关系与证件号码不是同一位亲属。',
    relation: '共济关系', quota: '增加额度（元）', 'quota.inside': '账户可用余额 {amount} 元。',
    'quota.outside': '账户由本省记账，余额是否足够由本省账簿核定。', recall: '收回金额（元）', offer: '待确认额度编号', died: '死亡日期',
  },
  bind: {
    direction: '共济方向', gives: '本人共济给亲属', gets: '亲属共济给本人', card: '亲属的证件号码', kinship: '该亲属是本人的',
    area: '参保地', 'area.hint': '可直接键入六位医保区划代码。', 'self.insured': '本人的参保信息', 'relative.insured': '亲属的参保信息',
    'self.unknown': '账本尚未登记本人。请按全国医保信息平台的记录填写险种和参保地。',
    'relative.unknown': '账本尚未登记该亲属。请核对证件号码，再按全国医保信息平台的记录填写险种和参保地。',
  },
  premium: {
    which: '缴费项目', RESIDENT: '{year} 年居民医保费', CARE: '{year} 年长护险费', tariff: '缴费标准 {amount} 元',
    any: '未设固定缴费标准，请填写金额', amount: '缴费金额（元）', none: '该参保人今明两年均无可在此缴纳的保费。',
  },
  correct: {
    kind: '更正原因', card: '正确的（新）证件号码', same: '与现有号码相同，无需更正。',
    new: '更换了证件，或同一人有两个号码', 'new.hint': '原号码确属本人，今后两个号码均可查到本人。',
    wrong: '现有号码登记错误', 'wrong.hint': '错误号码可能属于他人，今后不再指向本人。',
    former: '曾用号码不属于本人', 'former.hint': '现有号码正确，仅释放错误的曾用号码。', 'former.card': '错误的曾用号码',
    'former.not': '该号码不是此参保人的曾用号码。', join: '两人被误合并为一人', 'join.hint': '撤销最近一次合并，恢复为两条记录。',
  },

  // An item in words.
  verb: {
    propose_relation: '绑定亲属', enrol_and_propose: '绑定亲属', accept_relation: '接受共济申请', decline_relation: '拒绝或撤回共济申请',
    accept_offer: '确认额度', activate_wallet: '开通医保钱包', set_quota: '设置额度', release_relation: '解除共济关系',
    pay_premium: '缴纳保费', recall_import: '收回误设额度', register_death: '登记死亡', date_death: '更正死亡日期',
    revoke_death: '撤销死亡登记', replace_id: '变更证件号码', free_id: '更正错误号码', undo_join: '撤销参保人合并',
  },
  fact: {
    person: '参保人', donor: '共济人', beneficiary: '被共济人', kinship: '亲属关系', 'kinship.is': '被共济人是共济人的{kin}',
    yuan: '{amount} 元', added: '本次增加额度', applied: '申请额度', unused: '办理后未使用额度', available: '办理后账户可用余额',
    returned: '退回共济人', 'returned.later': '{day} 退回共济人', premium: '保费', own: '本人账户支付', aid: '{donor}共济支付',
    cash: '现金支付', ended: '解除共济关系数', former: '原号码', new: '新号码', wrong: '错误号码', right: '正确号码',
    keeps: '保留资金的参保人', returns: '恢复的参保人',
  },
  will: {
    bind: '共济关系立即生效。', 'bind.quota': '共济人设置额度后，被共济人方可使用。', wallets: '尚未开通的医保钱包同时开通。',
    'bind.reversed': '注意：按证件号码中的出生年份，双方的长幼与所选亲属关系不符。请核对是否选反。',
    'bind.consent': '本单位同时代共济人办理，请确认已取得其同意。',
    propose: '向共济人发出申请，经其本人或其参保地经办机构接受后生效。',
    enrol: '{party}将登记为{area}的{insurance}参保人，待参保地确认。', decline: '该申请即告结束，不建立共济关系。',
    quota: '从共济人的个人账户冻结 {amount} 元，被共济人立即可用。', offer: '从共济人的个人账户冻结 {amount} 元，被共济人确认后可用。',
    apply: '向本省账簿申请冻结 {amount} 元，落实后被共济人方可使用。', accept: '{amount} 元计入额度，被共济人立即可用。',
    final: '额度未使用的部分在解除共济关系时退回。', never: '该额度已过有效期，本次改为长期有效。',
    release: '共济关系立即解除，被共济人不能再使用该关系支付。', return: '未使用的额度 {amount} 元退回共济人。',
    'return.later': '未使用的额度 {amount} 元于 {day} 退回共济人。', 'return.none': '没有需要退回的额度。',
    recall: '收回未使用的额度 {amount} 元，退回共济人。共济关系保留。', wallet: '开通医保钱包。此后本人可用个人账户和亲属的额度支付。',
    premium: '缴纳 {name} {amount} 元。', cash: '须向参保人收取现金 {amount} 元。', 'cash.none': '无需收取现金。',
    death: '登记该参保人死亡。其个人账户（如有）同时冻结。', 'death.relations': '同时解除 {count} 个共济关系；即使撤销死亡登记，也不会恢复。',
    'death.many': '其全部共济关系将分批解除；即使撤销死亡登记，也不会恢复。', date: '更正已登记的死亡日期。',
    revoke: '撤销死亡登记，恢复原参保状态和个人账户。', 'revoke.relations': '已解除的共济关系不会恢复，须重新绑定。',
    'revoke.province': '本业务由省级复核人复核。', replace: '改用新号码。账户、共济关系和记录不变，原号码仍可查到本人。',
    join: '注意：新号码已有参保记录，两条记录将合并为一人。请确认确为同一人。',
    free: '错误号码不再指向本人，其真正的持有人可以登记。本人的账户、共济关系和记录不变。',
    part: '撤销最近一次合并，两人各自恢复原有的号码和参保信息。', 'part.money': '恢复的参保人账户为空；全部资金及合并后办理的业务留在另一人名下。',
  },
  did: {
    bind: '共济关系已建立', propose: '申请已发出，待共济人接受', 'propose.note': '共济人接受并设置额度后，被共济人方可使用。',
    enrol: '{party}已登记为{area}的{insurance}参保人，待参保地确认。', decline: '共济申请已结束', quota: '额度已增加 {amount} 元',
    offer: '已冻结 {amount} 元，待被共济人确认', release: '共济关系已解除', recall: '已收回额度 {amount} 元', wallet: '医保钱包已开通',
    premium: '保费已缴纳，无需现金', 'premium.cash': '缴费已办理，应收现金 {amount} 元', death: '死亡已登记', date: '死亡日期已更正',
    revoke: '死亡登记已撤销', replace: '证件号码已更正', part: '合并已撤销',
  },
  applied: {
    OPEN: '已申请额度 {amount} 元，待本省账簿落实', 'OPEN.note': '落实前不能使用。{time} 前仍未落实的，申请失效。',
    FUNDED: '额度 {amount} 元已落实', 'FUNDED.note': '本省账簿已冻结该笔资金。额度未使用的部分在解除共济关系时退回。',
    DECLINED: '额度申请被本省账簿驳回：{reason}', 'DECLINED.note': '额度未增加，未冻结资金。',
    LAPSED: '额度申请已失效', 'LAPSED.note': '额度未增加。如仍需要，请重新设置。',
  },

  // 业务单
  stage: {
    draft: '未提交', waiting: '待复核', unknown: '结果未知', done: '已办理', refused: '未能办理', partly_done: '部分办理',
    rejected: '已退回', withdrawn: '已撤回', outdated: '已失效',
  },
  item: {
    draft: '{what}：尚未提交', 'draft.more': '本业务尚未办理。{why}', waiting: '{what}：待复核',
    'waiting.more': '复核通过后生效。可先办理其他业务，稍后在“我的业务”中查看结果。', 'review.more': '请对照申请材料核对以下内容。复核通过后立即生效。',
    'own.more': '本人经办的业务不能由本人复核，须由另一位复核人办理。', unknown: '{what}：结果未知，正在核实',
    'unknown.more': '可能已经办理，请勿重新办理，也暂勿收取现金。核实后本页自动显示结果。', done: '{what}：已办理',
    refused: '{what}：未能办理', 'refused.more': '{why}账本未作任何变更。', partly_done: '{what}：{count} 项中已办理 {done} 项',
    'partly_done.more': '其余未能办理：{why}', rejected: '{what}：已退回', 'rejected.more': '{checker}已退回本业务，未办理。请按退回原因改正后重新办理。',
    withdrawn: '{what}：已撤回', 'withdrawn.more': '经办人已撤回本业务，未办理。', outdated: '{what}：已失效',
    'outdated.records.more': '有关记录在经办人核对之后发生了变化，本业务未办理。如仍需要，请按最新情况重新办理。',
    'outdated.age.more': '等待时间过长，本业务未办理。如仍需要，请重新办理。',
    'outdated.maker.more': '经办人已调离该岗位，本业务未办理。如仍需要，请由在岗人员重新办理。', lost: '{what}：结果无法自动核实',
    'lost.more': '经办台与账本的连接中断过久。请先查看有关记录，确认是否已经办理，并告知系统管理员。',
    missing: '未找到该业务单', 'missing.more': '该业务单不存在、已过保存期限，或不属于本单位。', record: '经办记录', asked: '申请内容',
    exactly: '将发送至账本的原文（{count} 条）', sent: '业务原文（{count} 条）', approve: '复核通过', reject: '退回', why: '退回原因',
    withdraw: '撤回', compare: '比对', 'compare.title': '比对申请材料上的证件号码', 'compare.yes': '✓ 与 {id}… 一致',
    'compare.no': '该号码与本业务的参保人不一致。',
  },
  slip: {
    scheme: '职工基本医疗保险个人账户共济', title: '业务回执：{what}', outcome: '办理结果', office: '经办机构', maker: '经办人',
    made: '经办时间', checker: '复核人', checked: '复核时间', decision: '交易位置', many: '{first} 至 {last}，共 {count} 条',
    item: '业务单号', sign: '申请人签字', stamp: '经办机构盖章', 'sign.maker': '经办人签字', 'sign.checker': '复核人签字', print: '打印回执',
  },
  next: { counter: '下一位', inbox: '返回待复核', person: '查看参保人' },
  list: {
    what: '业务', own: '待他人复核', others: '待省级复核', inbox: '{count} 项业务待复核', 'inbox.none': '没有待您复核的业务',
    'inbox.more': '清算、死亡登记和各项更正须双人复核，按提交先后排列。', mine: '{count} 项业务尚未办结', 'mine.closed': '业务均已办结',
    'mine.none': '尚无业务记录', 'mine.more': '本人最近提交的业务，可查看结果或补打回执。刚才中断的业务如未列出，即未提交。',
  },
};
