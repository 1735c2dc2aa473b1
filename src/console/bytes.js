// bytes.js -- keys and values are any bytes. Here they are strings whose characters are bytes, 0 to
// 255, as atob and btoa have them; text is what people read and write.

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});
const NAMES = {'\n': '\\n', '\r': '\\r', '\t': '\\t', '\\': '\\\\'};
const MEANT = {n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b'};
const CONTROL = /[\0-\x08\x0b-\x1f\x7f]/; // of ASCII, except tab and newline
/** Characters beyond ASCII that cannot be seen, look like a space, or reorder the text around them. */
const INVISIBLE = /(?![\0-\x7f])[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu;
/** Spaces that a reader cannot see or count: at either end, or next to another one. */
const ODD_SPACES = /^ +| +$| {2,}/g;
const ESCAPE = /\\(x[0-9a-fA-F]{2}|u\{(?:10|[0-9a-fA-F])?[0-9a-fA-F]{1,4}\}|[^])/g;

const hex = (character) => '\\x' + character.charCodeAt(0).toString(16).padStart(2, '0');
const codePoint = (character) => `\\u{${character.codePointAt(0).toString(16)}}`;

export function toBytes(text) {
  const array = encoder.encode(text);
  let bytes = '';
  for (let at = 0; at < array.length; at += 8192) {
    bytes += String.fromCharCode(...array.subarray(at, at + 8192));
  }
  return bytes;
}

/** The text that bytes are in UTF-8; null: they are none. */
export function toText(bytes) {
  try {
    return decoder.decode(Uint8Array.from(bytes, (character) => character.charCodeAt(0)));
  } catch {
    return null;
  }
}

/** Whether the bytes are UTF-8 without control characters other than tab and newline. */
export function isText(bytes) {
  return !CONTROL.test(bytes) && toText(bytes) !== null;
}

/** Whether a form shows all of a text and gives it back: an area changes \r, a line also loses \n. */
export function isPlain(text, isArea) {
  return text !== null && !CONTROL.test(text) && (isArea || !/[\t\n]/.test(text)) &&
    text.search(INVISIBLE) < 0;
}

/** Text with its invisible characters written as \u{202e}. */
export function reveal(text) {
  return text.replace(INVISIBLE, codePoint);
}

/** JSON with its invisible characters written as JSON escapes, so that it means the same. */
export function revealJson(json) {
  const escape = (character) => character.replace(/[^]/g, (unit) =>
    '\\u' + unit.charCodeAt(0).toString(16).padStart(4, '0'));
  return json.replace(INVISIBLE, escape).replace(/\x7f/g, escape);
}

/** Percent-encodes bytes for a URL. The global unescape function reverses this. */
export function toUrl(bytes) {
  return bytes.replace(/[^\w:.-]/g, (byte) => hex(byte).replace('\\x', '%'));
}

/** Bytes with \n, \x00, \u{202e} and the like for all that are not visible characters. */
export function escapeBytes(bytes) {
  const text = toText(bytes);
  return text === null
    ? bytes.replace(/[^ -\[\]-~]/g, (character) => NAMES[character] ?? hex(character))
    : reveal(text.replace(/[\0-\x1f\x7f\\]/g, (character) => NAMES[character] ?? hex(character)));
}

/** The bytes that an escape stands for, given without its backslash; undefined: it has no meaning. */
function meaningOf(code) {
  if (code.length === 1) {
    return MEANT[code];
  }
  return code[0] === 'x' ? String.fromCharCode(parseInt(code.slice(1), 16))
    : toBytes(String.fromCodePoint(parseInt(code.slice(2, -1), 16)));
}

/** The reverse of escapeBytes, also for what a person has typed. */
export function unescapeBytes(text) {
  return toBytes(text).replace(ESCAPE, (_, code) => meaningOf(code) ?? code);
}

/** Converts a typed name to bytes, and calls write with the bytes that each escape stands for. The escapes are those
 * of showName and of glob patterns. A backslash that begins no escape stays, as in App\Models. */
export function replaceEscapes(text, write) {
  return toBytes(text).replace(ESCAPE, (all, code) => write(meaningOf(code) ?? ('\\*?[]^-'.includes(code) ? code : all)));
}

/** Applies write to the first bytes, and marks the cut if there are more. */
export function cutTo(most, bytes, write) {
  // A cut may have gone through a character: what is left of it goes, too.
  return bytes.length <= most ? write(bytes)
    : write(bytes.slice(0, most).replace(/[\xc0-\xff][\x80-\xbf]{0,2}$/, '')) + ' …';
}

/** A value for people, cut where it gets long. */
export function show(bytes, most = 300) {
  return cutTo(most, bytes, (part) => isText(part) ? reveal(toText(part)) : escapeBytes(part));
}

/** A key, field or member for people, on one line. Spaces, backslashes and accents that would make two
 * names look alike are escaped. */
export function showName(bytes, most = 300) {
  return cutTo(most, bytes, (part) => {
    const text = escapeBytes(part).replace(ODD_SPACES, (spaces) => spaces.replace(/ /g, hex));
    return text === text.normalize() ? text : text.replace(/[^\0-\x7f]/gu, codePoint);
  });
}

/** Bytes and their numbers, sixteen a line. */
export function dump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.slice(at, at + 16);
    const numbers = Array.from(row, (character) =>
      character.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${numbers.padEnd(47)}  ` +
      row.replace(/[^ -~]/g, '.'));
  }
  return lines.join('\n');
}

/** 1234567 as 1.2 MB. */
export function size(count) {
  const UNITS = ['bytes', 'KB', 'MB', 'GB', 'TB'];
  let unit = 0;
  while (count >= 1024 && unit < UNITS.length - 1) {
    count /= 1024;
    unit++;
  }
  const number = unit === 0 || count >= 100 ? Math.round(count) : count.toFixed(1);
  return number === 1 ? '1 byte' : `${number} ${UNITS[unit]}`;
}

/** Writes 1234 as 1,234. An integer of over 15 digits is a string (node.js). */
export function count(number) {
  return (typeof number === 'string' ? BigInt(number) : number).toLocaleString('en');
}

/** Writes a number with its noun, as in "1 key" and "2 keys". */
export function counted(number, noun, plural = `${noun}s`) {
  return `${count(number)} ${number === 1 ? noun : plural}`;
}

/** Formats a duration as 5 s, 2 h 10 min or 3 d 4 h. */
export function duration(milliseconds) {
  const [seconds, minutes, hours] = [1000, 60000, 3600000].map((unit) => Math.round(milliseconds / unit));
  const both = (count, per, large, small) => `${Math.floor(count / per)} ${large}` + (count % per > 0 ? ` ${count % per} ${small}` : '');
  return seconds < 60 ? `${seconds} s` : minutes < 60 ? `${minutes} min`
    : minutes < 24 * 60 ? both(minutes, 60, 'h', 'min') : both(hours, 24, 'd', 'h');
}
