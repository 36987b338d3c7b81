// The cases of the bench 'beside'. A plot is a list of [seconds, what, engine…]; a Side (side.js)
// does that at those seconds, in each set-up alike. `seconds` is how long clients ask.
//
// `fault`: messages are timed from this second; without it, from that of the first line.
// `page`: people must get exactly one page before the second `until`. It comes within 5 s after the
// fault, and its text fits each of `says`.
// `quiet`: with Fettle no request may be lost at all, and there must be no page.
'use strict';

const CASES = {
  second_kill: {
    tells: 'a second server is killed while the first one is out',
    seconds: 24,
    plot: [[3, 'kill', 'chat-a'], [12, 'kill', 'chat-b'], [19, 'start', 'chat-a', 'chat-b']],
    fault: 12,
    page: { until: 19, says: [/chat/, /1 of 3|2 of 3|chat-b/] },
  },
  two_nodes: {
    tells: 'of two servers one has crashed twice and is back for 5 s when the other one dies',
    seconds: 34,
    engines: 2,
    plot: [
      [3, 'kill', 'chat-a'],
      [4, 'start', 'chat-a'],
      [13, 'kill', 'chat-a'],
      [14, 'start', 'chat-a'],
      [19.5, 'kill', 'chat-b'],
      [28, 'start', 'chat-b'],
    ],
    fault: 19.5,
  },
  polite_stop: {
    tells: 'a server stops politely: it closes its port and finishes its answers',
    seconds: 18,
    plot: [[3, 'stop', 'chat-a'], [12, 'start', 'chat-a']],
  },
  second_hang: {
    tells: 'a server stands still for 20 s while another one is out',
    seconds: 38,
    plot: [[3, 'kill', 'chat-a'], [12, 'freeze', 'chat-b'], [32, 'thaw', 'chat-b']],
    fault: 12,
  },
  half_silent: {
    tells: 'two of four servers stand still for 20 s',
    seconds: 30,
    engines: 4,
    plot: [[3, 'freeze', 'chat-a', 'chat-b'], [23, 'thaw', 'chat-a', 'chat-b']],
  },
  busy: {
    tells: 'for 30 s the /health of one server does not answer, but its completions do',
    seconds: 38,
    quiet: true,
    plot: [[3, 'busy', 'chat-a'], [33, 'free', 'chat-a']],
  },
  all_busy: {
    tells: 'the same on all three servers',
    seconds: 38,
    quiet: true,
    plot: [
      [3, 'busy', 'chat-a', 'chat-b', 'chat-c'],
      [33, 'free', 'chat-a', 'chat-b', 'chat-c'],
    ],
  },
  crash_loop: {
    tells: 'a server dies 6 s after each start, four times',
    seconds: 36,
    plot: [
      [3, 'kill', 'chat-a'],
      [4, 'start', 'chat-a'],
      [10, 'crash_again', 'chat-a'],
      [11, 'start', 'chat-a'],
      [17, 'crash_again', 'chat-a'],
      [18, 'start', 'chat-a'],
      [24, 'crash_again', 'chat-a'],
      [25, 'start', 'chat-a'],
    ],
    fault: 17,
    page: { until: 36, says: [/chat-a/, /crash/i] },
  },
  all_dead: {
    tells: 'all three servers are killed, and start again after 8 s',
    seconds: 22,
    plot: [
      [3, 'kill', 'chat-a', 'chat-b', 'chat-c'],
      [11, 'start', 'chat-a', 'chat-b', 'chat-c'],
    ],
    page: { until: 11, says: [/chat/, /none of 3|0 of 3|3 of 3/] },
  },
};

const ENGINES = 3;

/** The engines of a case, chat-a first. */
const enginesOf = (one) =>
  Array.from({ length: one.engines || ENGINES }, (_, i) => `chat-${String.fromCharCode(97 + i)}`);

const faultOf = (one) => one.fault ?? one.plot[0][0];

module.exports = { CASES, enginesOf, faultOf };
