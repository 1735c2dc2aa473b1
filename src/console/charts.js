// charts.js -- line charts: the metrics of the last minutes, and the values of any range.

import {el} from './parts.js';

const WIDTH = 300, HEIGHT = 80, SPAN_MS_LEAST = 10000;
const SVG = 'http://www.w3.org/2000/svg';

function svg(name, attributes) {
  const element = document.createElementNS(SVG, name);
  Object.entries(attributes).forEach(([key, value]) => element.setAttribute(key, value));
  return element;
}

/** How much a counter of INFO grew in a second; after a restart it begins anew. */
export function rate(name, per = null) {
  return (info, before, seconds) => {
    const grown = info[name] - before[name];
    const by = per === null ? seconds : info[per] - before[per];
    return grown < 0 || by < 0 ? null : by === 0 ? 0 : grown / by;
  };
}

/** Returns the function from a time and a value to their coordinates. */
function scale(least, most, end, span) {
  const share = (value) => most === least ? 0.5 : (value / 2 - least / 2) / (most / 2 - least / 2); // halves cannot overflow
  return (at, value) => `${(span === 0 ? WIDTH / 2 : WIDTH * (1 - (end - at) / span)).toFixed(1)} ` +
    (HEIGHT - 2 - (HEIGHT - 6) * share(value)).toFixed(1);
}

/** values: {at, value}; a gap where value is null. A value between two gaps is a dot. */
function path(values, place) {
  return values.map(({at, value}, i) => value === null ? ''
    : (values[i - 1]?.value ?? null) === null ? `M${place(at, value)}h0` : `L${place(at, value)}`).join('');
}

function frame(title, summary, paths, footer) {
  const picture = svg('svg', {viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img'});
  picture.append(...paths);
  return [el('figure', {}, el('figcaption', {}, title, summary), picture, el('p', {class: 'most'}, footer)), picture];
}

/** A figure of points {at, value, min, max}, with times from 0 to span. ends name these two times, and
 * write makes a value text. */
export function plot(title, points, {span, ends, write}) {
  const known = points.filter(({value}) => value !== null);
  const least = Math.min(...known.map(({min}) => min)), most = Math.max(...known.map(({max}) => max));
  const place = scale(least, most, span, span);
  const spreads = known.filter(({min, max}) => min < max).map(({at, min, max}) => `M${place(at, min)}L${place(at, max)}`);
  const extent = known.length === 0 ? 'no values' : least === most ? write(least) : `${write(least)} to ${write(most)}`;
  const [figure, picture] = frame(title, el('strong', {}, extent),
    [svg('path', {class: 'spread', d: spreads.join('')}), svg('path', {fill: 'none', d: path(points, place)})],
    ends.map((end) => el('span', {}, end)));
  picture.setAttribute('aria-label', `${title}: ${extent}`);
  return figure;
}

/** A figure with title; measure(info, info before, seconds) gives a value, write makes it text.
 * Returns the element, with a function draw(history). */
export function chart(title, measure, write) {
  const line = svg('path', {fill: 'none'});
  const now = el('strong', {}), most = el('span', {}), since = el('span', {});
  const [figure, picture] = frame(title, now, [line], [since, most]);
  figure.draw = (history) => {
    const values = history.map(({at, info}, i) => {
      const before = history[i - 1];
      // A load balancer may have sent the two requests to different nodes.
      const isKnown = info && before?.info?.raft_node_id === info.raft_node_id && at - before.at < 10000;
      const value = isKnown ? measure(info, before.info, (at - before.at) / 1000) : null;
      return {at, value: Number.isFinite(value) ? value : null}; // The node's history lacks some fields of INFO.
    });
    const known = values.map(({value}) => value).filter((value) => value !== null);
    const highest = Math.max(0, ...known);
    now.textContent = known.length > 0 ? write(known.at(-1)) : '–';
    most.textContent = known.length > 0 ? `5-minute peak: ${write(highest)}` : '';
    picture.setAttribute('aria-label', `${title}: now ${now.textContent}, ${most.textContent}`);
    // A node that has just started has less history, which then gets the whole width.
    const end = history.at(-1)?.at ?? 0;
    const span = Math.max(SPAN_MS_LEAST, end - (history[0]?.at ?? 0));
    since.textContent = span < 120000 ? `${Math.round(span / 1000)} s ago` : `${Math.round(span / 60000)} min ago`;
    line.setAttribute('d', path(values, scale(0, highest || 1, end, span)));
  };
  return figure;
}
