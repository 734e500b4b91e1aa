// The words for the counter's items. Every amount is the ledger's: from the forecast, and later from the result. A slip has
// nothing but what its item has stored, so that a reprint equals the original.
import { area } from '../areas.js';
import { h } from '../dom.js';
import { find } from '../server.js';
import { day, donorOf, fen, money, second, short, t, word } from '../words.js';
import { birthYearOf, maskOf } from './card.js';
import { premiumName } from './premium.js';
import { eventsOf, fieldsOf, isDone, particularsOf } from './steps.js';
import { weServe, served } from './tasks.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./api.js').Step} Step */
/** @typedef {import('./explain.js').Explanation} Explanation */
/** @typedef {(fields: import('./steps.js').Fields, step: Step, item: Item) => Explanation | Promise<Explanation>} Explainer */

/** @typedef {Pick<Api.Relation, 'relation'|'donor'|'beneficiary'|'kinship'> & Partial<Pick<Api.Relation, 'donor_area'|'beneficiary_area'>>} Parties */

/** A slip is shown without the link to the next task if the ledger needs longer than this. */
const PATIENCE_MS = 3000;

/** @type {(item: Item, relation: string) => Parties} */
const relationOf = (item, relation) => /** @type {Parties} */ ({ ...particularsOf(item, relation), relation });

/** @type {(item: Item, term: string, id?: string) => any[]|false} The id stands there only if nobody has shown a card. */
export const personRow = ({ masks }, term, id) => !!id && [t(term), masks[id] ? h('b', masks[id]) : h('code', id)];
/** @type {(term: string, amount: string) => any[]} */
export const amountRow = (term, amount) => [term, h('b', t('fact.yuan', { amount: money(amount) }))];
/** @param {{file?: string}} fields */
export const fileRow = ({ file }) => !!file && [t('form.file'), file];
/** @param {string} id */
const pageOf = id => ({ href: `#/person/${id}`, label: t('next.person') });

/** @type {(item: Item, relation: Parties, party: 'donor'|'beneficiary') => any[]|false} A relative without a card is named by the kinship. */
function partyRow(item, relation, party) {
  const other = party === 'donor' ? 'beneficiary' : 'donor';
  const code = relation[`${party}_area`];
  const kin = () => party === 'donor' ? donorOf(relation) : word('kin', relation.kinship);
  const row = !item.masks[relation[party]] && item.masks[relation[other]]
    ? [t(`fact.${party}`), t('fact.relative', { party: t(`party.${other}`), kin: kin() })]
    : personRow(item, `fact.${party}`, relation[party]);
  return row && [...row, code && [' ', h('span.marks', area(code))]];
}

/** @type {(item: Item, relation: Parties) => {facts: Explanation['facts'], persons: string[]}} What every item about a relation has. */
const about = (item, relation) => ({
  facts: [partyRow(item, relation, 'donor'), partyRow(item, relation, 'beneficiary'),
    !!relation.kinship && [t('fact.kinship'), t('fact.kinship.is', { kin: word('kin', relation.kinship) })]],
  persons: [relation.donor, relation.beneficiary].filter(Boolean),
});

/** @type {(relation: Parties) => Explanation['back']} The page of the party who is at the counter, or else the donor's. */
const partyPage = ({ donor, beneficiary }) => donor ? pageOf(served.person === beneficiary ? beneficiary : donor) : undefined;

/** @type {(relation: Parties, isActive: boolean) => Promise<Explanation['next']>} Only the donor's office sets a quota. */
async function quotaNext({ relation, donor }, isActive) {
  const patience = new Promise(done => setTimeout(done, PATIENCE_MS));
  const found = isActive && donor && await Promise.race([find(`/v1/persons/${donor}`).catch(() => null), patience]);
  return weServe(found?.person) ? [{ href: `#/person/${donor}/quota/${relation}`, label: t('task.quota') }] : [];
}

/** @param {string} key A sentence that must not be overlooked. */
const warning = key => h('strong.warning', t(key));

/** @param {Parties} relation True if the cards make a parent the younger one, or a child the older one. */
function isReversed({ donor, beneficiary, kinship }) {
  if (!birthYearOf(donor) || !birthYearOf(beneficiary)) return false;
  const yearsOlder = birthYearOf(donor) - birthYearOf(beneficiary);
  return /PARENT/.test(kinship) && yearsOlder <= 0 || /CHILD/.test(kinship) && yearsOlder >= 0;
}

