// Deaths, and the corrections of a person's id. Each waits for an approver.
import { now } from '../server.js';
import { day, t } from '../words.js';
import { me } from './api.js';
import { cardField } from './card.js';
import { choiceField, dayField, fileField, Mistake, noteField } from './fields.js';
import { chosenIn, isDead, isInsured, weServe } from './tasks.js';

/** @typedef {import('./tasks.js').Task} Task */

/** @type {(before: (person: string) => Api.Sent<Api.Transaction>[]) => Task['work']} A form that ends by setting the day of a death. */
const dated = before => ({ id }) => ({
  fields: [dayField({ name: 'day', label: t('field.died') }), fileField(), noteField()],
  transactions(values) {
    if (values.day > day(now())) throw new Mistake('day', t('refusal.DATE_IN_FUTURE'));
    return [...before(id), { date_death: { person: id, day: values.day, file: values.file } }];
  },
  fieldOf: { DATE_IN_FUTURE: 'day' },
});

/** @type {Task['work']} */
const revoke = ({ id }) => ({
  intro: t('task.revoke.intro'), fields: [fileField(), noteField()], transactions: ({ file }) => [{ revoke_death: { person: id, file } }],
});

/** @type {(person: Api.Person, values: import('./form.js').Values) => Api.Sent<Api.Transaction>} */
function correction({ person, former_ids: former }, { kind, card, wrong, file }) {
  if (kind === 'join') return { undo_join: { person, file } };
  if (kind === 'former' && !former.includes(wrong)) throw new Mistake('wrong', t('correct.former.not'));
  if (kind === 'former') return { free_id: { id: wrong, file } };
  if (card === person) throw new Mistake('card', t('correct.same'));
  return kind === 'new' ? { replace_id: { person, new_id: card, file } } : { free_id: { id: person, new_id: card, file } };
}

/** @type {Task['work']} Only a person with several ids can have a wrong former one, or have been joined. */
function correct(subject) {
  const person = /** @type {Api.Person} */ (subject.person), kinds = ['new', 'wrong', ...person.former_ids.length ? ['former', 'join'] : []];
  const kind = choiceField({ name: 'kind', label: t('correct.kind'),
    options: kinds.map(value => ({ value, label: t(`correct.${value}`), hint: t(`correct.${value}.hint`) })) });
  const card = cardField({ name: 'card', label: t('correct.card') }), wrong = cardField({ name: 'wrong', label: t('correct.former.card') });
  return {
    fields: [kind, card, wrong, fileField(), noteField()],
    changed(form) {
      wrong.element.hidden = chosenIn(form, 'kind') !== 'former';
      card.element.hidden = ['former', 'join'].includes(chosenIn(form, 'kind'));
    },
    transactions: values => [correction(person, values)],
    fieldOf: { BOTH_IDS_IN_USE: 'card', ID_IN_USE: 'card', IDS_FULL: 'card', NOT_PERMITTED: 'card', NOT_REVERSIBLE: 'kind' },
  };
}

/** @param {import('./tasks.js').Subject} subject */
const isOurDead = subject => weServe(subject.person) && isDead(subject);

/** @type {Record<string, Task>} */
export const correctionTasks = {
  death: { applies: isInsured, isRare: true, work: dated(person => [{ register_death: { person } }]) },
  date: { applies: isOurDead, isRare: true, work: dated(() => []) },
  revoke: { applies: isOurDead, isRare: true, work: revoke },
  correct: { applies: ({ person }) => !!person && (me.office === 'national' || weServe(person)), isRare: true, work: correct },
};
