// @ts-check
// writes.js -- the commands that change a value. A script compares before it writes, so an edit never
// overwrites another client's change.

import {call} from './node.js';

/** The command that creates a key of each type, or adds to it. name is a field or a score.
 * @type {Record<string, (key: string, name: string, value: string) => string[]>} */
export const ADD = {
  string: (key, name, value) => ['SET', key, value, 'NX'],
  hash: (key, name, value) => ['HSET', key, name, value],
  list: (key, name, value) => ['RPUSH', key, value],
  set: (key, name, value) => ['SADD', key, value],
  zset: (key, name, value) => ['ZADD', key, name || '0', value],
  stream: (key, name, value) => ['XADD', key, '*', name, value],
  JSON: (key, name, value) => ['JSON.SET', key, '$', value, 'NX'],
};

/** Runs a write on KEYS[1] if a read still has the same reply. ARGV has the number of the read's words, those
 * words, the reply, and the write's words. Scores are compared as numbers, because 0.1 has several spellings. */
const IF_SAME = `local asked, change = {ARGV[2], KEYS[1]}, {}
local last = tonumber(ARGV[1]) + 1
for i = 3, last do asked[#asked + 1] = ARGV[i] end
local now, before = redis.call(unpack(asked)), ARGV[last + 1]
if now and ARGV[2] == 'ZSCORE' then now, before = tonumber(now), tonumber(before) end
if now ~= before then return 0 end
for i = last + 2, #ARGV do change[#change + 1] = ARGV[i] end
table.insert(change, 2, KEYS[1])
local reply = redis.pcall(unpack(change))
return type(reply) == 'table' and reply.err and reply or 1`;
/** No command deletes a list element by its index, so the element first gets a unique value. */
const DROP = `if redis.call('LINDEX', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end
redis.call('LSET', KEYS[1], ARGV[1], ARGV[3])
redis.call('LREM', KEYS[1], 1, ARGV[3])
return 1`;

/** @param {string} text @param {string} key @param {(string | number)[]} words @param {number} db */
async function script(text, key, words, db) {
  if (await call(['EVAL', text, 1, key, ...words], {db}) !== 1) {
    throw new Error('Another client has changed this value, so nothing was written. Close this dialog to see the current value.');
  }
}

/** asked and change are commands without their key.
 * @param {string} key @param {string[]} asked @param {string} answer @param {string[]} change @param {number} db */
export function changeIfSame(key, asked, answer, change, db) {
  return script(IF_SAME, key, [asked.length, ...asked, answer, ...change], db);
}

/** @param {string} key @param {string[]} element Its index and its value. @param {number} db */
export function dropFromList(key, [index, before], db) {
  return script(DROP, key, [index, before, crypto.getRandomValues(new Uint32Array(4)).join()], db);
}