/** @type {Explainer} */
async function binding(fields, step, item) {
  const isActive = eventsOf(step, 'relation_accepted').length > 0, isBound = isDone(step.result);
  // A forecast's ids are not those that the ledger will give.
  const relation = { ...fields, relation: isBound ? eventsOf(step, 'relation_proposed')[0]?.relation : '' };
  /** @param {{person: string}} event */
  const partyOf = ({ person }) => t(person === fields.donor ? 'party.donor' : 'party.beneficiary');
  const enrolled = eventsOf(step, 'person_enrolled')
    .map(one => ({ insurance: word('insurance', one.insurance), area: area(one.area), party: partyOf(one) }));
  return {
    ...about(item, relation), back: partyPage(fields), next: await quotaNext(relation, isBound && isActive),
    will: [isReversed(fields) && warning('will.bind.reversed'),
      t(isActive ? 'will.bind' : 'will.propose'), isActive && served.person === fields.beneficiary && t('will.bind.consent'),
      ...enrolled.map(values => t('will.enrol', values)),
      ...eventsOf(step, 'wallet_activated').map(one => t('will.wallet.of', { party: partyOf(one) })), isActive && t('will.bind.quota')],
    headline: t(isActive ? 'did.bind' : 'did.propose'),
    notes: [t(isActive ? 'will.bind.quota' : 'did.propose.note'), ...enrolled.map(values => t('did.enrol', values))],
  };
}

/** @type {Explainer} */
async function accepting(fields, step, item) {
  const relation = relationOf(item, fields.relation);
  return { ...about(item, relation), back: partyPage(relation), will: [t('will.bind'), t('will.bind.quota')], headline: t('did.bind'),
    notes: [t('will.bind.quota')], next: await quotaNext(relation, isDone(step.result)) };
}

/** @type {Explainer} */
function declining(fields, _, item) {
  const relation = relationOf(item, fields.relation);
  return { ...about(item, relation), back: partyPage(relation), will: [t('will.decline')], headline: t('did.decline') };
}

/** @type {(item: Item, amount: string, made?: Api.ApplicationMade) => Partial<Explanation>} What the province's book has answered so far. */
function applied({ application }, amount, made) {
  const state = application ? application.state.replace('APPLICATION_STATE_', '') : 'OPEN';
  const values = { amount, reason: application && word('declined', application.reason) };
  return { will: [t('will.apply', values), t('will.final')], headline: t(`applied.${state}`, values),
    notes: [t(`applied.${state}.note`), !!made && !application && t('applied.lapses', { time: second(made.lapses_at) })] };
}

/** @type {Explainer} */
function quota(fields, step, item) {
  const relation = relationOf(item, fields.relation), { facts, persons } = about(item, relation), amount = money(fields.amount);
  const [set] = eventsOf(step, 'quota_set'), [made] = eventsOf(step, 'application_made');
  const isApplication = !!made || !!item.application || item.state === 'applied';
  // These change with each payment, so only a preview has them.
  const { unused, waiting = '0', unused_if_funded: ifFunded } = step.forecast ? particularsOf(item, fields.relation) : {};
  return {
    persons, back: partyPage(relation),
    facts: [...facts, !!unused && amountRow(t('fact.unused.now'), unused),
      fen(waiting) > 0 && [t('fact.waiting'), h('b.warning', t('fact.yuan', { amount: money(waiting) }))],
      amountRow(t(isApplication ? 'fact.applied' : 'fact.added'), fields.amount),
      !!ifFunded && amountRow(t('fact.unused.funded'), ifFunded),
      !!set && amountRow(t('fact.unused'), set.unused), !!set && amountRow(t('fact.available'), set.available)],
    will: [t(set ? 'will.quota' : 'will.offer', { amount }), !!fields.never && t('will.never'), t('will.final')],
    headline: t(set ? 'did.quota' : 'did.offer', { amount }), notes: [t('will.final')],
    ...isApplication && applied(item, amount, made),
  };
}

