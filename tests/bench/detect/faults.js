// The faults of the bench 'detect'. Each happens to one of three model servers, or to none, and
// says what is to come of it:
//   out    the server is taken out of traffic
//   seen   it is degraded, and keeps its traffic
//   found  it is degraded or down, and may be taken out of traffic
//   alone  no server is called down, and none is taken out
// `begin` does it; `seconds` is how long Fettle has, or how long it is watched.
'use strict';

const SICK = 'chat-b';
const fault = (what) => (stage) => stage.setFault(SICK, what);

async function errorBursts(stage) {
  for (let burst = 0; burst < 8; burst += 1) {
    await stage.setFault(SICK, { error_rate: 1 });
    await stage.pass(0.8);
    await stage.setFault(SICK, {});
    await stage.pass(4);
  }
}

async function starvedObserver(stage, seconds) {
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end) {
    stage.signal('m3', 'SIGSTOP');
    await stage.pass(0.7);
    stage.signal('m3', 'SIGCONT');
    await stage.pass(0.1);
  }
}

const FAULTS = {
  stop: {
    tells: 'it stands still (SIGSTOP)',
    expected: 'out',
    seconds: 60,
    begin: (stage) => stage.signal(SICK, 'SIGSTOP'),
  },
  hang_idle: {
    tells: 'its engine hangs behind a green /health, while nobody asks anything',
    expected: 'out',
    seconds: 150,
    idle: true,
    begin: fault({ hang: true }),
  },
  slow: {
    tells: 'each answer takes 20 times as long',
    expected: 'out',
    seconds: 120,
    begin: fault({ slow_ms: 1200 }),
  },
  stall: {
    tells: 'its streams stop after the first word',
    expected: 'out',
    seconds: 120,
    begin: fault({ stall_stream_ms: 600000 }),
  },
  truncated: {
    tells: 'its answers break off',
    expected: 'out',
    seconds: 60,
    begin: fault({ truncate: true }),
  },
  error_bursts: {
    tells: 'now and then all completions fail for 0.8 s',
    expected: 'found', // a trial or a canary may meet a burst by chance
    seconds: 50,
    begin: errorBursts,
  },
  fifth_slow: {
    tells: 'a fifth of its answers is slow',
    expected: 'seen',
    seconds: 120,
    begin: fault({ slow_ms: 2000, slow_share: 0.2 }),
  },
  one_client: {
    tells: 'the requests of one client fail wherever they go',
    expected: 'alone',
    seconds: 40,
    begin: (stage) => stage.clients.poison(),
  },
  starved_observer: {
    tells: 'one member gets a tenth of its time',
    expected: 'alone',
    seconds: 40,
    begin: starvedObserver,
  },
  one_way_cut: {
    tells: 'what one member sends to one server gets lost',
    expected: 'alone',
    seconds: 40,
    begin: (stage) => stage.cut('m3', SICK),
  },
  clock_jump: {
    tells: 'the clock of one member jumps an hour ahead, and back',
    expected: 'alone',
    seconds: 40,
    begin: async (stage) => {
      stage.setClock('m3', 3600);
      await stage.pass(15);
      stage.setClock('m3', 0);
    },
  },
};

module.exports = { FAULTS, SICK };
