// The words for the counter's items. Every amount is the ledger's: from the forecast, and later from the result.
import { area } from '../areas.js';
import { h } from '../dom.js';
import { get } from '../server.js';
import { day, donorOf, fen, money, second, short, sum, t, word, yuan } from '../words.js';
import { birthYearOf, maskOf } from './card.js';
import { premiumName } from './premium.js';
import { eventsOf, fieldsOf } from './steps.js';
import { weServe, served } from './tasks.js';

/** @typedef {import('./api.js').Step} Step */
/** @typedef {import('./explain.js').Explanation} Explanation */
/** @typedef {(fields: import('./steps.js').Fields, step: Step, steps: Step[]) => Explanation | Promise<Explanation>} Explainer */

/** @typedef {Pick<Api.Relation, 'relation'|'donor'|'beneficiary'|'kinship'>} Parties */

/** An item is shown without a record for which the ledger needs longer than this. */
export const PATIENCE_MS = 3000;

/** @type {<Path extends string>(path: Path) => Promise<Partial<Api.AnswerTo<Path>>>} Empty if the ledger does not answer. */
export const lookUp = path => /** @type {Promise<any>} */ (Promise.race([get(path).catch(() => ({})), new Promise(done => setTimeout(done, PATIENCE_MS, {}))]));

/** @type {Map<string, Api.Relation>} Only the parties and the kinship are read from these, which hardly ever change. */
const relations = new Map();

/** @param {string} id */
async function relationOf(id) {
  const relation = relations.get(id) || (await lookUp(`/v1/relations/${id}`)).relation;
  if (relation) relations.set(id, relation);
  return /** @type {Api.Relation} */ (relation || { relation: id });
}

/** @type {(term: string, id?: string) => any[]|false} */
export const personRow = (term, id) => !!id && [t(term), maskOf(id) && h('b.mask', maskOf(id)), ' ', h('code', id)];
/** @type {(term: string, amount: string) => any[]} */
export const amountRow = (term, amount) => [term, h('b', t('fact.yuan', { amount: money(amount) }))];
/** @param {{file?: string}} fields */
export const fileRow = ({ file }) => !!file && [t('form.file'), file];
/** @param {string} id */
const pageOf = id => ({ href: `#/person/${id}`, label: t('next.person') });

/** @param {Parties} relation The facts that every item about a relation has. */
const about = ({ relation, donor, beneficiary, kinship }) => ({
  facts: [personRow('fact.donor', donor), personRow('fact.beneficiary', beneficiary),
    !!kinship && [t('fact.kinship'), t('fact.kinship.is', { kin: word('kin', kinship) })], !!relation && [t('fact.relation'), relation]],
  persons: [donor, beneficiary].filter(Boolean),
});

/** @type {(relation: Parties) => Explanation['back']} The page of the party who is at the counter, or else the donor's. */
const partyPage = ({ donor, beneficiary }) => donor ? pageOf(served.person === beneficiary ? beneficiary : donor) : undefined;

