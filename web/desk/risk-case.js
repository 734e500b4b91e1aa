// One row of the risk report: its payments with the declared kinship, and one item that recovers them.
import { h } from '../dom.js';
import { link } from '../history.js';
import { answer } from '../parts.js';
import { request } from '../server.js';
import { isInstitution } from '../target.js';
import { money, short, t, word } from '../words.js';
import { fileField, Mistake, noteField } from './fields.js';
import { mayTake, measureLink } from './measures.js';
import { monthWords } from './month-calendar.js';
import { staffName } from './names.js';
import { refusalWords } from './refusals.js';
import { isOurs } from './tasks.js';
import { workForm } from './work.js';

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

/** @type {(month: string, parts: Api.AidPart[]) => Element} A payment of several donors has its box in its first row. */
function partTable(month, parts) {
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
      payment !== parts[at - 1]?.payment &&
      h('input', {
        type: 'checkbox',
        name: 'payment',
        value: payment,
        checked: true,
        'aria-label': `${t('payment.payment')} ${payment}`,
      });
    const cells = [
      [
        box,
        h('a', { href: `#/payment/${payment}` }, `${part.day} · ${payment}`),
        part.after_death && h('span.warning', ` ${t('risk.dead')}`),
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

/** @param {Element} table */
const recovery = table =>
  workForm({
    key: 'case',
    title: t('risk.recover'),
    intro: t('risk.recover.intro'),
    fields: [table, fileField(), noteField()],
    refused: (forecast, _, transaction) =>
      new Mistake('', t('risk.refused', { payment: transaction?.recover.payment, why: refusalWords(forecast) })),
    transactions({ file }) {
      const chosen = [...table.querySelectorAll('input')].filter(box => box.checked);
      if (!chosen.length) throw new Mistake('', t('form.unchosen', { label: t('payment.payment') }));
      return chosen.map(box => ({ recover: { payment: box.value, file } }));
    },
  });

/** @type {(month: string, ranking: string, name: string) => Promise<Element>} */
export async function casePage(month, ranking, name) {
  /** @type {{parts: Api.AidPart[], count: number, amount: string}} */
  const { parts, count, amount } = await request(`/desk/risks/${month}/${ranking}/${name}`, {}, REPORT_MS);
  const table = partTable(month, parts);
  const measure = isClerk(name)
    ? clerkLink(month, name, t('risk.work'))
    : measureLink('suspend', name, t(isInstitution(name) ? 'risk.suspend.institution' : 'risk.suspend.person'));
  return h(
    'div.listing',
    answer(
      t('risk.case', { name: partyName(name), month: monthWords(month), amount: money(amount) }),
      count > parts.length ? t('risk.cut', { shown: parts.length, count }) : t('risk.case.more'),
    ),
    h('p.rare', h('a.link', { href: `#/risks/${month}` }, t('risk.back')), measure),
    parts.some(mayRecover) ? recovery(table) : count > 0 && table,
  );
}