/** @type {Explainer} */
function offer(fields, step, item) {
  const [accepted] = eventsOf(step, 'offer_accepted');
  if (!accepted) return { will: [], facts: [[t('field.offer'), fields.offer]] };
  const relation = relationOf(item, accepted.relation), { facts, persons } = about(item, relation), amount = money(accepted.amount);
  return { persons, back: partyPage(relation), will: [t('will.accept', { amount })], headline: t('did.quota', { amount }),
    facts: [...facts, amountRow(t('fact.added'), accepted.amount), amountRow(t('fact.unused'), accepted.unused)] };
}

/** @param {Step} step Says what becomes of the unused quota of each relation that it ends. */
function returns(step) {
  const released = eventsOf(step, 'relation_released');
  const parts = [
    ...released.flatMap(({ relation, returned, retained }) => [{ kind: 'now', relation, amount: returned, time: '' },
      ...retained ? [{ kind: 'retained', relation, amount: retained.amount, time: second(retained.until) }] : []]),
    ...eventsOf(step, 'return_delayed').map(({ relation, amount, returns_at: at }) => ({ kind: 'later', relation, amount, time: day(at) })),
  ].filter(({ amount }) => fen(amount) > 0);
  /** @param {string} relation */
  const which = relation => released.length > 1 ? t('returns.of', { number: released.findIndex(one => one.relation === relation) + 1 }) : '';
  return {
    will: parts.map(({ kind, relation, amount, time }) => which(relation) + t(`returns.${kind}`, { amount: money(amount), time })),
    facts: parts.map(({ kind, relation, amount, time }) =>
      [...amountRow(which(relation) + t(kind === 'now' ? 'fact.returned' : 'fact.returned.later'), amount), time && t('returns.at', { time })]),
    notes: [parts.some(({ kind }) => kind === 'retained') && t('returns.note')],
  };
}

/** @type {Explainer} */
function release(fields, step, item) {
  const relation = relationOf(item, fields.relation), { facts, persons } = about(item, relation), back = returns(step);
  const none = !back.will.length && t('returns.none');
  return { persons, back: partyPage(relation), facts: [...facts, ...back.facts], headline: t('did.release'), notes: [none, ...back.notes],
    will: [t('will.release'), none, ...back.will] };
}

/** @type {Explainer} */
function recall(fields, step, item) {
  const relation = relationOf(item, fields.relation), { facts, persons } = about(item, relation);
  const [reduced] = eventsOf(step, 'quota_reduced'), amount = reduced?.amount || fields.amount, values = { amount: amount && money(amount) };
  return { persons, back: partyPage(relation), will: [t('will.recall', values)], headline: t('did.recall', values),
    facts: [...facts, !!amount && amountRow(t(reduced ? 'fact.returned' : 'fact.recalled'), amount),
      !!reduced && amountRow(t('fact.unused'), reduced.unused), fileRow(fields)] };
}

/** @type {Explainer} */
function premium(fields, step, item) {
  const [paid] = eventsOf(step, 'settled'), cash = { amount: money(paid?.cash || '0.00') }, hasCash = !!paid && fen(paid.cash) > 0;
  const legs = (paid?.legs || []).map(leg => {
    const relation = relationOf(item, leg.relation), donor = donorOf(relation.kinship && relation);
    return amountRow(`${t('fact.aid', { donor })} ${item.masks[relation.donor] || ''}`, leg.amount);
  });
  return {
    persons: [fields.beneficiary], back: pageOf(fields.beneficiary),
    facts: [personRow(item, 'fact.person', fields.beneficiary), [t('premium.which'), premiumName(fields)],
      amountRow(t('fact.premium'), fields.amount), !!paid && amountRow(t('fact.own'), paid.own), ...legs,
      !!paid && amountRow(t('fact.cash'), paid.cash), !!paid && !!step.result && [t('payment.payment'), paid.payment]],
    will: [t('will.premium', { name: premiumName(fields), amount: money(fields.amount) }), t(hasCash ? 'will.cash' : 'will.cash.none', cash)],
    headline: t(hasCash ? 'did.premium.cash' : 'did.premium', cash),
  };
}

/** @type {(item: Item, id: string, key: string, facts?: Explanation['facts']) => Explanation} An item about one person. */
const ofPerson = (item, id, key, facts = []) => ({ persons: [id], back: pageOf(id), facts: [personRow(item, 'fact.person', id), ...facts],
  will: [t(`will.${key}`)], headline: t(`did.${key}`) });

