// Numbers, times and the API's words as people read them. Pure.

export const plain = (word) => word.replaceAll(/[_.]/g, ' ');
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const number = (n) => n.toLocaleString('en');
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;
export const latency = (ms) => (ms < 1 ? '<1 ms' : span(ms));

/**
 * The member of a `fettle up` has a fixed name, which no host has.
 * @param {string} text
 */
export const withoutUpMember = (text) =>
  text.replaceAll(/(?<![\w/-])fettle-up(?![\w/-])/gi, (_, at) => (at ? 'this host' : 'This host'));

/** Rounded down, so that a loss never reads as 100%. */
export function percent(share, digits = 0) {
  if (share == null) return '–';
  return `${Math.floor(share * 10 ** (digits + 2) + 1e-9) / 10 ** digits}%`;
}

export function span(ms) {
  if (ms == null) return '–';
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 10000) return `${Math.floor(ms / 100) / 10} s`;
  return age(ms);
}

export function age(ms) {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes < 2) return `${seconds} s`;
  if (hours < 1) return `${minutes} min`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

/** In the browser's time zone; with the day unless that is the day of `now`. */
export function clock(at, now) {
  const date = new Date(at);
  const time = date.toTimeString().slice(0, 8);
  if (date.toDateString() === new Date(now).toDateString()) return time;
  return `${date.toDateString().slice(4, 10)}, ${time}`;
}

export function few(names, most = 3) {
  const more = names.length > most ? ` and ${number(names.length - most)} more` : '';
  return names.slice(0, most).join(', ') + more;
}
