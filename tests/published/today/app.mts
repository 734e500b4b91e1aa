// Goes through docs/developer/app.md with openapi-fetch, and the types that openapi-typescript has generated: node app.mjs ADDRESS
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import createClient from 'openapi-fetch';
import { Agent, setGlobalDispatcher } from 'undici';
import type { components, paths } from './made.mjs';

type Call = Partial<components['schemas']['Transaction']>;

const [ca, cert, key] = ['ca.crt', 'platform.crt', 'platform.key'].map(name => readFileSync(`app/${name}`));
setGlobalDispatcher(new Agent({ connect: { ca, cert, key } }));
const client = createClient<paths>({ baseUrl: process.argv[2] });
const daughter = randomUUID();
const father = randomUUID();
const header = { 'gongji-person': daughter };
const path = { person: daughter };

async function answer<T>(call: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await call;
  return data ?? assert.fail(JSON.stringify(error));
}

const hers = (call: Call) => ({ ...call, caller: { person: daughter } });
const others = (...words: string[]) => execFileSync('other-parties.sh', words);

async function send(call: Call) {
  const { request_id } = await answer(client.GET('/v2/request-id'));
  const params = { header: { 'Idempotency-Key': request_id } };
  return (await answer(client.POST('/v2/transactions', { params, body: hers(call) }))).result!;
}

async function family(): Promise<string[]> {
  const list = await answer(client.GET('/v2/persons/{person}/relations', { params: { path, header, query: { side: 'SIDE_DONOR' } } }));
  return list.relations.map(relation => relation.unused);
}

async function getApplication(application: string) {
  return (await answer(client.GET('/v2/applications/{application}', { params: { path: { application }, header } }))).application!;
}

const listEvents = (from_index?: string) => answer(client.GET('/v2/events', { params: { header, query: { from_index } } }));

// My family
const unnamed = await client.GET('/v2/persons/{person}/balances', { params: { path } });
assert.equal(unnamed.response.status, 400);
assert.match(unnamed.error!.error.message, /^gongji-person:/);
assert.deepEqual(await family(), []);

// Bind
const bound = await send({
  enrol_and_propose: {
    donor: daughter,
    beneficiary: father,
    kinship: 'KINSHIP_PARENT',
    donor_enrolment: { insurance: 'INSURANCE_EMPLOYEE', area: '320500' },
    beneficiary_enrolment: { insurance: 'INSURANCE_RESIDENT', area: '410100' },
  },
});
const [relation] = bound.events.flatMap(event => event.relation_accepted?.relation ?? []);
assert.deepEqual(await family(), ['0.00']);

// Quota
const tooMuch = { set_quota: { relation, amount: '999999.00' } };
const forecast = await answer(client.POST('/v2/transactions:forecast', { body: hers(tooMuch) }));
assert.equal(forecast.result!.outcome, 'OUTCOME_PENDING');
const applied = await send({ set_quota: { relation, amount: '400.00' } });
assert.equal(applied.outcome, 'OUTCOME_PENDING');

// A pending application
const funded = applied.events[0].application_made!.application!;
assert.equal((await getApplication(funded)).state, 'APPLICATION_STATE_OPEN');
others('fund', funded);
assert.equal((await getApplication(funded)).state, 'APPLICATION_STATE_FUNDED');
const declined = (await send(tooMuch)).events[0].application_made!.application!;
others('decline', declined);
assert.equal((await getApplication(declined)).reason_text!.zh, '个人账户可用余额不足');

// Notifications
others('pay', father, '98.60');
assert.deepEqual(await family(), ['301.40']);
const page = await listEvents(applied.index);
const events = page.events!.map(item => item.event!);
assert.deepEqual(events.flatMap(event => event.quota_funded?.amount ?? []), ['400.00']);
assert.deepEqual(events.flatMap(event => event.application_declined?.reason_text?.zh ?? []), ['个人账户可用余额不足']);
assert.equal(events.at(-1)!.settled!.legs[0].amount, '98.60');
assert.deepEqual((await listEvents(page.next)).events, []);

// History
const { grants } = await answer(client.GET('/v2/persons/{person}/grants', { params: { path, header } }));
assert.deepEqual(grants.map(grant => grant.amount), ['400.00']);
const spent = await answer(client.GET('/v2/persons/{person}/payments', { params: { path, header, query: { side: 'SIDE_DONOR' } } }));
assert.deepEqual(spent.payments.map(payment => [payment.amount, payment.partial]), [['98.60', true]]);

// Unbind
const released = await send({ release_relation: { relation } });
assert.deepEqual(released.events.flatMap(event => event.relation_released?.returned ?? []), ['301.40']);
assert.deepEqual(await family(), []);
