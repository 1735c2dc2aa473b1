// main.js -- the frame of the page: which view is shown, how the cluster is, who has logged in.

import {activity} from './activity.js';
import {backup} from './backup.js';
import {cluster} from './cluster.js';
import {command} from './command.js';
import {indexes} from './indexes.js';
import {keys} from './keys.js';
import {memory} from './memory.js';
import {call, forgetUser, hasUser, setUser} from './node.js';
import {button, el, openDialog} from './parts.js';
import {beat, consoleOf, latest, listeners} from './pulse.js';
import {shards} from './shards.js';
import {judge, PROBLEM, sentence, sum} from './verdict.js';

const VIEWS = {cluster, shards, keys, indexes, memory, command, activity, backup};
const view = document.getElementById('view');
let leave = null;

/* ---- Views ---- */

/** What a view covers in a sharded cluster, unless its heading says that. */
const SCOPES = {
  cluster: 'This view shows the nodes of shard N.',
  command: 'Data commands reach all shards. Other commands run on this node of shard N.',
};

function viewName() {
  const [name] = location.hash.slice(1).split('/');
  return Object.hasOwn(VIEWS, name) ? name : 'cluster';
}

function showScope() {
  const {shard_number: number, raft_node_id: node = ''} = latest.info ?? {};
  const scope = document.getElementById('scope');
  const text = number && SCOPES[viewName()]?.replace('N', number) || '';
  document.getElementById('node').textContent = number ? `shard ${number}, ${node}` : node;
  document.querySelector('nav a[href="#shards"]').hidden = !number;
  scope.hidden = text === '';
  if (scope.firstChild?.textContent !== text) { // otherwise the link would lose the focus
    scope.replaceChildren(el('span', {}, text), ' ', el('a', {href: '#shards'}, 'See all shards'));
  }
}

function go() {
  const name = viewName();
  showScope();
  leave?.();
  view.replaceChildren();
  leave = VIEWS[name](view);
  document.title = `Quorum: ${view.querySelector('h1').textContent}`;
  document.querySelectorAll('nav a').forEach((link) =>
    link.setAttribute('aria-current', String(link.hash === `#${name}`)));
}

addEventListener('hashchange', () => {
  go();
  scrollTo(0, 0);
  view.focus({preventScroll: true});
});
// The menu wraps in narrow windows, and style.css needs its height to keep content below it.
new ResizeObserver(([{target}]) => document.documentElement.style.setProperty('--menu', `${target.offsetHeight}px`))
  .observe(document.querySelector('header'));
document.getElementById('skip').addEventListener('click', () => view.focus());

/* ---- How the cluster is ---- */

/** What there is to read when the node gives no answer: [text, what to do]. */
function explain({status, message}) {
  if (status === 0) {
    return [`${message}.`, 'Check its log and restart it. The other nodes keep working if they form a majority:'];
  }
  if (status === 401) {
    return message.startsWith('The proxy') ? ['A password is required.', message]
      : ['This node requires a password.', 'Log in to see the cluster status.'];
  }
  if (status === 403 && message.startsWith('NOPERM')) {
    return ['This user is not allowed to see the cluster status.', message];
  }
  return [status === 503 ? 'This node is not serving requests yet.' : 'This node refused the status request.', message];
}

function others() {
  const {members = [], info = {}} = latest;
  return members.filter((member) => member.id !== info.raft_node_id && consoleOf(member))
    .map((member) => el('a', {href: consoleOf(member)}, member.id));
}

let shown = '';

function showVerdict() {
  const {refusal, members} = latest;
  const found = refusal ? null : sum(judge(latest));
  const [text, remedy] = refusal ? explain(refusal)
    : [sentence(found.text, members), sentence(found.remedy, members)];
  const level = refusal ? PROBLEM : found.level;
  if (shown === text + remedy + level) {
    return; // what is written again is read out again
  }
  shown = text + remedy + level;
  const verdict = document.getElementById('verdict');
  verdict.className = level;
  verdict.replaceChildren(el('p', {}, el('strong', {}, text)),
    el('p', {}, remedy, refusal?.status === 0 && others().flatMap((link) => [' ', link])));
}

/* ---- Who has logged in ---- */

let isAsking = false;

async function logIn() {
  if (isAsking) {
    return;
  }
  isAsking = true;
  const name = el('input', {name: 'name', autocomplete: 'username', placeholder: 'default', autocapitalize: 'off'});
  const password = el('input', {name: 'password', type: 'password', autocomplete: 'current-password'});
  const isIn = await openDialog('Log in', [
    el('label', {}, 'User', name), el('label', {}, 'Password', password),
  ], 'Log in', async () => {
    setUser(name.value || 'default', password.value);
    try {
      await call(['ACL', 'WHOAMI']);
    } catch (refusal) {
      if (refusal.status !== 403) { // who may not ask who he is has been let in all the same
        forgetUser();
        throw refusal;
      }
    }
  });
  isAsking = false;
  if (isIn) {
    go();
    showUser();
    beat();
  }
}

function logOut() {
  forgetUser();
  location.reload();
}

/** What the user may do, in the words of ACL, as far as he may know. */
async function showRights(name) {
  let rules;
  try {
    const user = await call(['ACL', 'GETUSER', name]);
    rules = ['commands', 'keys', 'channels'].map((part) => el('p', {}, `${part}: `,
      el('code', {}, user.get(part) || 'none')));
  } catch (refusal) {
    rules = el('p', {}, refusal.message);
  }
  openDialog(`Permissions of ${name}`, rules, 'Close', () => true);
}

async function showUser() {
  const user = document.getElementById('user');
  const change = hasUser() ? button('Log out', logOut) : button('Log in', logIn);
  try {
    const name = await call(['ACL', 'WHOAMI']);
    user.replaceChildren(button(name, () => showRights(name), {'aria-label': `${name}: show permissions`}), change);
  } catch (refusal) {
    user.replaceChildren(change);
    if (refusal.status === 401) {
      logIn();
    }
  }
}

document.getElementById('unloaded').remove();
listeners.add(showVerdict).add(showScope);
go();
showUser();
beat();