/** @type {(relation: Parties, isActive: boolean) => Promise<Explanation['next']>} Only the donor's office sets a quota. */
async function quotaNext({ relation, donor }, isActive) {
  const isOurDonor = isActive && donor && weServe((await lookUp(`/v1/persons/${donor}`)).person);
  return isOurDonor ? [{ href: `#/person/${donor}/quota/${relation}`, label: t('task.quota') }] : [];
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
async function binding(fields, step) {
  const isActive = eventsOf(step, 'relation_accepted').length > 0, isDone = step.result?.outcome === 'OUTCOME_DONE';
  // A forecast's ids are not those that the ledger will give.
  const relation = { ...fields, relation: isDone ? eventsOf(step, 'relation_proposed')[0]?.relation : '' };
  const enrolled = eventsOf(step, 'person_enrolled').map(one => ({ insurance: word('insurance', one.insurance), area: area(one.area),
    party: t(one.person === fields.donor ? 'fact.donor' : 'fact.beneficiary').toLowerCase() }));
  return {
    ...about(relation), back: partyPage(fields), next: await quotaNext(relation, isDone && isActive),
    will: [isReversed(fields) && warning('will.bind.reversed'),
      t(isActive ? 'will.bind' : 'will.propose'), isActive && served.person === fields.beneficiary && t('will.bind.consent'),
      ...enrolled.map(values => t('will.enrol', values)),
      eventsOf(step, 'wallet_activated').length > 0 && t('will.wallets'), isActive && t('will.bind.quota')],
    headline: t(isActive ? 'did.bind' : 'did.propose'),
    notes: [t(isActive ? 'will.bind.quota' : 'did.propose.note'), ...enrolled.map(values => t('did.enrol', values))],
  };
}

/** @type {Explainer} */
async function accepting(fields, step) {
  const relation = await relationOf(fields.relation);
  return { ...about(relation), back: partyPage(relation), will: [t('will.bind'), t('will.bind.quota')], headline: t('did.bind'),
    notes: [t('will.bind.quota')], next: await quotaNext(relation, step.result?.outcome === 'OUTCOME_DONE') };
}

/** @type {Explainer} */
async function declining(fields) {
  const relation = await relationOf(fields.relation);
  return { ...about(relation), back: partyPage(relation), will: [t('will.decline')], headline: t('did.decline') };
}

/** @type {(made: Api.ApplicationMade, isDone: boolean) => Promise<Partial<Explanation>>} What the province's book has answered so far. */
async function application(made, isDone) {
  const found = isDone && (await lookUp(`/v1/applications/${made.application}`)).application;
  const state = found ? found.state.replace('APPLICATION_STATE_', '') : 'OPEN';
  const values = { amount: money(made.amount), time: second(made.lapses_at), reason: found && word('declined', found.reason) };
  return { will: [t('will.apply', values), t('will.final')], headline: t(`applied.${state}`, values),
    notes: [t(`applied.${state}.note`, values)], isPending: state === 'OPEN', isInVain: state === 'DECLINED' || state === 'LAPSED' };
}

/** @type {Explainer} */
async function quota(fields, step) {
  const relation = await relationOf(fields.relation), { facts, persons } = about(relation), amount = money(fields.amount);
  const [set] = eventsOf(step, 'quota_set'), [made] = eventsOf(step, 'application_made');
  return {
    persons, back: partyPage(relation),
    facts: [...facts, amountRow(t(made ? 'fact.applied' : 'fact.added'), fields.amount), !!set && amountRow(t('fact.unused'), set.unused),
      !!set && amountRow(t('fact.available'), set.available)],
    will: [t(set ? 'will.quota' : 'will.offer', { amount }), !!fields.never && t('will.never'), t('will.final')],
    headline: t(set ? 'did.quota' : 'did.offer', { amount }), notes: [t('will.final')],
    ...made && await application(made, !!step.result),
  };
}

/** @type {Explainer} */
async function offer(fields, step) {
  const [accepted] = eventsOf(step, 'offer_accepted');
  if (!accepted) return { will: [], facts: [[t('field.offer'), fields.offer]] };
  const relation = await relationOf(accepted.relation), { facts, persons } = about(relation), amount = money(accepted.amount);
  return { persons, back: partyPage(relation), will: [t('will.accept', { amount })], headline: t('did.quota', { amount }),
    facts: [...facts, amountRow(t('fact.added'), accepted.amount), amountRow(t('fact.unused'), accepted.unused)] };
}

/** @param {Step} step Says what becomes of the unused quotas of the relations that it ends. */
function returns(step) {
  // The notes of a release name the part that is retained.
  const atOnce = sum(eventsOf(step, 'relation_released').map(one => ({ amount: fen(one.returned) + fen(one.retained?.amount ?? '0.00') })));
  const later = eventsOf(step, 'return_delayed').map(one => ({ amount: money(one.amount), day: day(one.returns_at) }));
  return {
    will: [atOnce > 0 && t('will.return', { amount: yuan(atOnce) }), ...later.map(values => t('will.return.later', values))],
    facts: [atOnce > 0 && [t('fact.returned'), h('b', t('fact.yuan', { amount: yuan(atOnce) }))],
      ...later.map(values => [t('fact.returned.later', values), h('b', t('fact.yuan', values))])],
  };
}

/** @type {Explainer} */
async function release(fields, step) {
  const relation = await relationOf(fields.relation), { facts, persons } = about(relation), back = returns(step);
  const retained = relation.donor && (await lookUp(`/v1/persons/${relation.donor}`)).person?.retained || [];
  const notes = retained.filter(one => one.relation === fields.relation)
    .map(one => t('will.retained', { amount: money(one.amount), time: second(one.returns_at) }));
  return { persons, back: partyPage(relation), facts: [...facts, ...back.facts], headline: t('did.release'), notes,
    will: [t('will.release'), ...back.will.some(Boolean) ? back.will : [t('will.return.none')], ...notes] };
}

/** @type {Explainer} */
async function recall(fields, step) {
  const relation = await relationOf(fields.relation), { facts, persons } = about(relation);
  const [reduced] = eventsOf(step, 'quota_reduced'), amount = reduced?.amount || fields.amount || '0.00';
  return { persons, back: partyPage(relation), will: [t('will.recall', { amount: money(amount) })],
    headline: t('did.recall', { amount: money(amount) }),
    facts: [...facts, amountRow(t('fact.returned'), amount), !!reduced && amountRow(t('fact.unused'), reduced.unused), fileRow(fields)] };
}

/** @type {Explainer} */
async function premium(fields, step) {
  const [paid] = eventsOf(step, 'settled'), cash = { amount: money(paid?.cash || '0.00') }, hasCash = !!paid && fen(paid.cash) > 0;
  const legs = await Promise.all((paid?.legs || []).map(async leg => {
    const relation = await relationOf(leg.relation), donor = donorOf(relation.kinship && relation);
    return amountRow(`${t('fact.aid', { donor })} ${relation.donor ? short(relation.donor) : leg.relation}`, leg.amount);
  }));
  return {
    persons: [fields.beneficiary], back: pageOf(fields.beneficiary),
    facts: [personRow('fact.person', fields.beneficiary), [t('premium.which'), premiumName(fields)],
      amountRow(t('fact.premium'), fields.amount), !!paid && amountRow(t('fact.own'), paid.own), ...legs,
      !!paid && amountRow(t('fact.cash'), paid.cash), !!paid && !!step.result && [t('payment.payment'), paid.payment]],
    will: [t('will.premium', { name: premiumName(fields), amount: money(fields.amount) }), t(hasCash ? 'will.cash' : 'will.cash.none', cash)],
    headline: t(hasCash ? 'did.premium.cash' : 'did.premium', cash),
  };
}

/** @type {(id: string, key: string, facts?: Explanation['facts']) => Explanation} An item about one person. */
const ofPerson = (id, key, facts = []) => ({ persons: [id], back: pageOf(id), facts: [personRow('fact.person', id), ...facts],
  will: [t(`will.${key}`)], headline: t(`did.${key}`) });

/** @type {Explainer} */
function death({ person }, step, steps) {
  const dated = fieldsOf(steps[steps.length - 1]), back = returns(step), count = eventsOf(step, 'relation_released').length;
  const words = ofPerson(person, 'death', [!!dated.day && [t('field.died'), dated.day], fileRow(dated),
    count > 0 && [t('fact.ended'), String(count)], ...back.facts]);
  const ended = eventsOf(step, 'releases_under_way').length ? t('will.death.many') : count > 0 && t('will.death.relations', { count });
  return { ...words, will: [...words.will, ended, ...back.will] };
}

/** @type {Explainer} */
const revoking = fields => ({ ...ofPerson(fields.person, 'revoke', [fileRow(fields)]), notes: [t('will.revoke.relations')],
  will: [t('will.revoke'), t('will.revoke.relations'), t('will.revoke.province')] });

/** @type {(step: Step) => Element|false} Two records become one if the new id has a record already. */
const joining = step => eventsOf(step, 'id_replaced').some(one => one.joined) && warning('will.join');

/** @type {Explainer} */
const replacing = (fields, step) => ({
  persons: [fields.person, fields.new_id], back: pageOf(fields.person), will: [t('will.replace'), joining(step)], headline: t('did.replace'),
  facts: [personRow('fact.former', fields.person), personRow('fact.new', fields.new_id), fileRow(fields)],
});

/** @type {Explainer} */
function freeing(fields, step) {
  const person = fields.new_id || eventsOf(step, 'id_freed')[0]?.person;
  return { persons: [fields.id, person].filter(Boolean), back: pageOf(step.result && person || fields.id), headline: t('did.replace'),
    will: [t('will.free'), joining(step)], facts: [personRow('fact.wrong', fields.id), personRow('fact.right', person), fileRow(fields)] };
}

/** @type {Explainer} */
function parting(fields, step) {
  const [undone = { person: fields.person, other: '' }] = eventsOf(step, 'join_undone');
  return { ...ofPerson(undone.person, 'part'), persons: [undone.person, undone.other].filter(Boolean),
    will: [t('will.part'), t('will.part.money')], notes: [t('will.part.money')],
    facts: [personRow('fact.keeps', undone.person), personRow('fact.returns', undone.other), fileRow(fields)] };
}

/** @param {import('./api.js').Item} item */
function subject({ steps, masks }) {
  const { person, donor, beneficiary, id, relation, offer, amount } = fieldsOf(steps[0]), who = person || donor || beneficiary || id;
  const { file } = fieldsOf(steps[steps.length - 1]);
  return [who ? `${t('fact.person')} ${maskOf(who) || short(who)}` : relation ? `${t('overview.relation')} ${relation}` : offer,
    ...Object.keys(masks).filter(other => other !== who).map(maskOf),
    amount && t('fact.yuan', { amount: money(amount) }), file && `${t('form.file')} ${file}`].filter(Boolean).join(t('comma'));
}

/** @type {Record<string, Explainer>} */
const explainers = {
  propose_relation: binding, enrol_and_propose: binding, accept_relation: accepting, decline_relation: declining,
  accept_offer: offer, set_quota: quota, release_relation: release, recall_import: recall, pay_premium: premium,
  activate_wallet: ({ person }) => ofPerson(person, 'wallet'), register_death: death, revoke_death: revoking,
  date_death: fields => ofPerson(fields.person, 'date', [[t('field.died'), fields.day], fileRow(fields)]),
  deactivate_wallet: ({ person }) => ofPerson(person, 'close'), replace_id: replacing, free_id: freeing, undo_join: parting,
};

/** @type {Record<string, import('./explain.js').Verb>} */
export const counterVerbs = Object.fromEntries(Object.entries(explainers).map(([verb, explainer]) =>
  [verb, { subject, explain: ({ steps }) => explainer(fieldsOf(steps[0]), steps[0], steps) }]));
