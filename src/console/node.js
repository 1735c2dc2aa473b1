// node.js -- asks the node that this page came from, as the user who logged in.

const ANSWER_MS = 8000;
// Paths are relative to the page, because a proxy may serve it under a prefix. Another prefix of the
// same site may lead to another cluster, which must not get this password.
const STORED = `quorum-authorization ${location.pathname}`;

/** Why there is no answer: status is that of HTTP, 0 when the node does not answer at all.
 * shard and owner are those of a WRONGSHARD error. */
export class Refusal extends Error {
  constructor(status, text, {shard, owner} = {}) {
    super(text);
    Object.assign(this, {status, shard, owner});
  }
}

/** The refusal for a response that is not the node's JSON, and so comes from a proxy. */
function refusalOfProxy(status) {
  const proxy = `The proxy at ${location.host}`;
  if (status >= 502 && status <= 504) {
    return new Refusal(0, `${proxy} gets no response from the node (HTTP ${status})`);
  }
  const ADVICE = {
    401: 'it asks for its own login, and the console sends only the user and password entered here',
    404: `it must forward every path below ${location.pathname}`,
    413: 'raise its limit on request bodies (nginx: client_max_body_size)',
  };
  return new Refusal(status, `${proxy} returned HTTP ${status} instead of a reply from the node: ${ADVICE[status] ?? 'see its log'}.`);
}

/** The refusal for a response with another status than 200, or one that is not JSON. */
function refusalOf(status, text) {
  let error, shard, owner;
  try {
    ({error, shard, owner} = JSON.parse(text));
  } catch {
    // Then a proxy has written it.
  }
  if (typeof error !== 'string') {
    return status === 200 ? new Refusal(status, `the response from ${location.host} is not valid JSON`) : refusalOfProxy(status);
  }
  return new Refusal(status, error !== 'requests from other web sites are refused' ? error
    : `A proxy has replaced the Host header, so the node treats this page as another site. Add ${location.origin} ` +
      'to http-origins, or have the proxy pass on the header (nginx: proxy_set_header Host $http_host).',
  {shard, owner});
}

/** name and password are text. Kept until the tab is closed, and sent to nobody else. */
export function setUser(name, password) {
  const pair = new TextEncoder().encode(`${name}:${password}`);
  sessionStorage.setItem(STORED, 'Basic ' + btoa(String.fromCharCode(...pair)));
}

export function forgetUser() {
  sessionStorage.removeItem(STORED);
}

export function hasUser() {
  return sessionStorage.getItem(STORED) !== null;
}

/** read makes the answer's body of the response. Without milliseconds it may take any time. */
async function fetchBody(path, options, milliseconds, read) {
  const authorization = sessionStorage.getItem(STORED);
  const headers = {'Content-Type': 'application/json'};
  if (authorization !== null) {
    headers.Authorization = authorization;
  }
  try {
    // Without the browser's own credentials it asks for no password by itself, either.
    const response = await fetch(path, {
      ...options, headers, credentials: 'omit', cache: 'no-store',
      signal: milliseconds && AbortSignal.timeout(milliseconds),
    });
    return [response.status, await read(response)];
  } catch {
    throw new Refusal(0, `${location.host} is not responding`);
  }
}

async function ask(path, options = {}, milliseconds = ANSWER_MS) {
  const [status, text] = await fetchBody(path, options, milliseconds, (response) => response.text());
  if (status !== 200) {
    throw refusalOf(status, text);
  }
  try {
    // Integers that JavaScript would round stay as they are written: "#" stands in no base64.
    return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
      /^-?\d{16,}$/.test(token) ? `"#${token}"` : token));
  } catch {
    throw refusalOf(status, text);
  }
}

/** What a GET route answers. */
export function get(path, milliseconds) {
  return ask(path, {}, milliseconds);
}

/** The File that a GET route answers. */
export async function download(path) {
  const [status, body] = await fetchBody(path, {}, undefined, async (response) => response.ok
    ? new File([await response.blob()], response.headers.get('Content-Disposition').split('"')[1])
    : response.text());
  if (status !== 200) {
    throw refusalOf(status, body);
  }
  return body;
}

function decode(value) {
  if (typeof value === 'string') {
    return value[0] === '#' ? value.slice(1) : atob(value);
  }
  if (Array.isArray(value)) {
    return value.map(decode);
  }
  if (value === null || typeof value !== 'object') {
    return value;
  }
  return 'error' in value // which is no base64, so no key of a map
    ? new Refusal(400, value.error)
    : new Map(Object.entries(value).map(([key, held]) => [atob(key), decode(held)]));
}

/** Has the node carry out a command. Words and strings of the reply are bytes (bytes.js), a map is a
 * Map. skipShards lists the shards that a SCAN omits. Throws a Refusal.
 * @param {unknown[]} words
 * @param {{db?: number, local?: boolean, skipShards?: string[], milliseconds?: number}} options
 * @returns {Promise<any>} */
export async function call(words, {db = 0, local = false, skipShards = [], milliseconds = ANSWER_MS} = {}) {
  const query = `encoding=base64${db === 0 ? '' : `&db=${db}`}${local ? '&local=true' : ''}` +
    (skipShards.length === 0 ? '' : `&skipShards=${skipShards.join()}`);
  const body = JSON.stringify(words.map((word) => btoa(String(word))));
  return decode((await ask(`cmd?${query}`, {method: 'POST', body}, milliseconds)).reply);
}
