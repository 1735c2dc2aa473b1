// node.js -- asks the node that this page came from, as the user who logged in.

const ANSWER_MS = 8000;
const STORED = 'quorum-authorization';

/** Why there is no answer: status is that of HTTP, 0 when the node does not answer at all. */
export class Refusal extends Error {
  constructor(status, text) {
    super(text);
    this.status = status;
  }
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
    throw new Refusal(0, `${location.host} does not answer`);
  }
}

async function ask(path, options = {}, milliseconds = ANSWER_MS) {
  const [status, text] = await fetchBody(path, options, milliseconds, (response) => response.text());
  let answer;
  try {
    // Numbers that JavaScript would round stay as they are written: "#" stands in no base64.
    answer = JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d{16,}/g, (token) =>
      token[0] === '"' ? token : `"#${token}"`));
  } catch {
    throw new Refusal(status, `the answer of ${location.host} cannot be read`);
  }
  if (status !== 200) {
    throw new Refusal(status, answer.error ?? `HTTP status ${status}`);
  }
  return answer;
}

/** What a GET route answers. */
export function get(path, milliseconds) {
  return ask(path, {}, milliseconds);
}

/** The File that a GET route answers. */
export async function download(path) {
  const [status, body] = await fetchBody(path, {}, undefined, async (response) => response.ok
    ? new File([await response.blob()], response.headers.get('Content-Disposition').split('"')[1])
    : response.json());
  if (status !== 200) {
    throw new Refusal(status, body.error);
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
 * Map. Throws a Refusal. */
export async function call(words, {db = 0, local = false, milliseconds} = {}) {
  const query = `encoding=base64${db === 0 ? '' : `&db=${db}`}${local ? '&local=true' : ''}`;
  const body = JSON.stringify(words.map((word) => btoa(String(word))));
  return decode((await ask(`/cmd?${query}`, {method: 'POST', body}, milliseconds)).reply);
}