/** @type {Explainer} */
function death({ person }, step, item) {
  const dated = fieldsOf(item.steps[item.steps.length - 1]), back = returns(step), count = eventsOf(step, 'relation_released').length;
  const words = ofPerson(item, person, 'death', [!!dated.day && [t('field.died'), dated.day], fileRow(dated),
    count > 0 && [t('fact.ended'), String(count)], ...back.facts]);
  const ended = eventsOf(step, 'releases_under_way').length ? t('will.death.many') : count > 0 && t('will.death.relations', { count });
  return { ...words, will: [...words.will, ended, ...back.will], notes: back.notes };
}

/** @type {Explainer} */
const revoking = (fields, _, item) => ({ ...ofPerson(item, fields.person, 'revoke', [fileRow(fields)]), notes: [t('will.revoke.relations')],
  will: [t('will.revoke'), t('will.revoke.relations'), t('will.revoke.province')] });

/** @type {(step: Step) => Element|false} Two records become one if the new id has a record already. */
const joining = step => eventsOf(step, 'id_replaced').some(one => one.joined) && warning('will.join');

/** @type {Explainer} */
const replacing = (fields, step, item) => ({
  persons: [fields.person, fields.new_id], back: pageOf(fields.person), will: [t('will.replace'), joining(step)], headline: t('did.replace'),
  facts: [personRow(item, 'fact.former', fields.person), personRow(item, 'fact.new', fields.new_id), fileRow(fields)],
});

/** @type {Explainer} */
function freeing(fields, step, item) {
  const person = fields.new_id || eventsOf(step, 'id_freed')[0]?.person;
  return { persons: [fields.id, person].filter(Boolean), back: pageOf(step.result && person || fields.id), headline: t('did.replace'),
    will: [t('will.free'), t('will.free.book'), joining(step)], notes: [t('will.free.book')],
    facts: [personRow(item, 'fact.wrong', fields.id), personRow(item, 'fact.right', person), fileRow(fields)] };
}

/** @type {Explainer} */
function parting(fields, step, item) {
  const [undone = { person: fields.person, other: '' }] = eventsOf(step, 'join_undone');
  return { ...ofPerson(item, undone.person, 'part'), persons: [undone.person, undone.other].filter(Boolean),
    will: [t('will.part'), t('will.part.money')], notes: [t('will.part.money')],
    facts: [personRow(item, 'fact.keeps', undone.person), personRow(item, 'fact.returns', undone.other), fileRow(fields)] };
}

/** @param {Item} item */
function subject(item) {
  const { person, donor, beneficiary, id, relation, offer, amount } = fieldsOf(item.steps[0]);
  const { file } = fieldsOf(item.steps[item.steps.length - 1]);
  const who = person || donor || beneficiary || id || particularsOf(item, relation).donor;
  const cards = [...new Set([who, ...Object.keys(item.masks)])].map(maskOf).filter(Boolean);
  const names = cards.length ? cards : [who ? `${t('fact.person')} ${short(who)}` : relation || offer];
  return [...names, amount && t('fact.yuan', { amount: money(amount) }), file && `${t('form.file')} ${file}`].filter(Boolean).join(t('comma'));
}

/** @type {Record<string, Explainer>} */
const explainers = {
  propose_relation: binding, enrol_and_propose: binding, accept_relation: accepting, decline_relation: declining,
  accept_offer: offer, set_quota: quota, release_relation: release, recall_import: recall, pay_premium: premium,
  activate_wallet: ({ person }, _, item) => ofPerson(item, person, 'wallet'), register_death: death, revoke_death: revoking,
  date_death: (fields, _, item) => ofPerson(item, fields.person, 'date', [[t('field.died'), fields.day], fileRow(fields)]),
  deactivate_wallet: ({ person }, _, item) => ofPerson(item, person, 'close'), replace_id: replacing, free_id: freeing, undo_join: parting,
};

/** @type {Record<string, import('./explain.js').TypeWords>} */
export const counterTypes = Object.fromEntries(Object.entries(explainers).map(([type, explainer]) =>
  [type, { subject, explain: item => explainer(fieldsOf(item.steps[0]), item.steps[0], item) }]));
