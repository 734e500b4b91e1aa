// Asks the node that serves this page. No other module uses the network.

/** The longest time for an answer. */
const PATIENCE_MS = 10_000;
/** The age from which an answer is old. */
const OLD_MS = 6000;

/** The reason why there is no answer. Its status is 0 if the node is silent. */
export class Problem extends Error {
  constructor(status, error = {}) {
    super(error.message || '');
    this.status = status;
    this.error = /** @type {{[field: string]: any}} */ (error);
    this.reason = (error.reason || '').replace('REASON_', '');
  }
}

/** @type {<Path extends string>(path: Path) => Promise<Api.AnswerTo<Path>>} Asks for a path. Fails with a `Problem`. */
export const get = path => request(path);

/** The same with further options of `fetch`, and with more milliseconds for the answer. */
export async function request(path, options = {}, extra = 0) {
  const control = new AbortController();
  const timer = setTimeout(() => control.abort(), PATIENCE_MS + extra);
  try {
    const early = window.early.get(path);
    window.early.delete(path);
    const response = await (early || fetch(path, { ...options, signal: control.signal, cache: 'no-store', redirect: 'manual' }));
    // A sign-on proxy redirects to its portal, or answers with a page of its own.
    if (!response.status || response.ok && /html/.test(response.headers.get('content-type') || '')) throw new Problem(401);
    const body = await response.json().catch(() => [401, 403].includes(response.status) ? {} : Promise.reject());
    if (response.ok) return body;
    throw new Problem(response.status, body.error);
  } catch (problem) {
    throw problem instanceof Problem ? problem : new Problem(0);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Asks for a path, and returns null if there is no such record, or if its id has another form.
 * @type {<Path extends string>(path: Path) => Promise<?Api.AnswerTo<Path>>}
 */
export const find = path => get(path).catch(problem => {
  if (problem.status === 404 || problem.reason === 'INVALID_ARGUMENT') return null;
  throw problem;
});

/** Turns the refusal of what a certificate may not see into null. */
export function ifAllowed(problem) {
  if (problem.status === 403) return null;
  throw problem;
}

/** Asks for all pages of a list, and returns the rows of a field. */
export async function getAll(path, field) {
  const rows = [], sign = path.includes('?') ? '&' : '?';
  let token = '';
  do {
    const page = await get(`${path}${sign}page_size=1000&page_token=${encodeURIComponent(token)}`);
    rows.push(...page[field]);
    token = page.next_page_token;
  } while (token);
  return rows;
}

/**
 * Asks for a path again and again while a page watches and its tab is visible. An answer is as old as what the node
 * knows: `cut` tells that it has not heard from the leader for a while.
 * @param {string} path
 * @param {number} every The pause after an answer in milliseconds.
 * @param {function(Object, Object): void} [learn] Gets each answer, and the one before it.
 */
export function feed(path, every, learn) {
  const watchers = new Set();
  const self = { answer: null, at: 0, problem: null, old, ready, watch };
  let timer = 0, asked = null;

  function old() {
    return Date.now() - self.at > OLD_MS;
  }
  const tell = () => watchers.forEach(watcher => watcher());
  const take = answer => {
    if (learn) learn(answer, self.answer);
    // A node that has not heard from a leader since it started has no age, but a very large number.
    const age = answer.header ? Number(answer.header.age_ms) : 0;
    Object.assign(self, { answer, at: Date.now() - age, problem: null, cut: age > OLD_MS });
  };
  function ask() {
    clearTimeout(timer);
    asked = asked || get(path).then(take, problem => {
      self.problem = problem;
    }).then(() => {
      asked = null;
      tell();
      if (watchers.size && !document.hidden) timer = setTimeout(ask, every);
    });
    return asked;
  }
  /** Waits until there is an answer that is not old. */
  async function ready() {
    if (self.answer && !old()) return;
    await ask();
    if (self.problem) throw self.problem;
  }
  /** Calls back after each answer and each failure, and each second while the answer is old. */
  function watch(watcher) {
    watchers.add(watcher);
    if (watchers.size === 1) timer = setTimeout(ask, Math.max(0, self.at + every - Date.now()));
    return () => watchers.delete(watcher);
  }
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) clearTimeout(timer);
    else if (watchers.size) ask();
  });
  setInterval(() => watchers.size && !document.hidden && old() && tell(), 1000);
  return self;
}

/**
 * The node that serves this page: its status, its cluster, and the lead of the cluster's time over this computer's.
 * `names` are those in the reader's certificate, such as `['agency', '320500']`.
 */
export const own = { node: null, cluster: '', ahead: 0, names: /** @type {string[][]} */ ([]) };

/** True if the reader has one of these roles. A node without certificates shows everything. */
export const hasRole = (...roles) => !own.names.length || own.names.some(([role]) => roles.includes(role));

/** The reader's province, or else that of the node. */
export const ownProvince = () => (own.names.find(([role]) => role === 'province') || [])[1] || own.node.province;

/** Asks the node who it is. Not everybody may see its status, which has its address. */
async function introduce() {
  const [{ node, province, cluster, time, names }, status] =
    await Promise.all([get('/v1/server'), get('/v1/cluster?local=true').catch(ifAllowed)]);
  const ahead = Date.parse(time) - Date.now();
  Object.assign(own, { node: status ? status.nodes[0] : { node, province }, cluster, ahead,
    names: names.map(roleOf) });
}

/**
 * Splits a name into its role and its code. Staff and readers see what their agency sees, so they get its role.
 * @param {string} name
 * @returns {string[]}
 */
function roleOf(name) {
  const [role, code] = name.split('/');
  if (role !== 'staff' && role !== 'reader') return name.split('/');
  return code === 'national' ? [code] : [code.length === 2 ? 'province' : 'agency', code];
}

let meeting = null;
/** Makes sure that the node is known, and has a cluster if it can. */
export function meet() {
  if (own.cluster) return Promise.resolve();
  meeting = meeting || introduce().finally(() => { meeting = null; });
  return meeting;
}

/** The time by the cluster's clocks, in milliseconds. */
export const now = () => Date.now() + own.ahead;

let demo = null;
/** True if the node belongs to `gongji demo`. Other nodes do not have this path. */
export function isDemo() {
  demo = demo || fetch('/drill').then(({ status }) => status === 204, () => false);
  return demo;
}
/** Stops the process of the leader, in a demo. */
export const stopLeader = () => fetch('/drill', { method: 'POST' }).catch(() => {});
