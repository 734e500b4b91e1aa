// One row of the risk report: its payments with the declared kinship, what was done about it, and one item that recovers them.
import { h } from '../dom.js';
import { link } from '../paged.js';
import { answer, section } from '../parts.js';
import { find, request } from '../server.js';
import { isInstitution } from '../target.js';
import { day, money, short, t, word } from '../words.js';
import { itemsOf, searchItems } from './api.js';
import { hasApprover } from './approval.js';
import { fileField, Mistake, noteField } from './fields.js';
import { itemTable } from './lists.js';
import { mayTake, measureLink } from './measures.js';
import { monthWords } from './month-calendar.js';
import { staffName } from './names.js';
import { refusalWords } from './refusals.js';
import { typeOf } from './steps.js';
import { isOurs } from './tasks.js';
import { workForm } from './work.js';

/** @typedef {import('./api.js').Item} Item */

/** The latest items about a party among which a case looks for its recoveries. */
const SEARCHED_ITEMS = 500;
/** The node examines every payment of the month. */
export const REPORT_MS = 1800_000;

/** @param {string} name */
const isClerk = name => name.startsWith('staff/');

/** @param {string} name An institution, a clerk or a person. */
export const partyName = name => (isInstitution(name) ? name : isClerk(name) ? staffName(name) : short(name));

/** @type {(month: string, name: string, label?: string) => Element|string} Leads to all work of a clerk. */
const clerkLink = (month, name, label) =>
  name ? h('a.link', { href: `#/office/${month}/${name.split('/')[2]}` }, label || staffName(name)) : '–';

/** @param {Api.AidPart} part Only the office that was paid can. */
const mayRecover = part => mayTake('recover') && isOurs(part.area);

/** @param {Item} item The payments that it recovers. */
const paymentsOf = ({ steps }) => steps.flatMap(({ transaction }) => transaction.recover?.payment || []);

/** @type {(name: string, parts: Api.AidPart[]) => Promise<Item[]>} The recoveries about a party, and those that wait for these payments. */
async function recoveriesOf(name, parts) {
  const listed = new Set(parts.map(({ payment }) => payment));
  const [waiting, found] = await Promise.all([
    itemsOf('list=inbox'),
    !isClerk(name) && searchItems({ term: name }, SEARCHED_ITEMS),
  ]);
  const all = [...waiting.filter(item => paymentsOf(item).some(id => listed.has(id))), ...(found ? found.items : [])];
  return [...new Map(all.map(item => [item.id, item])).values()].filter(({ steps }) => typeOf(steps[0]) === 'recover');
}

/** @type {(name: string) => Promise<Api.Suspension|undefined>} */
async function suspensionOf(name) {
  if (isInstitution(name)) return (await find(`/v1/institutions/${name}`))?.institution.suspension;
  const person = isClerk(name) ? undefined : (await find(`/v1/persons/${name}`))?.person;
  return person?.suspension || person?.account_stop;
}

/**
 * A payment of several donors has its box in its first row. Those that wait for a recovery have none.
 * @type {(month: string, parts: Api.AidPart[], waiting: Set<string>) => Element}
 */
function partTable(month, parts, waiting) {
  const heads = [
    'risk.day',
    'column.institution',
    'fact.beneficiary',
    'fact.donor',
    'risk.kinship',
    'slip.maker',
    'risk.paid',
  ];
  const rows = parts.map((part, at) => {
    const { payment, kinship } = part;
    const box =
      mayRecover(part) &&
      hasApprover('recover') &&
      payment !== parts[at - 1]?.payment &&
      !waiting.has(payment) &&
      h('input', {
        type: 'checkbox',
        name: 'payment',
        value: payment,
        'aria-label': `${t('payment.payment')} ${payment}`,
      });
    const cells = [
      [
        box,
        h('a', { href: `#/payment/${payment}` }, `${part.day} · ${payment}`),
        part.after_death && h('span.warning', ` ${t('risk.dead')}`),
        waiting.has(payment) && h('b', ` ${t('risk.waiting')}`),
      ],
      part.institution,
      link(part.beneficiary),
      link(part.donor),
      /^KINSHIP_(?!UNSPECIFIED)/.test(kinship) ? word('kin', kinship) : '–',
      clerkLink(month, part.staff),
      money(part.amount),
    ];
    return h(
      'tr',
      cells.map(content => h('td', content)),
    );
  });
  return h(
    'div.scroll.case',
    h(
      'table.items',
      h(
        'thead',
        h(
          'tr',
          heads.map(key => h('th', t(key))),
        ),
      ),
      h('tbody', rows),
    ),
  );
}

/** @param {Element} table The buttons that tick all its payments, and none. */
function tickAll(table) {
  /** @type {(key: string, checked: boolean) => Element} */
  const button = (key, checked) =>
    h(
      'button.link',
      {
        type: 'button',
        onclick() {
          table.querySelectorAll('input').forEach(box => Object.assign(box, { checked }));
          table.dispatchEvent(new Event('input', { bubbles: true }));
        },
      },
      t(key, { count: table.querySelectorAll('input').length }),
    );
  return h('p.rare', button('risk.tick', true), button('risk.untick', false));
}

/** @param {Element} table */
const recovery = table =>
  workForm({
    key: 'case',
    title: t('risk.recover'),
    intro: t('risk.recover.intro'),
    fields: [tickAll(table), table, fileField(), noteField()],
    refused: (forecast, _, transaction) =>
      new Mistake('', t('risk.refused', { payment: transaction?.recover.payment, why: refusalWords(forecast) })),
    transactions({ file }) {
      const chosen = [...table.querySelectorAll('input')].filter(box => box.checked);
      if (!chosen.length) throw new Mistake('', t('risk.unticked'));
      return chosen.map(box => ({ recover: { payment: box.value, file } }));
    },
  });

/** @type {(month: string, ranking: string, name: string) => Promise<Element>} */
export async function casePage(month, ranking, name) {
  /** @type {{parts: Api.AidPart[], count: number, amount: string}} */
  const { parts, count, amount } = await request(`/desk/risks/${month}/${ranking}/${name}`, {}, REPORT_MS);
  const [recoveries, suspension] = await Promise.all([recoveriesOf(name, parts), suspensionOf(name)]);
  const waiting = new Set(
    recoveries.filter(({ state }) => state === 'waiting' || state === 'unknown').flatMap(paymentsOf),
  );
  const table = partTable(month, parts, waiting);
  const measure = isClerk(name)
    ? clerkLink(month, name, t('risk.work'))
    : suspension
      ? measureLink('lift_suspension', name)
      : measureLink('suspend', name, t(isInstitution(name) ? 'risk.suspend.institution' : 'risk.suspend.person'));
  return h(
    'div.listing',
    answer(
      t('risk.case', { name: partyName(name), month: monthWords(month), amount: money(amount) }),
      count > parts.length ? t('risk.cut', { shown: parts.length, count }) : t('risk.case.more'),
    ),
    h('p.rare', h('a.link', { href: `#/risks/${month}` }, t('risk.back')), measure),
    suspension && h('p.pending', t('risk.suspended', { day: day(suspension.since), file: suspension.file })),
    recoveries.length > 0 && section(t('risk.recoveries'), itemTable(recoveries, true)),
    parts.some(mayRecover) && !hasApprover('recover') && h('p.pending', t('general.no_approver')),
    table.querySelector('input') ? recovery(table) : count > 0 && table,
  );
}
