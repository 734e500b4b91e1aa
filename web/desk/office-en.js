// Supervision and the shared form in English. office-zh.js has the same keys.
export const en = {
  page: {
    office: 'Items', risks: 'Risks', other: 'More',
  },
  verb: {
    suspend: 'Suspend', lift_suspension: 'Lift a suspension', recover: 'Recover a payment or a premium',
  },
  will: {
    suspend: 'The party can make no new payments. Refunds and recoveries stay possible.', lift: 'The party can make payments again.',
    recover: '{amount} yuan go back to those who have paid them. If the donor has never given the quota, take it back or end the relation, too.',
  },
  records: {
    more: "The work of your office at this desk. A search by an item's id, a bank's reference or a case number covers all days.",
    from: 'From', until: 'Until', clerk: 'Clerk or approver', term: 'Item, reference or case number', none: 'No item was found.',
    export: 'Export all (csv)',
  },
  risk: {
    title: '{month}: {total} {total:case|cases} to look at',
    more: 'A case proves nothing, and stops no payment. Remarriages, large families and stays in hospital can be listed, too. Only the records of your office count.',
    first: 'The {count} with the highest score', score: 'Score {points}, {amount} yuan paid in the month', SPOUSES: '{count} spouses',
    PARENTS: '{count} parents', GRANDPARENTS: '{count} grandparents', DONORS: '{count} donors',
    CASH_OUT: '{count} {count:quota|quotas} granted, spent and unbound within a week',
    clusters: 'Institutions and clerks in several cases', who: 'Institution or clerk', cases: 'Cases', paid: 'Aid (yuan)',
    used: 'Spent so far (yuan)', ended: 'Ended', measures: 'Actions', 'suspend.person': 'Suspend the person',
    'suspend.institution': 'Suspend the institution',
  },
  measure: {
    title: 'Suspension and recovery', party: 'Party', person: "Card's number or person's id", institution: "Institution's code",
    reason: 'Reason', FALSE_SETTLEMENT: 'False settlement', IMPERSONATION: 'Impersonation', OTHER: 'Other',
    'suspend.intro': "The party's own office prepares this, and its province approves it. Refer any other party to its province or to the national agency.",
    'recover.intro': 'The office of the area that was paid does this. If a premium was too high, recover the excess.',
    amount: 'Amount to recover (yuan)', recovered: 'Recovered', cash: 'Of that in cash', payment: 'Open the payment',
  },
  general: {
    title: 'Registers and settings', more: 'A second person approves each of these.', intro: 'Leave empty what does not apply.',
    will: '“{what}” is done with these values.', yes: 'Yes', no: 'No', yuan: '{label} (yuan)', card: "{label} (card's number)",
    area: 'Six digits, such as 320500.', province: 'Two digits, such as 32.', example: 'Such as {example}.',
    time: 'Beijing time, such as {day} or {day} 09:00. A change cannot take effect before its approval.',
    list: 'Put commas between several.', days: 'Those of the whole year, such as 2027-01-01, 2027-10-01~2027-10-07.',
    either: 'Give either this or “{other}”.',
  },
};
